// Package shard runs one raft group that replicates many partitions. Package store runs all shards of a node.
//
// # One task
//
// A [Shard] is one raft group (etcd's RawNode with asynchronous storage writes), one task and one inbox. Requests,
// answers of the write-ahead log, messages of peers and captures for a checkpoint are events in the inbox. Nothing
// else touches the state, so there are no locks. In each turn the task takes all events, packs the waiting requests
// into entries and steps raft. What raft wants stored goes to the write-ahead log, whose answer is again an event.
//
// Large batches are written once (ahead.go): the segment has them, and the log says where. The append is durable when both are.
//
// An entry's Data is a list of descriptors. The batches travel beside it as a wal.Payload, by reference, from the
// frame they arrived in to the log and to the segment. An entry has at most a mebibyte of payload, or one batch.
//
// The state is a replica. It asks these types, each with fields of its own:
//
//	partitions   which partitions there are, what readers find, what the next checkpoint must capture
//	others       the other replicas: who is in sync, who has which entries, whose disk is full
//	admitter     the requests that wait, and their offsets and entries, or why they are refused
//	transit      the entries on their way into the write-ahead log
//	window       raft's view of the log
//	reads        reads by index
//	lagging      batches that are applied and wait for more copies
//	sends        snapshots on their way to followers
//	receiver     the chunks of a snapshot on its way here
//	arriving     a snapshot that waits for a checkpoint
//
// # The way of a batch
//
//	Append      the request goes into the inbox; the caller keeps a Pending
//	admit       only while serving: checks the producer's sequence against the appended state, assigns the base offset,
//	            stamps offset and leader epoch into the bytes, decides whether a segment rolls. The wall clock and the
//	            topic's settings are read here and nowhere later
//	propose     one MsgProp with all entries; if raft refuses, what was admitted is undone and answered with an error
//	store       wal.Append, and at the same time messages to the followers; acks=1 is answered when it is durable here
//	apply       committed, so durable on a majority, and durable here: the batch goes to the partition's log, readers see
//	            it, acks=all is answered, unless min.insync.replicas asks for more durable copies than the majority
//
// The appended state of a partition is its next offset, tail segment and producers (admission.go). It belongs to one
// term of leadership. It is made from the applied state, which is complete when the first entry of the term is
// applied. The shard does not serve before that. Apply is a pure function of the entry: it reads neither clock nor
// settings nor the catalog.
//
// The index and term of its entry identify a pending request. Applied in that term, it has succeeded. Superseded by
// another leader's entry, it never will: NOT_LEADER_OR_FOLLOWER. Until this replica sees one of the two, there is no
// answer, also after it has stopped leading. Requests that were not proposed by then are refused.
//
// # Replicas
//
// A message of a peer is an event ([Shard.Receive]). Raft gets a MsgApp only when each entry has the payload that its
// descriptors promise. The payloads lie in the stash, by index and term, until raft hands out the entries to be
// stored. It does so in the same turn; what is left in the stash then was not taken. A follower's answer waits for the
// write-ahead log, as raft says (the responses of MsgStorageAppend).
//
// The window (window.go) is raft's view of the log, in memory, without payloads. Payloads are in memory until their
// entry is applied. A follower that asks later is served from the write-ahead log. Entries stay in the window for slow
// followers, as long as the write-ahead log is not too long:
//
//   - The leader keeps what any member lacks, up to half of the log's bound; three quarters while a snapshot is on its way.
//   - The others keep up to a quarter of it, since one of them may lead next. When all had everything at the time that
//     the shard went to rest, they keep what came later.
//   - Above that a last piece is kept. Nothing is when the log is full, or when this shard keeps its oldest file.
//   - Descriptors take eight mebibytes at most, and four times that while a snapshot is on its way.
//
// A follower behind the window gets a snapshot (snapshot.go) and is filled.
//
// A replica in sync has lately had all that the leader had (Options.MaxLag). It was heard of, is not suspected, and all
// of its partitions are whole (others.go). With too few in sync, admission answers NOT_ENOUGH_REPLICAS.
// A committed batch that waits for more copies gets NOT_ENOUGH_REPLICAS_AFTER_APPEND.
//
// A round of the leader's heartbeats confirms a read by index (reads.go). The answer comes when the index is applied
// here. A round may be lost, so the read is asked for anew, under a new number. Numbers begin with the incarnation's
// nonce. The refusal of a producer's sequence waits for such a round too, since a deposed leader lacks later batches.
//
// A leader has at most 32 MiB on their way to a follower (flow.go).
//
// Raft's clock ticks every 50 ms, or every half round trip if that is longer, and more slowly after terms that did not last
// (pace.go). After a suspicion (election.go) the followers of the suspected node forget their
// leader. The survivors campaign one after the other, in an order that begins elsewhere in each shard. A leader whose
// write-ahead log has not answered for 30 ticks hands over.
//
// A leader that has been idle for six ticks rests (quiet.go): it says so to the followers, and nobody ticks any more.
// Requests, suspicions and messages wake a replica. A replica that wakes without its leader's doing, or hears nothing
// from it, asks the leader to wake, too. Contexts of one byte carry this. Raft never sees them:
//
//	heartbeat         1 rest, everybody has everything | 2 rest, somebody who is suspected does not
//	its answer        3 wake | 4 this replica's partitions are whole | 5 some are not
//	acknowledgement   5 some of this replica's partitions are not whole
//
// A replica retires when it learns that it has lost entries which it acknowledged. It takes no part in its shard any
// more.
//
// When the catalog fences a shard that has lost its majority, its replicas end their part in the same way (fence.go). The one whose
// log counts applies it to its end. Then its partitions are as if they were sealed.
//
// # Members
//
// The members of a shard never change, but for those of shard 0, the catalog (change.go). Raft's configuration changes do
// that, one at a time. A new member begins as a learner: it has the log and no vote. It starts behind everything that the
// others have, so that the leader's state is the first that it gets. A replica that was away hears members of which its log does not tell
// yet, when the node names them (acquaint.go). A learner gets its vote when it is within a second of the leader,
// and when a majority of the new voters was heard of lately. A change is told as through when a majority knows durably that it is
// committed (change_confirm.go).
//
// # Checkpoints and recovery
//
// Produces go on during a checkpoint, which has three steps:
//
//	capture   the shard's task notes the applied index and what changed since the last checkpoint
//	collect   the checkpointer waits until the segments have all of it, and syncs the disk once for all shards
//	install   each shard appends the records to the write-ahead log
//
// The log may then forget the entries up to that index, or to an earlier one that followers still need. Files that the
// earlier checkpoint named are deleted only when the new one is durable. Recovery opens partitions as their checkpoints
// say. Raft commits and applies again what came after.
//
// # Snapshots
//
// A follower behind the window gets a raft snapshot that is only a manifest. It has the ends, epochs and producers of
// each partition, and all records of the catalog.
//
// The shard's task only captures immutable images of that state; another task encodes them (snapshot_image.go). The leader
// sends the data in chunks, at most eight of them unacknowledged (snapshot_send.go), and the follower joins them in memory
// (snapshot_receive.go). A stalled transfer is resumed from the last acknowledged byte. One that stays stalled, or ends behind the
// window, is given up, and raft may ask for another after a back-off of up to 200 ticks. Below level 6 the data is one
// message, with the same back-off.
//
// A snapshot makes the follower's write-ahead log forget what is before it, and a replica with holes counts for raft's
// majority. Three replicas could so forget the last copy, one after the other, of something that lay in their logs
// only. So nothing is forgotten:
//
//  1. snapshotArrived keeps the message from raft.
//  2. What is logged here and agrees with the manifest, by offset and leader epoch, is applied.
//  3. A checkpoint captures everything. Only then raft sees the message.
//  4. installSnapshot makes the manifest the state in memory. The records, the compaction and the hard state are one
//     append to the write-ahead log.
//
// Segments that apply writes from then on lie behind a hole.
//
// A replica with a partition that is not whole is not in sync, which its acknowledgements say. It is last to campaign,
// and yields when it leads. Lookup of such a partition answers LEADER_NOT_AVAILABLE. In sync is per shard: one partition
// that is not whole takes the replica out of the ISR of all partitions of the shard. A filler asks [Shard.Lacks] and
// brings [Shard.TakeFill].
//
// # Moves
//
// A partition moves from one shard to another as the catalog says (package store drives it). Its stage in each shard is part
// of the state that entries make:
//
//	old shard   Open ─ expect ─► Expected ─ seal ─► Sealed ─ leave ─► gone      release leads back to Open
//	new shard   gone ─ prepare ─► Incoming ─ copy ... ─ the last prepare ─► Arrived ─ settle ─► Open
//
// Every record carries the number of its move; what belongs to another one does nothing. An incoming partition does not take
// its replica out of sync. Its files lie in a directory of their own, named by the move that brought it: its home.
//
// # Formats
//
// Entry data (little endian). Version 0:
//
//	 0  version u8 | 3 bytes zero
//	 4  number of records u32
//	 8  wall clock of the leader i64, ms since 1970
//	16  records, one after the other
//
// Every record begins with kind u8 | flags u8 | and has the length that its kind says:
//
//	batch (kind 1, 64 bytes; its bytes follow those of the batches before it in the payload)
//	 0  1 | flags: 1 roll before it, since level 5 4 transactional | producer epoch i16 | partition i32 | topic id 16
//	24  base offset i64 | record count i32 | bytes u32
//	40  crc u32 (as in the batch) | base sequence i32 | producer id i64 | max timestamp i64
//	adopt (kind 2, 32 bytes)       2 | 0 | 0 u16 | partition i32 | topic id 16 | first leader epoch i32 | 0 u32
//	                               flag 2, since level 4: the epoch base instead of the first leader epoch
//	drop (kind 3, 24 bytes)        3 | 0 | 0 u16 | partition i32 | topic id 16
//	log start (kind 4, 32 bytes)   4 | 0 | 0 u16 | partition i32 | topic id 16 | offset i64
//	roll (kind 5, 24 bytes)        5 | 0 | 0 u16 | partition i32 | topic id 16
//	expire (kind 6, 12 bytes)      6 | 0 | 0 u16 | producers idle for longer than i64 ms are forgotten, in all partitions
//	command (kind 7, 8 + n bytes)  7 | 0 | 0 u16 | n u32 | n bytes for the Machine
//
// Kinds from 16 on begin with a common head of 40 bytes. Those of moves are written from level 4 on.
//
//	0  kind | flags | 0 u16 | bytes of the record, with this head u32
//	8  partition i32 | 0 u32 | topic id 16 | number of the move that it belongs to u64
//
//	expect (16) | seal (19) | release (21) | leave (22)
//	prepare (17)   flag 1: the partition is sealed | partition.Manifest
//	copy (18)      base offset i64 | offset behind it i64 | bytes u32 | 0 u32; the batches follow in the payload
//	settle (20)    epoch base i32 | 0 u32
//	evict (23)     since level 6, for all partitions. In place of a move's number: the entry time i64 up to which idle
//	               producers without an open transaction are forgotten
//
// State records of a shard in the write-ahead log:
//
//	"shard"            version u8 (1) | replica number u | members: count u, { replica number u, node z, directory id 16 } ... |
//	                   index u | term u | index u and term u up to which the log is compacted
//	                   version 0: of members only the numbers; compacted up to the checkpoint's index
//	                   version 2: of a replica that has retired; the reason follows, to the end
//	                   version 3: of the catalog once its members have changed: behind them raft's ConfState, which is the numbers of
//	                   voters, learners, outgoing voters, next learners: each count u, replica number u ... | auto leave u8;
//	                   the reason as in version 2, which may be empty
//	                   version 4: of a replica of a fenced shard: as version 2, with the number of the fence u before the reason
//	"partition/<id>"   version u8 (0) | epoch base z | partition.Checkpoint
//	                   version 1, of a partition that has moved or is on its way: epoch base z | home u | stage u8 | number
//	                   of the move u | partition.Checkpoint
//	"catalog/<key>"    a catalog.Record
//
// The epoch base of a partition is its first leader epoch minus the term of the entry that adopted it; its leader epoch is
// epoch base + term. A first leader epoch of -1 is the term itself, so that the base is 0. The catalog has the base, too.
//
// Since level 6 a MsgSnap has the snapshot's metadata, a chunk of its data, and a context. Without a context it has all data,
// at most 64 MiB. A chunk is acknowledged in the context of a MsgHeartbeatResp that raft never sees. Little endian:
//
//	chunk            id of the transfer u64, growing within a term | offset u64 | bytes of all data u64
//	acknowledgement  'S' | id of the transfer u64 | bytes received without a gap u64
//
// The data of a raft snapshot:
//
//	level 1       version u8 (0) | partitions: count u, { epoch base z | partition.Manifest b } ... |
//	              records of the Machine: count u, { key b | value b } ...
//	since level 2 version u8 (1) | sections (package sections): 1 partitions, 3 records of the Machine,
//	              5 the members of the catalog, once they have changed: count u, { replica number u, node z, directory id 16 } ...
//	              7 of partitions that have moved or are on their way: count u, { place among the partitions u | home u |
//	              stage u8 | number of the move u } ...
package shard
