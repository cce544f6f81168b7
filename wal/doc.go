// Package wal is the write-ahead log of a data directory. The Raft entries, hard states and checkpoints of all shards
// form one stream of preallocated, recycled files. Pending appends are group-committed by a single synchronous write.
//
// # Terms
//
//   - A shard is a Raft group. An append ([Append]) is one atomic update of one shard.
//   - A record is the unit of encoding in this log, not a Kafka record. A group is the records of one disk write.
//   - An entry is a Raft entry. Its data is what Raft sees; its payload is the Kafka record batches that go with it.
//   - A shard record holds a shard's hard state and its compaction point, the index through which entries are discarded.
//   - A keyed record ([State]) is a key and value that a shard stores, such as the checkpoint of a partition.
//   - A record is live while recovery needs it, that is, until it is compacted, superseded or deleted.
//   - An external part ([Place]) is a range of a payload that is stored in another file instead of in the log.
//   - The tail is the file being written. A group is in flight until it and all earlier groups are durable.
//   - Relocation copies the live records of the oldest file to the tail. A file without live records is freed (removed
//     from the ledger), later retired (renamed to a spare), and finally reused or deleted.
//
// # Tasks
//
// The writer assembles all pending appends into one group, in aligned, reused memory. A write worker writes the group
// with one call to a file opened Direct and Durable. Several workers may write concurrently
// (Options.MaxInFlight). The writer calls an append's Done when its group and all earlier groups are durable.
// While the disk is fast and no other group is in flight, the writer writes a small group itself.
//
// The file manager creates and recycles files, and reads the records to be relocated, so that the writer only writes.
// The ledger, owned by the writer, tracks the live records and their locations. Readers use a published view. If
// [host.ChecksInvariants] is true, the writer verifies the ledger after each step and panics on a violation.
//
// # Files
//
// The directory is on host.Host.WAL if that is set. External parts are always on host.Host.Disk. Other files in the
// directory are ignored.
//
//	wal/0000000000000007.wal    a log file; its header and its name are durable before it is used
//	wal/0000000000000003.spare  a file kept for reuse; its contents are meaningless
//
// File numbers only grow, and define the order of the log. A file begins with a header in a block of 4096 bytes. Groups
// follow, each at a multiple of 4096. After the last group come zeros, the remains of a torn write, or data from an
// earlier use of the file. All numbers are little-endian. "crc" is CRC-32C.
//
//	file header                           group header, 64 bytes                record header, 48 bytes
//	 0  8 "MRWALOG" 0                      0  4 "MRWG"                           0  4 crc, from the seed on, of bytes 4
//	 8  4 format version: 1                4  4 number of records                     to 47 and of the data
//	12  4 0                                8  8 generation                       4  4 crc, from the seed on, of the payload
//	16 16 id of the data directory        16  8 file number                      8  4 data bytes
//	32  8 generation                      24  8 offset of the group in the file 12  4 payload bytes
//	40  8 file number                     32  8 sequence number of the group    16  1 kind
//	48  8 file size                       40  8 oldest file that is needed      17  1 raft's entry type
//	56  4 0                               48  8 bytes from here to the end of   18  2 bytes between data and payload
//	60  4 crc of bytes 0 to 59                  the last record                 20  4 bytes of a table at the end of data
//	64    zeros to 4096                   56  4 earlier groups still in flight  24  8 shard
//	                                      60  4 crc of bytes 0 to 59            32  8 index
//	                                      64    records, zeros to 4096          40  8 term
//	                                                                            48    data, padding, payload, zeros to 8
//
// The generation is a random number, generated for each use of a file. The seed of a group is the crc of its generation
// and sequence number (16 bytes). Bytes from an earlier use of the file, or from another group, therefore never pass
// the checksum, and a client cannot craft a payload that looks like a group. Sequence numbers are contiguous across
// files.
//
//	kind                  index, term  data                                   payload
//	1 shard               0, 0         term, vote, commit, compact: 4×8;      -
//	                                   settled: 8, when it is not 0;
//	                                   then cut: 8, if Append.Cut was set
//	2 entry               its own      raft's bytes                           record batches
//	3 entry, copied       its own      raft's bytes                           record batches
//	4 keyed record        0, 0         key                                    value
//	5 key deleted         0, 0         key                                    -
//	6 shard deleted       0, 0         -                                      -
//
// Parts of an entry's payload may be stored in other files ([Place]). A place table follows the entry's data, and the
// record's payload is the remainder:
//
//	payload bytes u32 | places: count u16,
//	{ from u32 | to u32 | position in the file u64 | crc u32 | name: length u16, bytes } ...
//
// Within a group, copies come first, then the shard records of all appends, then the rest in submission order. An entry
// supersedes all entries of its shard with the same or a higher index; a copy supersedes nothing.
//
// # Durability
//
// A group is durable when its write and all earlier writes have returned. An append is in one group, so it is
// recovered atomically. The one exception is an entry whose external payload was not durable: it is dropped with all
// later entries of its shard (HardState.Settled). The first group after recovery makes that permanent: it supersedes
// the dropped entries by repeating the last remaining one, or with an entry of index 0 if none remains.
//
// A file is durably renamed to its log name after its header is written. It is durably renamed to a spare once a group
// that does not need it is durable and all older files have been retired.
//
// A mark is an empty group. It is written when the log has been idle for a while after a group that a caller relies on.
//
// A failed write or fsync is never retried: the log fails, its files keep their names, and the node must stop. Open
// rewrites the last groups unchanged, because an earlier process may have failed to sync them while they remained
// readable.
//
// # Recovery
//
// Recovery reads the groups of all files in order. A group is valid if the checksums of its header and records match,
// and, unless a later group in its file proves it durable, those of its entries' payloads too. Other entry payloads
// are verified when they are read. What follows the last valid group of a file is one of:
//
//   - nothing, or data from an earlier use of the file;
//   - a write torn by a crash, which was never acknowledged and is dropped;
//   - a group that was durable and has since been corrupted.
//
// Each group records how many of its predecessors were not yet known to be durable when it was written; at the start of
// a file there are none. A later group that shows an invalid one to have been durable thus proves corruption, and Open
// fails with its position. Corruption of the very last group is indistinguishable from a torn write until a mark
// follows it, after MarkAfter. Files that the last group does not need may be corrupt or missing: a failed fsync can
// leave any subset of them.
//
// After recovery the log continues in another file with a new generation, so a torn write can never become valid.
// Its first group marks the shards that asked to know of a dropped write ([DroppedTailKey]). If the headers of the
// dropped groups and of all their records verify, only the shards that had entries, a vote or a snapshot in them are
// marked, with the end that their logs may have had. Otherwise all are. A later dropped write never lowers a mark.
//
// # Size
//
// A file is freed when it has no live records. Entries are live until their shard compacts them (Append.Compact) after
// a checkpoint; Pressure lists the shards that pin the oldest file. Shard records and keyed records are live until they
// are replaced, and are copied to the end of the log when nothing else in the oldest file is live. Entries are copied
// only for the erasure, or when the log approaches MaxBytes; from a mostly live file only when it has reached that.
//
// The log is full at MaxBytes, or at twice its live keyed records plus half of MaxBytes if that is more. Keyed records
// therefore never keep it full; callers must limit them.
//
// MaxBytes does not block appends: callers apply backpressure by consulting Pressure. The files on disk may exceed it,
// since the next file is created ahead of time and there are spares. An oversized file replaces a spare.
// Pressure.Growth predicts how much more disk space the log may need. If there is no space for the next file, the log
// stalls until there is.
//
// # Erasure
//
// Records that are no longer live stay in a file until it is overwritten or deleted. [Log.Erase] limits that time: it
// deletes old spares, closes an old tail, has the shards compact the entries of old files ([Pressure.Expired]), and
// relocates what is then still live. Decision 102 has the ages and the reasons.
package wal
