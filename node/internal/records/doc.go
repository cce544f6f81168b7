// Package records serves the APIs that write and read partitions: Produce, Fetch, ListOffsets, OffsetForLeaderEpoch,
// DeleteRecords and DescribeProducers.
//
// Produce is served by the leader only. Other brokers respond with NOT_LEADER_OR_FOLLOWER and name the leader, waiting up to
// half a second if there is none. The first stage runs in the connection's read task: it validates the batches (validators.go)
// and queues them in their shards, so that pipelined requests overlap. The second stage waits for the results in the write
// task. A batch that follows a rejected one is rejected too (produce_order.go). Before all that, a request waits for
// its turn at the admission gate (produce_admission.go).
//
// Fetch is served by any replica, up to its applied end (fetch_replicas.go). A fetch beyond that end waits, and an offset is
// reported as out of range only after the replica has confirmed that it is up to date. Incremental fetch sessions are shared
// by all connections (fetch_slots.go), and a fetch visits only those of their partitions that changed (fetch_idle.go).
//
// ListOffsets and OffsetForLeaderEpoch are served by the leader after a ReadIndex, so a deposed leader never returns a stale
// end offset. adminapi.CallRecentEnds also returns the ends of the last seconds, for a client that must not delete what was
// written while its request was in flight.
//
// adminapi.CallTopicPolicy and adminapi.CallSegmentRoom tell a producer what retention and compaction would do to the
// records that it copies (topic_policy.go, decision 112).
//
// Produce and Fetch are the hot paths of the broker: avoid allocations per request.
package records
