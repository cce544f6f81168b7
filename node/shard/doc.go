// Package shard runs one Raft group that replicates many partitions. Package store runs all shards of a node.
//
// # Packages
//
//	shard             the event loop, elections, lineage, flow control and the transfer of snapshots
//	internal/hosted   the partitions: admission, apply, producers, transactions, queues and retention. It knows no Raft
//	internal/entry    the formats of entries, of the partitions' state records and of snapshots
//
// The replica calls the partitions as its state machine. What they may know of it is in hosting.go (decision 149). A
// [Shard] embeds their Handle, so it also has the methods that concern partitions, such as AppendFrom, Seal and Queue.
// Package hosted documents those, and exports.go names their types.
//
// # Terms
//
//	catalog        the cluster metadata, replicated by shard 0 as a [Machine]
//	task           a goroutine started through package host, which the simulator can schedule
//	entry          a Raft log entry; an index counts entries, an offset counts a partition's Kafka records
//	record         in an entry: one operation, also called a descriptor
//	state record   a key and value in the write-ahead log (WAL); a checkpoint consists of them
//	payload        the batch bytes of an entry, which Raft never sees
//	serving        leading, with the first entry of the term applied
//	match index    the index up to which a replica's log is durable and equal to the leader's
//	ISR            the in-sync replicas
//	suspected      considered down by the node's failure detector
//	hole           an offset range that a replica lacks; its partition is incomplete until a fill repairs it
//	fill           records fetched from another node to repair a hole or a corrupt segment
//	remote extent  an offset range of a partition that is stored in the object store
//	staging        writing a large batch to its segment before its entry is applied
//	adopt          create an empty partition in a shard
//	move           one migration of a partition between shards, identified by an increasing number
//	marker         the control batch that commits or aborts a transaction
//	feature level  the cluster-wide version of the disk and peer formats (package level)
//
// # Concurrency
//
// A [Shard] is one Raft group (etcd's RawNode with asynchronous storage writes), one task and one inbox. Requests, WAL
// completions, peer messages and checkpoint captures are events in the inbox. Nothing else touches the state, so there
// are no locks. In each turn the task drains the inbox, packs the waiting requests into entries and steps Raft. What
// Raft wants stored goes to the write-ahead log (WAL), whose completion is another event.
//
// Large batches are written only once: they go to their segment, and the WAL records the position. The append is
// durable when both writes are. Small batches that wait together are sorted into runs for the same treatment
// (write_scheduler.go).
//
// An entry's Data is a list of descriptors. The batches travel beside it as a wal.Payload, by reference, from the
// request frame to the WAL and the segment. By default an entry has at most 1 MiB of payload, or a single batch.
//
// The task's state is a replica, which delegates to these types:
//
//	hosted.Partitions the applied state of the partitions, and what the next checkpoint must capture
//	hosted.Admitter   waiting requests (the backlog): assigns offsets and builds entries, or rejects them
//	replicaTracker    the other replicas: ISR membership, progress, full disks
//	appendPipeline    entries that are being written to the WAL
//	replicator        a leader's appends to its followers: send windows, routes and the throttle
//	ballots           the votes for this replica
//	downloadQueue     received appends that wait for the bucket
//	window            Raft's view of the log
//	reads             read index requests
//	minISRWaiters     applied batches that wait for more durable copies
//	snapshotSends     outgoing snapshots
//	snapshotReceiver  the chunks of an incoming snapshot
//	pendingSnapshot   a received snapshot that waits for a checkpoint
//
// If the host enables invariant checks, as the simulator does, each turn ends by verifying this state (invariants.go).
//
// # The write path
//
//	Append      puts the request into the inbox; the caller gets a Pending
//	admit       only while serving: checks the producer's sequence against the appended state, assigns the base offset,
//	            stamps offset and leader epoch into the bytes, and decides whether the segment rolls. The wall clock
//	            and the topic's settings are read here and never later
//	propose     one MsgProp with all entries; if Raft rejects it, admission is undone and the requests fail
//	store       wal.Append, concurrently with the messages to the followers; acks=1 completes when it is durable locally
//	apply       committed (durable on a majority): the batch goes to the partition's log and becomes visible; acks=all
//	            completes, unless min.insync.replicas requires more durable copies than the majority
//
// A serving leader may apply an entry before it is durable locally, within a memory budget (majority.go). Followers and
// the catalog's leader wait for their own disk.
//
// While the queues of the segment writers are full, committed entries stay unapplied (loader.go). They count as in
// flight, so at that limit a leader stops proposing, and a follower drops appends.
//
// Admission derives offsets and producer state from the applied state, which is complete once the first entry of the
// term is applied. The shard does not serve before that.
//
// A pending request is identified by the index and term of its entry. It succeeds if that entry is applied. It fails
// with NOT_LEADER_OR_FOLLOWER once an applied entry proves that it never will be; truncation alone does not
// (superseded.go). It stays pending until this replica sees one of the two outcomes, even after the replica has lost
// leadership. Requests not yet proposed by then are rejected.
//
// # Replication
//
// A peer message is an event ([Shard.Receive]). A MsgApp reaches Raft only if each entry has the payload that its
// descriptors declare. The payloads wait in the stash, keyed by index and term, until Raft hands out the entries for
// storage. Raft does so in the same turn; whatever then remains in the stash was not accepted. A follower's response
// waits for the WAL, as Raft requires (the responses of MsgStorageAppend).
//
// The window (window.go) is Raft's in-memory view of the log, without payloads. A payload stays in memory until its
// entry is applied and durable; after that a follower is served from the WAL. Entries are retained for slow followers
// while the WAL is small enough:
//
//   - The leader retains what any member lacks, up to half of the WAL's size limit, or three quarters during a snapshot
//     transfer.
//   - Followers retain up to a quarter of the limit, since one of them may lead next. If all replicas were caught up
//     when the shard quiesced, they retain only later entries.
//   - Above these limits only a short tail is retained, and nothing if the WAL is full or this shard pins its oldest
//     file.
//   - Entries are not retained once their WAL file is 15 minutes old, so that deleted records leave it (decision 102).
//   - Descriptors take at most 8 MiB, or four times that during a snapshot transfer.
//
// Before a healthy follower gets near these limits, the leader slows its producers to that follower's rate
// (throttle.go), and retention keeps the staged batches that it lacks.
//
// A follower behind the window gets a snapshot (snapshot.go) and then fetches the missing records. So does one that
// returns far behind (catch_up.go).
//
// A replica is in sync if it was caught up within Options.MaxLag, has responded recently and since it was last
// suspected, and has only complete partitions (replica_tracker.go). With too few in-sync replicas, admission fails with
// NOT_ENOUGH_REPLICAS, and a committed batch that waits for more copies with NOT_ENOUGH_REPLICAS_AFTER_APPEND.
//
// A read index is confirmed by a round of heartbeats (reads.go), and completes when the index is applied locally. A
// round may be lost, so the read is retried under a new number. Numbers are prefixed with the incarnation's nonce. The
// rejection of a producer's sequence also waits for such a round, because a deposed leader lacks later batches.
//
// By default a leader stops sending entries to a follower once 32 MiB are in flight to it (flow.go).
//
// A follower in another zone may get its payloads through the bucket (route.go, package relay).
// Its append then has a reference as Context, and waits in the follower's download queue (route_download.go) with all
// later ones. Raft sees the same messages in the same order, only later.
//
// # Elections and quiescence
//
// Raft's clock ticks every 50 ms, or every half round trip if that is longer, and backs off after short-lived terms
// (pace.go). When a node is suspected (election.go), the followers of its shards forget their leader and campaign one
// after the other, in an order that is rotated per shard. A leader that waits for a WAL or for segment writers
// that have completed nothing for 30 ticks transfers leadership (transfer.go). Each lost leadership is counted by its
// cause (leadership_loss.go).
//
// A leader that has been idle for two to six ticks quiesces the shard (quiesce.go): it notifies the followers, and
// all replicas stop ticking. Requests, suspicions and messages wake a replica. A replica that was not woken by its
// leader, or hears nothing from it, asks the leader to wake up too. These signals are one-byte message contexts, which
// Raft never sees:
//
//	heartbeat           1 quiesce, all replicas are caught up | 2 quiesce, a suspected replica or the receiver is behind
//	heartbeat response  3 wake up | 4 this replica's partitions are complete | 5 some are incomplete |
//	                    6 a download has failed
//	append response     5 some of this replica's partitions are incomplete | 11 nothing here waits for the commit index
//
// A replica retires when it learns that it has lost entries which it acknowledged. It never participates in its shard
// again.
//
// When the catalog fences a shard that has lost its quorum, the replicas withdraw in the same way (fence.go). The
// replica with the authoritative log applies it to the end; its partitions then behave as if they were sealed.
// The scripts in testdata/elections show retirement, and the rules of the next three sections, step by step.
//
// # Two replicas
//
// One replica of two continues without the other on a grant in the catalog (takeover.go,
// decision 67). Package store proposes the changes that [PairStatus] calls for:
//
//	claim      the other replica is absent; allowed unless that one holds the grant
//	take over  the holder makes the other a learner, without an entry, and leaves it out of the ISR
//	catch up   the other returns as a follower, by entries or a snapshot
//	release    the holder restores both voters, and gives up the grant once the other has a later entry and no holes
//
// A peer without progress is absent too (takeover_absence.go).
//
// # Dropped writes
//
// A replica whose WAL has dropped its last writes may have acknowledged them, and is marked until it has caught up
// (takeover_tail.go, decision 100). The mark is the latest end that its log may have had. A marked replica claims no
// grant. Its vote counts only for a candidate whose log reaches that end, or together with all other votes
// (takeover_votes.go), and it follows a leader that it has not voted for only once a majority has confirmed that
// leader.
//
// # Other histories
//
// Raft takes equal index and term to mean equal logs, which is false once a majority has returned to a snapshot. The
// first entry of a term therefore has a random id. A replica's lineage lists these leaderships
// (lineage.go), and replicas compare summaries of their logs (divergence.go, decision 53):
//
//   - A vote request has the candidate's summary. It is rejected if the candidate lacks an entry that the voter knows to be
//     committed, or if the two have different ids for one term.
//   - A replica drops the messages of a leader until it has made the same comparison. If it missed the vote, it sends its
//     summary (signal 7), and gets the leader's (8).
//   - A leader that fails the comparison confirms its leadership by a read index. Then the follower retires (9), keeps its
//     files, and reminds every later leader (10).
//
// The comparison relies on the stored commit index, so an idle shard writes that within a second (commit_index.go).
//
// # Membership changes
//
// Only shard 0, the catalog, changes its members (conf_change.go), by Raft configuration changes, one at a time. A new
// member starts as a learner. Its log ends before the first index of any other, so the first thing it receives is
// the leader's snapshot. A replica that was offline accepts messages from members that its log does not list yet, if
// the node names them (discovery.go). A learner is promoted when it is within a second of the leader and a majority of
// the new voters has responded recently. A change is reported as complete once a majority knows durably that it is
// committed (conf_change_confirm.go).
//
// # Checkpoints and recovery
//
// Produces continue during a checkpoint, which has three steps:
//
//	capture   the shard's task records the applied index and the changes since the last checkpoint
//	collect   the checkpointer waits until the segments have all of that, and syncs the disk once for all shards
//	install   each shard appends its state records to the WAL
//
// The WAL may then discard the entries up to that index, or up to an earlier one if followers still need them. Files of
// the previous checkpoint are deleted only when the new one is durable. Recovery opens partitions at their checkpoints,
// and Raft commits and reapplies the later entries.
//
// A checkpoint also flushes the dropped partitions whose files the [Keeper] may want.
//
// # Snapshots
//
// A Raft snapshot is only a manifest: the offset bounds, epochs, producers and queues of each partition, and all
// records of the catalog.
//
// The shard's task only captures immutable images of that state; another task encodes them (snapshot_image.go). The
// leader sends the data in chunks, at most eight of them unacknowledged (snapshot_send.go), and the follower
// reassembles them in memory (snapshot_receive.go). A stalled transfer resumes at the last acknowledged byte. A
// transfer that stays stalled, or ends behind the window, is abandoned, and Raft may request another after a back-off
// of up to 200 ticks.
//
// A snapshot discards the follower's earlier WAL entries, and a replica with holes still counts toward Raft's majority.
// Three replicas could thus, one after the other, discard the last copy of records that existed only in their WALs. To
// prevent that:
//
//  1. snapshotArrived withholds the message from Raft.
//  2. Local entries that agree with the manifest, by offset and leader epoch, are applied.
//  3. A checkpoint captures everything. Only then does Raft see the message.
//  4. installSnapshot makes the manifest the in-memory state. The state records, the compaction point and the hard
//     state go to the WAL in one append.
//
// The offsets between a partition's old end and the manifest's end are then a hole; new batches are appended after it.
//
// A replica with an incomplete partition is not in sync, and says so in its append responses. It campaigns last, and
// transfers leadership if it leads. Lookup of such a partition returns LEADER_NOT_AVAILABLE. The ISR is per shard: one
// incomplete partition removes the replica from the ISR of all partitions of the shard. To repair it, package store
// calls Lacks and delivers files with TakeFill. Holes that every replica has reported do not count.
//
// # Formats
//
// Package entry has the formats of entries, of the state records of partitions and queues, and of snapshots.
//
// The other state records of a shard in the WAL (u is an unsigned varint, z a zigzag varint, b a length-prefixed byte
// string):
//
//	"shard"            version u8 (1) | replica number u | members: count u, { replica number u, node z, directory id 16 } ... |
//	                   index u | term u | index u and term u up to which the log is compacted
//	                   version 0: of members only the numbers; compacted up to the checkpoint's index
//	                   version 2: of a replica that has retired; the reason follows, to the end
//	                   version 3: of the catalog once its members have changed: after the members comes Raft's
//	                   ConfState, which is the numbers of voters, learners, outgoing voters, next learners:
//	                   each count u, replica number u ... | auto leave u8;
//	                   the reason as in version 2, which may be empty
//	                   version 4: of a replica of a fenced shard: as version 2, with the number of the fence u before the reason
//	"leaderships"      since level 9: the lineage up to the checkpoint, which is
//	                   { id u64 | term u | first index u | 1 if it has committed batches u8 } ...
//	"dropped-tail"     since level 11: empty, or since level 12 term u64 | index u64; see wal.DroppedTailKey
//	"unrepairable"     since level 11: { topic id 16 | index z | home u | holes.Set } ...
//	"catalog/<key>"    a catalog.Record
//
// A MsgSnap has the snapshot's metadata, a chunk of its data, and a context. Without a context it has all
// data, at most 64 MiB. A chunk is acknowledged in the context of a MsgHeartbeatResp that Raft never sees. Little
// endian:
//
//	chunk            id of the transfer u64, growing within a term | offset u64 | bytes of all data u64
//	acknowledgement  'S' | id of the transfer u64 | bytes received without a gap u64
//
// Vote requests and the signals 7 to 10 have one entry, whose data is a summary:
//
//	last index u | commit index u | lineage
//
// A marked replica puts its mark into LogTerm and Index of its responses to vote requests. Its signal 7
// has a number in Index, which the leader repeats in its response once it has confirmed its leadership.
package shard
