// Package partition is the log of one partition: segment files that have nothing but Kafka record batches, and all that
// helps to find, keep and delete them.
//
// A [Log] is fed with committed batches only, in their order, by the one task that owns it. It is never truncated while it
// serves. Everything it does is a function of what it is fed: it reads neither clock nor configuration. The decisions that
// need those are pure functions, whose results the leader puts into a raft entry: when to roll (Tail.RollNeeded), what
// retention deletes (Log.RetentionStart), whether a sequence number is right (Producers.Check).
//
// # The way of a byte
//
//	Append ── copies into ──► chunk (aligned memory, counted) ──► writer task ──► segment file, O_DIRECT, whole blocks
//	Publish ─ stores ───────► View (immutable) ──► Read: parts of chunks still in memory, else file ranges (sendfile)
//
// The page cache is the largest cost of a produce, so segments are written past it, in whole 4096-byte blocks. They come
// from chunks that double from 4 KiB up to 1 MiB while a log fills them.
//
// A full chunk belongs to the writer, which keeps it after the write. The oldest chunks of the node go when all hold more than
// 64 MiB (less under a memory limit), or while consumers lag, than the machine has to spare (room.go). Large ones lie outside of the heap, in large pages. A
// reader acquires a chunk (host.Ref). When that fails, its bytes are in the file: a chunk is given up only after its write.
//
// A checkpoint also writes the chunk that is not full, its last block as a padded copy. That block is written again when
// it has grown, so a block in a file only ever gains bytes. It is never sent from the file while it may grow. A direct
// write cannot throw out a page that is on its way to a socket, and the page would stay in the cache, stale.
//
// Large batches are staged (Stage): they are put behind the end of the log, and made durable in the segment, while their entry is
// on its way. An append then finds its batch in place. Until a durable checkpoint has them, the write-ahead log refers to their
// whole blocks. So nothing else is written there, a roll does not cut them off, and Open keeps them (Options.Needed).
//
// The write-ahead log refers only to a file that a durable checkpoint names. Stage.Prepare makes that file before the first record.
//
// Some of them never commit. The owner says when the write-ahead log refers to nothing behind the end (Stage.Replayed,
// Stage.Forgotten). The next checkpoint that is durable then cuts them off the rolled segments.
//
// The files task opens files for reading on demand, and keeps a bounded number open. A Ref pins a segment. The owner first
// publishes a view without the segment, then lets go. A reader that loses the race looks at the new view.
//
// # What is durable when
//
// Nothing here syncs. A checkpoint has these steps:
//
//	BeginCheckpoint   by the owner
//	Wait              until all writes are done
//	Disk.SyncAll      contents, sizes and names are durable
//	                  the encoded Checkpoint is durable in the write-ahead log
//	Checkpointed      by the owner
//
// Until then the raft entries after the previous checkpoint are kept and applied again.
//
// Open truncates the last segment to the checkpoint's position, unless the write-ahead log refers to what is behind it, and
// deletes later segments, since there may be holes. That needs no sync, as another crash repeats it. A file that is missing or too short there is damaged (see Holes).
//
// Only Checkpointed deletes files: when no durable checkpoint needs them, and after their last reader. Large ones go piece
// by piece, since a file system that discards what is freed would hold up the log's durable writes.
//
// The file of a large segment that is deleted may become that of a new one (Options.SpareDir), since writing over old bytes changes no
// metadata of the file system. Everything in it lies below the new segment's first offset, so no reader takes it for a record.
//
// The first write of a segment makes its file and its directory entry. It comes before the SyncAll of the first checkpoint
// that names the segment.
//
// # Holes
//
// A replica holds the offsets of its segments. A hole is a gap between two segments, or between the log start and the
// first one. A log without holes is whole. A read in a hole is ErrMissing, and so is a search by time whose answer could
// lie in one.
//
// Damage makes holes, and so does a manifest (Install). That is the state of a log that is ahead, without its records;
// apply goes on behind it.
//
//	Fill        a segment file of its own beside those of apply, with a generation of its own in its name, written by
//	            another task. Every batch is checked first: CRC, leader epoch, and offsets without a gap unless its
//	            source is sparse (the CRC covers neither epoch nor offsets)
//	Take        the owner accepts it, unless something of its range is held: a fill never replaces what apply wrote
//	checkpoint  the next one to begin names it. When that is durable the fill is part of the log, readers see it, and it
//	            counts for Whole; not before, since a crash would open the hole again
//
// Other nodes pull from Files and ReadFile: whole batches of one file, from a position. Base offset and generation name the
// file. One that another file has replaced is ErrChanged, so a fill never mixes two files. Holes are not listed, so they
// cannot spread.
//
// MarkDamaged marks a segment with something bad in it. Verify finds that, or a reader, or a start that opens the segment
// or continues its last block. Nothing of the segment is held from then on. The file is kept, and checkpoints list it,
// until other files hold all of its range. Salvage copies what is sound in it. So nothing is lost when all replicas rot at
// different offsets. Files of an earlier life of the node are checked when they are read the first time.
//
// filling_model_test.go is all this on paper, with the rules that it needs and what goes wrong without each.
//
// # Compaction
//
// A Compaction is a run over the rolled segments that a durable checkpoint has. It is local to the replica, and changes no
// record, only which ones are there.
//
//	BeginCompaction   by the owner
//	Run               in any task: reads what is new for the last offset of each key, with a bounded map of keys, then makes
//	                  new files of everything up to there, in Compute
//	TakeCompaction    by the owner
//	checkpoint        the next one names the new files
//	Checkpointed      the new files replace the old ones, all at once; the old ones are deleted after their last reader
//
// A crash before that leaves files that Open deletes.
//
// The rules are Kafka's:
//
//   - A record goes when a later one has its key. A record without a key goes.
//   - A batch that changes keeps offsets, leader epoch, producer, sequence and codec.
//   - A tombstone gets a delete horizon when it is compacted the first time, instead of the base timestamp (attributes bit
//     6). It goes when that has passed.
//   - The last batch of a producer that is remembered stays, without records.
//   - Records of aborted transactions go. A marker goes after a horizon of its own, when nothing of its transaction is left.
//
// One rule is not Kafka's: a replica lets go of a tombstone only below Options.Safe. The others must be compacted up to
// there, too, and have kept their tombstones for as long (View.Settled). docs/decisions/0006 says why.
//
// A compacted segment is sparse: its batches have gaps between their offsets, in front of the first and behind the last. It
// may be vacant: a range of offsets without a file. A read in a gap is answered with what comes next.
//
// No CRC covers offsets. In other segments offsets without gaps check each other. The checkpoint has a checksum
// of a sparse one, over the first 16 bytes of all its batches. The segment is checked as a whole.
//
// Marks say how far the log is compacted, with the latest delete horizons. A fill that brings offsets below a mark moves it
// back.
//
// # Files
//
// A partition has a directory <topic id in hex>-<index>, with two files for each segment. They are named by the base
// offset, and by the generation when it is not 0 (00000000000000001234-7.log):
//
//	00000000000000001234.log     batches one after the other (see package batch); nothing else
//	00000000000000001234.index   blocks of 4096 bytes, each:
//
//	     0  magic "MIX", format version 0   4
//	     4  block number                    4
//	     8  number of entries, up to 255    2
//	    10  zero                            2
//	    12  CRC32C of the segment's base offset (8 bytes) and the block without this field
//	    16  entries of 16 bytes: base offset of a batch less the segment's (4), its position (4), the greatest
//	        timestamp of all batches in front of it (8)
//
// An entry is made for a batch that begins at least max(4096, position/8192) bytes behind the last one: at most some
// 40,000 for a segment of 1 GiB. Entries are written at checkpoints and rolls; the checkpoint says how many are valid. The
// index is derived: one that is missing or does not check is made again from the segment, whose CRCs are checked then.
//
// # Transactions
//
// A transactional batch opens its producer's transaction, and a marker ends it. The producer table knows which are open.
// The last stable offset is the first offset of the oldest open one, or the end. Readers with read_committed stop there.
//
// A marker says in a record header where its transaction began in the partition (batch.EndMarker). So each segment tells
// which aborted transactions end in it, also one that was filled, salvaged or compacted. View.Aborted finds those of an
// answer. Compaction removes their records, which replace no others.
//
// A hole may hide a marker. A log that serves although it has one refuses committed reads in front of it (ErrMissing).
//
// # Encodings
//
// Since level 2 of the cluster, checkpoints, manifests and descriptions of segments are sections (package sections). A later
// release adds a section instead of a version. z is zigzag, u unsigned.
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
//	15 aborted     u × transaction { producer id z, marker less the marker before z, marker less first offset z,
//	               last stable offset behind the marker less the marker z }
//	of a segment:
//	 1 file        base z, offsets z, bytes z, index entries z, max timestamp z, first timestamp z, first wall z, last wall z,
//	               position of the last index entry z, generation z, flags z (1 sparse, 2 transactional), checksum z,
//	               earliest delete horizon z
//
// At level 1 the fields have no tags, and segments are their fields only:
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
// # If you change something here
//
// model_test.go plays random operations, readers and power cuts in the simulated world against a list; mutants_test.go
// (tag mutants) says how soon it finds planted bugs. compact_sim_test.go does the same for compaction, with consumers that
// keep the last value of each key. transactions_model_test.go reads transactions as two client libraries do. Races are
// for machine_test.go with -race.
package partition
