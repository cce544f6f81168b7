// Package deadletters writes the dead letters of share groups (KIP-1191).
//
// Package shares resolves a rejected or exhausted record to Archiving, in the replicated state of its queue. The leader
// of the partition then does the rest:
//
//  1. It checks the group's dead letter topic, and creates it if the broker is configured to (target.go).
//  2. It builds one batch of letters for the queue's first Archiving offsets (letter.go).
//  3. The leader of partition (source partition mod count) of that topic appends it with acks=all (append.go).
//  4. The offsets become Archived.
//
// A letter is therefore written at least once: a crash or a new leader between 3 and 4 repeats it, and so does an
// append whose outcome is unknown.
//
// # Waiting
//
// A letter that cannot be written is never dropped. It is retried with a back-off of up to five seconds, also if the
// group no longer has a dead letter topic, and [Service.Waiting] says why. It holds no lock, but it holds the start
// offset of its queue, and takes ranges there: a queue with too many scattered letters becomes full and hands out no
// new records. Only resetting or deleting the group's offsets, or deleting the topic, discards waiting letters.
//
// A waiting letter does not by itself hold back retention, compaction or DeleteRecords: a mistyped topic name must neither fill the
// disk nor keep data beyond its limit. The letter itself outlives the record (queue.Trim). It is then written without
// the copy, says so in a header, and the broker logs a warning.
//
// # A letter
//
// Its timestamp is the time of writing. All headers are text:
//
//	__dlq.errors.topic, .partition, .offset, .group, .delivery.count, .message    as in Kafka
//	__dlq.errors.hops    if the record is a letter too: how many letters precede this one (chain.go)
//	__dlq.errors.record.timestamp    in a letter without a copy: the record's timestamp, or "removed"
//
// With errors.deadletterqueue.copy.record.enable it has the record's key and value, and these headers:
//
//	__dlq.errors.timestamp         the record's timestamp
//	the record's own headers       those named __dlq.errors.* get the prefix __dlq.original., so that they cannot be
//	                               mistaken for the broker's
//	__dlq.errors.record.omitted    instead of all that: removed, unreadable, too large (for the dead letter topic,
//	                               even compressed), not permitted (package holdgrant), or namespace full (that of the
//	                               dead letter topic, for a record from outside it)
//
// The broker writes in its own name, without ACLs or quotas. Kafka's two guards limit where: the topic's name must have
// the configured prefix, and the topic must have errors.deadletterqueue.group.enable.
//
// # Tasks
//
// There is none until a shard reports Archiving offsets. From then on one task tracks the queues with letters
// (dispatcher.go), and starts up to eight tasks that each make one attempt for one queue.
//
// # Peer call
//
// FirstCall+25, on the bulk stream. z is a zigzag varint:
//
//	request    version u8 (0) | topic id 16 | partition z | one record batch
//	response   empty once the batch is acknowledged, otherwise: size limit z (0 unless the batch exceeds it) | the reason as text
package deadletters
