// Package partition implements the log of one partition: segment files that contain only Kafka record batches, with
// their indexes, producer state, retention and compaction.
//
// A [Log] receives only committed batches, in order, from the one task that owns it. It is never truncated while it
// serves. Its state is a function of that input: it reads neither clock nor configuration. Decisions that need those
// are pure functions, whose results the leader puts into a Raft entry: when to roll (Tail.RollNeeded), what retention
// deletes (Log.RetentionStart), and whether a sequence number is valid (Producers.Check).
//
// # Terms
//
//   - Task: a goroutine started through package host. The owner is the one task that may modify a Log.
//   - Apply: the owner's execution of committed Raft entries. They are stored in the write-ahead log (WAL).
//   - Entry time, or wall: the leader's wall clock as recorded in a Raft entry, in Unix milliseconds.
//   - Offset, position: an offset numbers a record; a position is a byte index in a segment file. Ranges are half-open.
//   - Active segment: the last segment, which receives appends. All others are rolled, and no longer grow.
//   - Generation: distinguishes segment files with the same base offset. Files that apply writes have generation 0.
//   - Block: 4096 aligned bytes of a file. A chunk is a buffer with consecutive blocks of one segment.
//   - View: an immutable snapshot of the log for readers. It shares slices with the Log, which therefore only appends
//     to them or replaces them (copy-on-write).
//   - Pin: to acquire a reference (host.Ref) to a segment, which defers the deletion of its files.
//   - Checkpoint: the log's metadata as of one applied entry. It is pending from BeginCheckpoint until Checkpointed,
//     and durable afterwards.
//   - Held offsets: those in the range of a local segment that is not marked as corrupt.
//   - Fill: a new segment file with batches for a hole, copied from another replica or from a corrupt file.
//   - Spare: the file of a deleted segment, kept to be overwritten by a new segment.
//   - Extent: an offset range that has been uploaded to the object store (remote.Extent).
//   - Remote list: the log's extents, in offset order (remote.List).
//   - Ledger: the uploads that are not in the remote list, being in progress or awaiting deletion (remote.Ledger).
//   - Marker: the control batch that commits or aborts a transaction.
//   - Compaction mark: an offset below which the log is compacted (CleanMark). The dirty range follows the last one.
//   - Delete horizon: the time from which compaction may remove a tombstone or marker.
//
// # The data path
//
//	Append ── copies into ──► chunk (aligned memory, counted) ──► writer task ──► segment file, O_DIRECT, whole blocks
//	Publish ─ stores ───────► View (immutable) ──► Read: parts of chunks still in memory, else file ranges (sendfile)
//
// The page cache is the largest cost of a produce, so segments are written with direct I/O, in whole 4096-byte blocks.
// They are written from chunks, whose size doubles from 4 KiB up to 1 MiB while a log keeps filling them.
//
// A full chunk belongs to the writer, which caches it after the write. The node's oldest chunks are evicted when the
// cache exceeds 64 MiB (less under a memory limit) or, while consumers lag, the machine's spare memory
// (cache_budget.go). Large chunks are allocated off-heap, in huge pages. A reader acquires a chunk (host.Ref); if that
// fails, the bytes are in the file, because a chunk is evicted only after its write.
//
// A checkpoint also writes the partial chunk, with a padded copy of its last block. That block is rewritten when it has
// grown, so a block in a file only ever gains bytes. It is never sent from the file while it may still grow: a direct
// write cannot invalidate a page that is queued on a socket, and the stale page would stay in the page cache.
//
// The owner never has to wait for a disk operation. An idle log keeps its partial last block, and after Open another task
// can read it ([Log.NeedsLastBlock]). The writer prepares the directory of a new log, and [Shared.FindLeftovers] reads one
// for Install. While the writers' queues are full, the owner defers its appends ([Log.QueueWait]).
//
// Large batches are staged ([Log.Stage]): they are placed after the end of the log, and synced to the segment, while
// their entry is being replicated. Append then finds the batch in place. Until a durable checkpoint covers them, the
// write-ahead log (WAL) refers to their whole blocks. Nothing else is written there, a roll does not truncate them, and
// Open preserves them (Options.ReferencedByWAL).
//
// The WAL refers only to files that a durable checkpoint names. [Log.PrepareSegment] creates such a file before the
// first record.
//
// Some staged batches never commit. The owner reports when the WAL no longer refers to anything after the end
// ([Log.Replayed], [Log.ReleaseStaged]), and the next durable checkpoint truncates them from the rolled segments.
//
// The file cache task opens files for reading on demand, and limits how many are open. To delete a segment, the owner
// first publishes a view without it, then releases its reference. A reader that fails to pin the segment retries with
// the new view.
//
// # Durability
//
// Ordinary appends are not synced. A checkpoint has these steps:
//
//	BeginCheckpoint   by the owner
//	Wait              until all writes are done
//	Disk.SyncAll      contents, sizes and names are durable
//	                  the encoded Checkpoint is durable in the write-ahead log
//	Checkpointed      by the owner
//
// Until then the Raft entries after the previous checkpoint are retained, and reapplied after a crash.
//
// Open truncates the last segment to the checkpoint's position, or to the end of the later bytes that the WAL refers
// to, and deletes later segments, which may be partly written. This needs no fsync, because recovery repeats it after
// another crash. A file that is missing or too short counts as corrupt (see Holes).
//
// Only Checkpointed deletes files: when no durable checkpoint needs them, and after their last reader. Large files are
// deleted in pieces, because a file system that discards freed blocks would stall the WAL's synchronous writes.
//
// The file of a large deleted segment may be recycled for a new one (Options.SpareDir), since overwriting changes no
// file system metadata. All offsets in it are below the new segment's base offset, so no reader mistakes them for
// records. What is not overwritten 15 minutes after the deletion is truncated.
//
// The first write to a segment creates its file and directory entry. It precedes the SyncAll of the first checkpoint
// that names the segment. Until then the segment's files count as pending ([Shared.PendingFiles]). While inodes are
// scarce, a new partition's directory is also created only with its first file.
//
// # Holes
//
// A replica holds the offsets of its segments. A hole is a gap between two segments, or between the log start and the
// first segment. A log without holes is complete (Whole). A read in a hole returns ErrMissing, and so does a timestamp
// search whose result could lie in one.
//
// Holes result from corruption and from installing a manifest (Install), which is the state of a more advanced log
// without its records; apply continues after it. A fill closes a hole:
//
//	Fill        another task writes a separate segment file, with its own generation in its name. Every batch is
//	            verified first: its CRC, and, since the CRC covers neither, its leader epoch and that its offsets are
//	            contiguous (unless the source is sparse)
//	Take        the owner accepts it, unless it overlaps held offsets: a fill never replaces what apply wrote
//	checkpoint  the next one to begin names it. Once that is durable the fill is part of the log, visible to readers, and
//	            counts for Whole; not earlier, since a crash would reopen the hole
//
// Other nodes fetch with Files and ReadFile, which returns whole batches of one file from a position. Base offset and
// generation identify the file. A file that was replaced returns ErrChanged, so a fill never mixes two files. Holes are
// not listed, so they cannot spread.
//
// MarkDamaged marks a segment as corrupt. Verify detects corruption, as do readers, Open, and an append that reads the
// segment's last block back. From then on no offset of the segment counts as held. The file is kept, and listed in
// checkpoints, until other files cover its whole range. Salvage copies its valid batches, so nothing is lost if all
// replicas are corrupt at different offsets. Files written before the last start are verified on their first read.
//
// filling_model_test.go is a model of this protocol, with the rules that it needs and the failure that each prevents.
//
// # Compaction
//
// A Compaction is one run over the rolled segments that a durable checkpoint covers. It is local to the replica, and
// only removes records; it never changes one.
//
//	BeginCompaction   by the owner
//	Run               in any task: scans the dirty part for the last offset of each key, with a key map of limited size,
//	                  then rewrites everything up to there into new files, in Compute, oldest first
//	TakeCompaction    by the owner, for each step of a few segments
//	checkpoint        the next one names the step's files
//	Checkpointed      they atomically replace the old ones, which are deleted after their last reader
//
// A crash keeps the installed steps, and leaves files that Open deletes. A segment whose output does not fit on the
// disk is skipped, and the mark stays before it.
//
// The rules are Kafka's:
//
//   - A record is removed if a later one has the same key, or if it has no key.
//   - A rewritten batch keeps its offsets, leader epoch, producer, sequence and codec.
//   - The first compaction of a tombstone stores a delete horizon in place of the base timestamp (attributes bit 6).
//     The tombstone is removed once the horizon has passed, and the horizon with the batch's last tombstone.
//   - The last batch of a known producer is kept, without records.
//   - Records of aborted transactions are removed. A marker is removed after its own horizon, once nothing of its
//     transaction remains.
//
// Two rules are not Kafka's. A replica removes a tombstone only below CompactOptions.Safe: the other replicas must also
// be compacted up to there, and have kept their tombstones as long (View.Settled). And a horizon that is further away
// than delete.retention.ms is shortened. docs/decisions/0006 gives the reasons.
//
// A compacted segment is sparse: there may be offset gaps between its batches, before the first and after the last. It
// may be vacant: an offset range without a file. A read in a gap returns the next batch.
//
// No batch CRC covers offsets. In other segments, contiguity verifies them. For a sparse segment the checkpoint stores
// a checksum over the first 16 bytes of all its batches. Since feature level 11 it also stores the value of that
// checksum at each MiB, so that a read verifies only the pieces that it uses.
//
// Marks record how far the log is compacted, with the latest delete horizons. A fill that adds offsets below a mark
// moves the mark back. A checkpoint repeats the last mark if records were removed in favor of ones beyond it
// (View.CompactionReach).
//
// # Files
//
// A partition has a directory <topic id in hex>-<index>, with two files per segment. They are named by the base offset,
// and by the generation if it is not 0 (00000000000000001234-7.log):
//
//	00000000000000001234.log     batches one after the other (see package batch); nothing else
//	00000000000000001234.index   blocks of 4096 bytes, each:
//
//	     0  magic "MIX", format version 0   4
//	     4  block number                    4
//	     8  number of entries, up to 255    2
//	    10  zero                            2
//	    12  CRC32C of the segment's base offset (8 bytes) and the block without this field
//	    16  entries of 16 bytes: base offset of a batch minus the segment's (4), its position (4), the greatest
//	        timestamp of all batches before it (8)
//
// A batch gets an index entry if it begins at least max(4096, position/8192) bytes after the last indexed one: at most
// about 40,000 entries for a segment of 1 GiB. Entries are written at checkpoints and rolls, and the checkpoint records
// how many are valid. A missing or invalid index is rebuilt from the segment, whose CRCs are verified in the process.
//
// # Transactions
//
// A transactional batch opens its producer's transaction, and a marker ends it. The producer table tracks the open
// ones. The last stable offset is the first offset of the oldest open transaction, or the log end; read_committed
// consumers stop there.
//
// A marker has a record header with the first offset of its transaction in the partition (batch.EndMarker). Each
// segment therefore identifies the aborted transactions that end in it, even if it was filled, salvaged or compacted.
// View.Aborted returns those of a fetch response. Compaction removes their records, which supersede no others.
//
// A hole may hide a marker. A log that serves despite a hole rejects committed reads before it (ErrMissing).
//
// # Remote storage
//
// Offsets that the remote list covers (package remote) do not count as a hole: a replica need not hold them, and does
// not repair them. Each replica evicts its own segments by local retention. Reads below View.LocalStart go to the
// object store.
//
// # Imports
//
// A mirror or a restore appends batches with their own offsets and leader epochs ([Log.Import]). A gap makes the active
// segment sparse. Apache Kafka's abort markers lack the first offset, so the log keeps it for them in External.Foreign.
//
// # Encodings
//
// Since feature level 2, checkpoints, manifests and segment descriptions consist of tagged sections (package sections),
// so that a later release can add a section instead of a version. z is a zigzag varint, u an unsigned one.
//
//	checkpoint   3 | topic id 16 | index z | u bytes of sections
//	manifest     1 | topic id 16 | index z | u bytes of sections
//	segment      u bytes of sections
//
//	 1 bounds      log start z | end z | last stable offset z | of a checkpoint: generation of the next file z
//	 3 held        u × range { start z, end z }
//	 5 epochs      u × { epoch z, start z }
//	 7 segments    u × segment
//	 9 damaged     u × segment
//	11 compacted   u × mark { offset z, delete horizon z }
//	13 producers   as below
//	15 aborted     u × transaction { producer id z, marker minus the marker before z, marker minus first offset z,
//	               last stable offset after the marker minus the marker z }
//	17 queues      of a manifest, since level 6, if there are any: a queue.Set
//	19 remote      since level 6: a remote.List
//	21 import      since level 6: number u | flags u8 (1 active, 2 matched)
//	23 foreign     since level 6: as section 15
//	25 ledger      since level 7: a remote.Ledger
//	27 history     since level 8: the spans of a history.History
//	of a segment:
//	 1 file        base z, offsets z, bytes z, index entries z, max timestamp z, first timestamp z, first wall z, last wall z,
//	               position of the last index entry z, generation z, flags z (1 sparse, 2 transactional), checksum z,
//	               earliest delete horizon z
//	 2 pieces      of a checkpoint, since level 11: { position u32, checksum of the batches before it u32 } ..., big-endian
//
// Since level 11 a large checkpoint is a [CheckpointChain]. Its head has version 4, no elements in the sections 5, 7, 13,
// 15, 19 and 23, and one more section. The parts and then the head's edits form one sequence:
//
//	29 chain       parts z | bytes of all edits z | live bytes z | time of the last expiry z | list is frozen z | edits
//	edit           operations on the epochs, segments, aborted, foreign, extents and producers, each ended by 0
//	on a list      1 keep u | 2 remove u | 3 insert a list in the format of its section
//	on producers   2 remove the id z | 3 insert or replace one producer | since level 13: 4 operations on the list of
//	               expired producers, ended by 0
//
// At level 1 the fields have no tags, and a segment is only its fields:
//
//	checkpoint, version 2   bounds without the generation, held, epochs, segments, damaged, generation, compacted, u bytes of
//	                        producers
//	            version 1   segments end with the generation, and nothing is compacted
//	            version 0   segments have no generation (it is 0), and there are neither damaged segments nor the next
//	                        generation (1)
//	manifest,   version 0   bounds, epochs, u bytes of producers
//
// Producers: format version 0 (1 byte), time of the last expiry z, then, ascending by id,
//
//	u × { id z, epoch z, coordinator epoch z, first offset of the open transaction z (-1), entry time z,
//	      u × { first sequence z, last sequence z, base offset z, max timestamp z } }
//
// Since level 13, a table that has expired producers has version 1. Their list, oldest first, follows the time:
//
//	u × { id z, epoch z, next sequence z }
//
// A chunk of a StateDiff, since level 11: log end z, then { kind u8 | u bytes } ... Kind 2 is a queue.Patch, and 3
// removes all queues and expired producers. Kind 4, since level 13, is the list of expired producers. Kind 1 replaces
// the producers of a range:
//
//	first id z | last id z | { 0, unchanged id z or 1, producer } ...
//
// # Tests
//
// If the host enables it (host.ChecksInvariants), a Log runs [Log.CheckInvariants] after each change to its segments or
// offsets and before it publishes a view, and panics on a violation.
//
// model_test.go runs random operations, readers and power failures in the simulator against a list as the model;
// mutants_test.go (tag mutants) measures how quickly it finds planted bugs. compact_sim_test.go does the same for
// compaction, with consumers that keep the last value of each key. transactions_model_test.go reads transactions as two
// client libraries do. machine_test.go, with -race, covers data races.
package partition
