// Package activity reports what a broker is doing, for the console and for diagnoses: the last hour of its totals, and the current
// traffic and consumers of topics.
//
// The history costs one [Sample] every 15 seconds, once [Service.KeepHistory] was called. A sample reads a few counters, the free
// disk space and the state of each shard, and nothing per partition. Queries add samples, which are kept for five minutes, so
// charts are finer while somebody looks. The simulator never starts the history.
//
// Traffic by topic is measured only on request: a query reads the counters of all local partitions, at most once a second, and
// compares them with those of an earlier query. The first query therefore has sizes but no rates.
//
// It serves adminapi.CallActivity, adminapi.CallReaders and, from the counts of package clientusage, adminapi.CallClients.
// Package internal/client/admin merges the reports of all brokers.
package activity
