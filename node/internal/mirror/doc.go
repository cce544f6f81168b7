// Package mirror copies topics from another Kafka cluster with the same offsets, and fails over to them. A [Link] in the cluster
// metadata describes a mirror, and package imports keeps its topics read-only. docs/decisions/0022 has the reasons for the design.
//
// # Tasks of a mirror, on every broker
//
//	runner    matches the partitions that this broker leads with their leaders at the source (runner.go)
//	fetchers  one for each of those leaders: fetch, verify and append batches (fetcher.go)
//	sync      on the active controller: new topics and partitions, configs, ACLs and group offsets (sync_*.go)
//
// # Divergence
//
// A partition is always a prefix of its source. That is checked by leader epochs, as between Kafka's replicas, and at first also
// by the contents of the last common batch (compare.go). A partition that has records which the source lacks is paused. After a
// failback or `mirror resume` it is truncated instead (truncate.go), once these records are in a topic of their own.
//
// # Group offsets
//
// A copied offset is never above the local end of its partition, and has no leader epoch. A failover therefore has nothing to
// correct, and is one metadata change and one entry in each shard.
package mirror
