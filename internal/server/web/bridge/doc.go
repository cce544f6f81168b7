// Package bridge provides Kafka clients that act for the users of the HTTP APIs.
//
// The clients are ordinary franz-go clients whose dialer uses no client listener: it connects to this broker through a pipe in
// memory, and to the others through their peer listeners (node.Gateway). Every connection carries the user's principal and address, so
// the brokers apply ACLs, quotas, connection limits and auditing as for any Kafka client.
//
// A [Pool] shares one client among the requests of a user from one host. A page of the console borrows one for itself.
package bridge
