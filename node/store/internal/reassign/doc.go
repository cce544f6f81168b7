// Package reassign moves partitions between shards. Package store defines the terms.
//
// Only the catalog decides which shard owns a partition. The leader of the destination shard does the rest
// (mover_copy.go): it has its replicas copy the records from the source shard, replicates the tail through its own log,
// has the source seal the partition, and asks the catalog for the decision. A leader's next step is a function of the
// catalog and of its shard's state, and [recovery.NextAction] is the only place that computes it. It acts only on an
// image that is proven to be newer than its observation of the leadership.
//
// New records are copied in further rounds of segments, and large producer and queue state as
// differences (source.go, decision 78). The seal waits until little is left (mover_seal.go), and the source slows
// producers that prevent that (source_gain.go).
//
// The seal also waits for a confirmed controller quorum, and for all new replicas while the source is healthy
// (mover_wait.go, decision 99).
//
// A node that has a replica in both shards hard-links the segments. An empty shard stops once the catalog has removed
// it.
//
// # Lost reassignments
//
// Package offline rebuilds the catalog from one replica, which may lack the latest reassignments. Partitions in a
// recovered catalog are never recreated empty. If a partition is found in a shard that the catalog does not know, or
// does not name as its owner, it is reassigned from there (stray.go). A copy that was sealed for a lost reassignment is
// neither reopened nor copied until every broker has had the time to report such a partition (stray_wait.go). A shard whose
// fence or removal was lost is fenced again. A stray's shard that has no leader becomes the
// owner again, and is recovered like any other (stray_adopt.go).
//
// # Formats
//
// The calls, in the notation of package store:
//
//	call 12, capture      as call 16, with flags (1 seal, 2 roll, 4 state) | the caller's end z |
//	                      version of its state u; response: for each, all z: bytes missing | unapplied | of state |
//	                      ns since the seal | chunks | version | producers | queues | ranges; then as call 16
//	call 13, progress at  as call 12; response as call 17, but complete only up to that end
//	call 14, state        as call 12, with the number of a chunk as end; response: the chunk
//	call 15, copied       as call 18; response: status
//	call 16, source       version u8 (0) | the shard that partitions leave u | count u, { topic id 16 | index z | number of the move u |
//	                      1 to seal it u8 } ...; response: version u8 (0) | count u, { shard.Stage u8; unless it is 0: leader epoch z |
//	                      partition.Manifest b } ...
//	call 17, progress     as call 16, with the shard that they enter; response for each: shard.Stage u8 (255: not here) | 1 when complete u8
//	call 18, tail         as call 33, with the number of the move as generation; response: status, whole batches from the offset on
//	call 19, moving       as call 36, with the number of the move as generation
package reassign
