// Package queue is the replicated state of a queue: what one share group (KIP-932) has in one partition (decision 19).
// It is pure: package shard puts [Action] values into its entries, and every replica calls [Apply]. Clocks, sessions
// and limits on deliveries belong to the leader (package share).
//
// # State
//
// A [Queue] has the state of each offset between its start and the first offset that was never handed out, as ranges.
// Adjacent ranges that are alike are one, and the first range is never finished.
//
//	Available ─ Take ─► Locked ─ Resolve ─► Available | Acknowledged | Archiving | Archived
//	Archiving ─ Archive ─► Archived
//	Acknowledged, Archived ─ Again ─► Available
//
// Acknowledged and Archived offsets are finished. They have no delivery count, so that they merge. Where the outcome of
// a finished offset is no longer known, it reads as Acknowledged: below the start, and in a queue of more than 512
// ranges, whose adjacent finished ranges are merged. One record that stays locked therefore does not fill the queue.
//
// [Trim] archives what the log no longer has, except offsets that wait for their dead letter. Only those keep the start
// of a queue below the log start. [Rewind] fits a queue to a log that has lost its end.
//
// Queues and sets are immutable. A change copies the ranges of a small queue. A queue of more than [MaxRanges] ranges
// packs all but its last into pages; a change then copies only the pages that it touches, and the list of pages. The
// encoding is the same for both.
//
// # Encodings
//
// u is an unsigned varint, z a zigzag varint, b a length-prefixed byte string. Offsets are stored as differences.
//
//	epoch     leader epoch z | offset z
//	queue     group b | epoch | start u | owners: count u, b ... | ranges: count u, range ...
//	range     offsets u | state + 8 × cause u8 | delivery count u | if Locked: position among the owners u
//	set       count u, queue ... ascending by group
//	actions   count u, { kind u8 | group b | epoch | start z | owner b | count u, span ... } ...
//	span      first minus the end of the span before z | end minus first z | state + 8 × cause + 128 if undelivered u8
//
// A [Patch] is: group b | unless deleted: epoch | start z | next z | { skipped offsets z | owner b | range } ...
//
// From feature level 11 on, a state byte with 64 added is followed by a timer: milliseconds u | end u. It is the lock
// or delay that a worker has chosen. Apply only stores it, and the next change of state removes it.
//
// State 5 is reserved for acknowledgements within transactions (KIP-1289). A decoder allocates in proportion to its
// input, and rejects a queue that breaks an invariant.
package queue
