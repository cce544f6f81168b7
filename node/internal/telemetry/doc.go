// Package telemetry collects the metrics that clients push (KIP-714), and exports them with the broker's own.
//
// Subscriptions are CLIENT_METRICS config resources in the catalog. What a client is asked for is a pure function of those and of
// the client's identity, and so is its subscription id. Brokers therefore agree without talking to each other, and a client can
// take its subscription to any of them.
//
// A broker keeps only the latest push of each client instance, in memory. The table has a lock and no task: expired instances are
// removed by later requests and scrapes. Payloads are decompressed and decoded outside the lock.
//
// # Untrusted input
//
// Any authenticated client can push, and one invalid or duplicate series would fail a whole Prometheus scrape. So names are
// sanitized and cannot collide with the broker's, a family's type follows from its name, every series has its instance as a
// label, and series are unique within an instance. Instances, series and bytes are limited; the excess is counted and dropped.
//
// Package activity serves [Service.GroupClients] to `millrace group explain`, which asks every broker.
package telemetry
