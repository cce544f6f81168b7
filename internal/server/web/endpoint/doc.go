// Package endpoint is the interface between the HTTP server and the APIs that it serves to cluster users: the Schema Registry, the
// record endpoints, the REST proxy and the console.
//
// Each API is a [Group] of routes. Before a handler runs, the server has checked that the broker is up, applied the Host and
// cross-origin checks and the limits, and authenticated the [User]. A handler reaches the cluster through the user's Kafka client, so
// that ACLs, quotas and the audit log apply as they do over the Kafka protocol. What no Kafka API covers, it authorizes with
// [User.Authorize].
package endpoint
