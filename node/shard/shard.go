package shard

import (
	"iter"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/node/relay"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// Result is the outcome of a request to a shard.
type Result struct {
	// Error is Kafka's error code. NOT_ENOUGH_REPLICAS_AFTER_APPEND means that the batch is committed, but with too few
	// copies. Any other error is definite: this request does not take effect later.
	Error wire.ErrorCode
	// Message optionally explains the error.
	Message string
	// BaseOffset is the offset of the batch's first record; for a duplicate, where it was appended first; for a
	// conditional append that was refused, the partition's next offset.
	BaseOffset int64
	// LogAppendTime is the broker's timestamp of the batch, -1 when the topic uses CreateTime. For a duplicate it is
	// the timestamp that the producer table has for the original.
	LogAppendTime int64
	// LogStart is the partition's log start offset, which DeleteRecords returns as the low watermark.
	LogStart int64
	// Value is what Machine.Apply returned for a command.
	Value any
	// Times has the timestamps of the write path's stages, for latency metrics.
	Times Times
	// AwaitedBucket is set if the commit has waited for the route through the bucket.
	AwaitedBucket bool
}

// Pending is the future result of a request. It may never be set, if the node stops or loses leadership without
// learning the entry's outcome, so wait with a deadline.
type Pending = host.Future[Result]

// Machine is the state that a shard of commands replicates: the catalog. Its methods are called by the shard's task.
type Machine interface {
	// Apply applies one committed command. It must be a pure function of the state and its arguments; wall is the
	// leader's wall clock at the proposal, in milliseconds since 1970. The value goes to the proposer's Result. An
	// error stops the node. Each command has an index of its own, except in entries that earlier releases have
	// proposed.
	Apply(index uint64, wall int64, command []byte) (any, error)
	// Publish makes the commands applied since the last call visible to readers.
	Publish()
	// Frees reports whether a command is allowed on a nearly full disk, for example because it frees space. internal is
	// set if there is still space for internal topics.
	Frees(command []byte, internal bool) bool
	// Capture returns the records that changed since the last Capture.
	Capture() []wal.State
	// Records returns all records, for a replica that is too far behind to apply the commands.
	Records() []wal.State
	// Install replaces the state by the result of another replica's Records. The old state is fully checkpointed at
	// that point. It returns the records that differ from the last Capture, including deletions.
	Install(records []wal.State) ([]wal.State, error)
}

// Options of one shard.
type Options struct {
	// ID is the shard's id; 0 is the catalog.
	ID uint64
	// Replica is this replica's number. It comes from the catalog.
	Replica uint64
	// Members lists all replicas, including this one. After a membership change of the catalog, the shard's state
	// record overrides it.
	Members []Member
	// Joins is set for a new replica of an existing group. It starts with an empty Raft configuration, and gets the
	// real one from the leader's snapshot.
	Joins bool
	// Fence, if not 0, is a fence that a new replica obeys from its first record on, so that no crash lets it vote.
	Fence uint64
	// Preferred is set if this replica campaigns at once when the shard is new.
	Preferred bool
	// Partitions has the resources that all partition logs of the node share. It is nil for the catalog's shard.
	Partitions *partition.Shared
	// Pair is nil unless the shard has partitions and two replicas.
	Pair *PairOptions
	// DeclaredLost, if not nil, reports whether a member's data directory was declared lost. It must not block.
	DeclaredLost func(Member) bool
	// Keeper, if not nil, may keep the files of dropped partitions.
	Keeper Keeper
	// Peers carries messages to other replicas; nil when there are none.
	Peers Peers
	// Relay, if not nil, carries payloads through the bucket. Route must then return how the follower on a node is fed,
	// without blocking.
	Relay *relay.Relay
	Route func(shard uint64, follower int32) catalog.Route
	// Level is the feature level whose formats are written; nil means the newest. Knows is the highest level that may
	// be read; 0 means level.Newest.
	Level *host.Snapshot[level.Level]
	Knows level.Level
	// Space has the kinds of writes that the free disk space allows; nil allows all.
	Space *host.Snapshot[Space]
	// Allowance limits the bytes appended until the next check of free space; nil means no limit.
	Allowance *Allowance
	// Rolls is how many more segments a leader may start for the batches of clients; nil means no limit. One request can
	// roll every partition, so the periodic check of the free inodes would come too late.
	Rolls *host.Counter
	// State limits the state of the partitions; nil means no limit.
	State *StateBudget
	// Rejections remembers the broker's retriable errors for idempotent batches. If nil, the shard creates its own.
	Rejections *batchorder.Table
	// ClockLead returns how far a current reading of the wall clock is known to be ahead. It may be nil.
	ClockLead func(wall time.Time) time.Duration
	// Changes is woken when the status or the set of partitions changes. If nil, the shard creates its own.
	Changes *host.Watchers
	// MaxLag is replica.lag.time.max.ms: a replica that has not been caught up for this long leaves the ISR. 0 means 30
	// s.
	MaxLag time.Duration
	// EntryBytes limits the payload and the descriptors of an entry, each, unless it has a single record. 0 means 1
	// MiB.
	EntryBytes int
	// LargeBatch is the size from which a batch is staged in its segment instead of written to the WAL. 0 means 64 KiB.
	LargeBatch int
	// NoStaging sends all batches through the WAL, whatever their size.
	NoStaging bool
	// Scheduler orders the writes of the node's shards on a saturated disk. If nil, the shard creates its own.
	Scheduler *WriteScheduler
	// WALShare is common to the node's shards. If nil, the shard creates its own.
	WALShare *WALShare
	// SnapshotChunk is the size of the chunks in which a snapshot is sent; 256 KiB when 0.
	SnapshotChunk int
	// Limits are the replica's memory limits.
	Limits Limits
	// Wrote, if not nil, is called with the approximate size of the entries in each WAL append.
	Wrote func(bytes int)
	// Full, if not nil, is called when requests wait because the WAL is full. The node must free space by checkpoints
	// and then call Shard.Nudge.
	Full func()
	// Checkpoint, if not nil, requests a checkpoint ahead of the regular schedule.
	Checkpoint func()
	// Fill, if not nil, requests the repair of an incomplete partition. It must not block.
	Fill func(shard *Shard, p partition.ID)
	// Archiving, if not nil, is called on a leader whose queues have records to write to a dead letter topic: when it
	// starts serving, and when their number grows. It must not block.
	Archiving func(shard *Shard)
	// QueueTrimmed, if not nil, is called on a leader whose log start has passed records that a share group has not
	// finished. It must not block.
	QueueTrimmed func(id partition.ID, group string, records int64)
	// RetentionHold, if not nil, returns the size of a partition up to which retention keeps the unfinished records of
	// a share group; 0 if it does not. It must not block.
	RetentionHold func(id partition.ID, group string) int64
	// TableHold, if not nil, returns the first offset that a partition's table may lack, and whether the local disk is too
	// full to keep records for it. It must not block.
	TableHold func(partition.ID) (needed int64, spaceLow bool)
	// PeersSlow, if not nil, reports whether the disks of the other nodes are slow too. A leader with a stalled WAL
	// then keeps its leadership.
	PeersSlow func() bool
	// Resumed, if not nil, is woken instead of the watchers when a quiesced shard needs ticks again.
	Resumed *host.Watchers
	// Fail is called when the shard cannot go on: the node must stop. It may be called more than once.
	Fail func(error)
	// Metrics are the metrics that the node's shards share. If nil, the shard creates its own.
	Metrics *Metrics
}

// Member is one replica of a shard.
type Member struct {
	// Replica is the member's Raft ID. The catalog never reuses one.
	Replica uint64
	// Node and Directory identify the node and data directory that host the replica. They are -1 and zero if read from
	// a version 0 state record.
	Node      int32
	Directory catalog.ID
	// Learner is set for a member that replicates the log but does not vote. Only the catalog has learners.
	Learner bool
}

// Settings is the part of a topic's configuration that a shard needs.
type Settings struct {
	Roll      partition.RollConfig
	Retention partition.RetentionConfig
	// LocalRetention is the retention of local segments whose records are also in the object store; nil keeps them.
	LocalRetention *partition.RetentionConfig
	// TableHoldBytes is how much a partition keeps beyond Retention, or uncompacted, for the topic's table. With 0 it
	// keeps no tombstones for it either.
	TableHoldBytes int64
	// TableWaitMs is for how long after the topic's deletion its purge waits for its table.
	TableWaitMs int64
	// ReadOnly, if not empty, makes appends and log start changes fail. During an active import it is the error
	// message.
	ReadOnly string
	// Compaction is how the partition is compacted, nil when it is not.
	Compaction *partition.CompactionConfig
	// MinInSync is min.insync.replicas; 0 means 1.
	MinInSync int
	// Throttled is set if the topic lists throttled replicas.
	Throttled bool
	// Wants is the intended replication factor of a partition that lost replicas with its previous shard; otherwise 0.
	Wants int
	// Moved is the number of the reassignment that brought the partition into this shard, or 0.
	Moved uint64
	// LossAllowed is unclean.leader.election.enable: the partition may continue without acknowledged records that no
	// available replica has.
	LossAllowed bool
	// Internal is set if only coordinators write to the topic. It may grow when the disk is nearly full.
	Internal bool
}

// DefaultSettings returns Kafka's defaults: segments roll at 1 GiB or after a week, and records are retained for a
// week.
func DefaultSettings() Settings {
	const week = int64(7 * 24 * time.Hour / time.Millisecond)
	return Settings{
		Roll:      partition.RollConfig{SegmentBytes: 1 << 30, SegmentMs: week, IndexBytes: 10 << 20},
		Retention: partition.RetentionConfig{RetentionMs: week, RetentionBytes: -1},
	}
}

// Status is an immutable snapshot of a shard's state.
type Status struct {
	// Deposed is when this replica last stopped leading, 0 if it never did.
	Deposed host.Instant
	Term    uint64
	// Leader is the replica number of the leader, 0 when none is known.
	Leader uint64
	// LeaderNode is the leader's node, -1 when none is known.
	LeaderNode int32
	// Serving is set if this replica leads and has applied the first entry of its term, so that it may serve requests.
	Serving bool
	// InSync lists the nodes of the ISR in ascending order, including this one. It is nil on a follower.
	InSync []int32
	// Quiet is set if the shard is idle and needs no ticks.
	Quiet bool
	// AwaitsBucket is set on a leader whose commits have recently waited for uploads and downloads.
	AwaitsBucket bool
	// Cause is why this replica has permanently stopped participating, and Reason describes that for an operator.
	Cause  Cause
	Reason string
	// Uncompared is set if the replica has known no leader since its restart, so that it may be from another history.
	Uncompared bool
	// DivergedPeers lists, on a leader, the members from another history.
	DivergedPeers []DivergedPeer
	// Fence is the number passed to Shard.PromiseFence if Cause is Fenced, and otherwise 0.
	Fence uint64
	// Pair is zero without Options.Pair, except for DroppedTail.
	Pair PairStatus
	// Doubted lists, while there is no leader, the nodes whose votes are known to be marked by a dropped tail.
	Doubted []int32
	// Stopped is set if the shard's task has ended.
	Stopped bool
	// Applied, Commit and Last are the local applied, commit and last indexes of the Raft log. Like Matches, they are
	// as of the last tick or status change.
	Applied, Commit, Last uint64
	// LastTerm is the term of the last entry.
	LastTerm uint64
	// Matches has each member's progress, in the order of Shard.Members. It is nil on a follower.
	Matches []Match
	// Members is the newest membership that a power failure cannot revert, so a change appears later than in
	// Shard.Members. It is nil on a follower.
	Members []Member
}

// Match is a leader's view of one member's progress.
type Match struct {
	Replica uint64
	Node    int32
	// Match is the index up to which the member's log is durable and known to be the leader's.
	Match uint64
	// CaughtUp is when the member last had the leader's entire log, or 0 if not yet in this term. For the leader it is
	// the time of the status.
	CaughtUp host.Instant
	// LastContact is when the member's last valid message arrived. For the leader it is the time of the status.
	LastContact host.Instant
	// Behind is set if the leader's window no longer has the entries that the member needs, so that it needs a
	// snapshot.
	Behind bool
}

// directory is the immutable map of a shard's partitions that is published to readers.
type directory = ordered.Map[partition.ID, *Place]

// Place is a partition as readers see it: its log and its counters.
type Place struct {
	Log *partition.Log
	// Traffic is updated by the handlers that produce and fetch for clients.
	Traffic *Traffic
	// Passage is the partition's migration state.
	Passage
	// Home is the number of the move that brought the partition into this shard, or 0 if it was created in it.
	Home uint64
	// Unrepairable is set if the log has holes, and every other replica has reported all of them too.
	Unrepairable bool
	// SealedAt is when this replica applied the seal. It is zero if the seal came with a checkpoint or a snapshot.
	SealedAt host.Instant
	// base is the epoch base: leader epoch = base + term.
	base int32
	// sealing is set if this replica leads and has proposed the seal.
	sealing bool
}

// Lives reports whether the partition accepts requests in this shard.
func (p *Place) Lives() bool { return !p.sealing && p.acceptsRequests() }

// Comes reports whether the partition is migrating into this shard, so that its local offsets are not authoritative.
func (p *Place) Comes() bool { return p.incoming() }

// LeaderEpoch is Kafka's leader epoch of the partition in a term of its shard.
func (p *Place) LeaderEpoch(term uint64) int32 { return leaderEpoch(p.base, term) }

func leaderEpoch(base int32, term uint64) int32 { return int32(int64(base) + int64(term)) }

// Shard is one Raft group and its task. The methods may be called from any task.
type Shard struct {
	id      uint64
	members []Member
	// startedFenced is set if the replica obeyed a fence when it started.
	startedFenced bool
	// currentMembers is the current membership of the catalog's shard. It is nil for other shards, whose members are
	// fixed.
	currentMembers *host.Snapshot[[]Member]
	host           host.Host
	inbox          *host.Queue[event]
	status         *host.Snapshot[Status]
	places         *host.Snapshot[directory]
	// migrating is the subset of places that is migrating into or out of the shard.
	migrating *host.Snapshot[directory]
	changes   *host.Watchers
	ended     *host.Future[struct{}]
	// queueSets has the published queues. queueChanges is woken when they change.
	queueSets    *host.Snapshot[queueSets]
	queueChanges *host.Watchers
	// producerEntries counts the producer-partition pairs. It is the same counter as partitions.producerEntries.
	producerEntries *host.Counter
	// unread is the size of the payloads of messages in the inbox.
	unread *host.Counter
	// commitUnsaved is 1 if the commit index has advanced without an append since the last SaveCommit.
	commitUnsaved *host.Counter
	// followerFetches counts the calls of NoteFollowerFetch.
	followerFetches *host.Counter
	limits          Limits
}

// Members returns all replicas of the shard, including this one. Only the catalog's membership changes.
func (s *Shard) Members() []Member {
	if s.currentMembers != nil {
		return *s.currentMembers.Load()
	}
	return s.members
}

// ID is the shard's id.
func (s *Shard) ID() uint64 { return s.id }

// Status returns the current status.
func (s *Shard) Status() *Status { return s.status.Load() }

// Watch wakes w whenever the status or the set of partitions changes, until Unwatch. Progress of indexes and becoming
// quiesced do not wake it. Call it before reading the state, so that no change is missed.
func (s *Shard) Watch(w host.Waiter) { s.changes.Add(w) }

// Unwatch ends Watch.
func (s *Shard) Unwatch(w host.Waiter) { s.changes.Remove(w) }

// Append appends a validated batch to a partition. Batches from one task to one partition are appended in call order.
// Append blocks while the inbox is full.
//
// The shard stamps the base offset and leader epoch into b.Bytes, which the caller must not access afterwards. It
// retains hold until it is done with the bytes; hold is nil if they are not reference-counted.
//
// With acks -1 the result is set when the batch is applied, and thus durable on a majority; with 1 when it is durable
// locally; with 0 when it has its offset. Acks -1 also waits for any further copies that min.insync.replicas requires,
// even for a duplicate. A shard with one replica treats 1 as -1.
func (s *Shard) Append(p partition.ID, b batch.Info, hold *host.Buffer, acks int16) *Pending {
	if hold != nil {
		hold.Retain()
	}
	return s.request(&request{kind: kindBatch, partition: p, batch: b, hold: hold, acks: acks})
}

// Propose replicates a command for the Machine. The result's Value is what Machine.Apply returned.
func (s *Shard) Propose(command []byte) *Pending {
	return s.request(&request{kind: kindCommand, command: command})
}

// DeleteRecords moves the log start of a partition up to offset; -1 means its end. The result's LogStart is the
// resulting log start, which never decreases. An offset after the end fails with OFFSET_OUT_OF_RANGE.
func (s *Shard) DeleteRecords(p partition.ID, offset int64) *Pending {
	return s.request(&request{kind: kindLogStart, partition: p, value: offset})
}

// Adopt creates an empty partition with the given first leader epoch. With -1, the leader epoch always equals the
// shard's term. An existing partition is left unchanged.
func (s *Shard) Adopt(p partition.ID, epoch int32) *Pending {
	return s.request(&request{kind: kindAdopt, partition: p, value: int64(epoch)})
}

// Drop removes a partition. If the shard does not have it, the result is UNKNOWN_TOPIC_OR_PARTITION.
func (s *Shard) Drop(p partition.ID) *Pending {
	return s.request(&request{kind: kindDrop, partition: p})
}

// Configure sets the settings of a partition for later requests. It may come before the partition is adopted.
func (s *Shard) Configure(p partition.ID, c Settings) {
	c.Roll = c.Roll.Jittered(p)
	s.inbox.Post(&configureEvent{partition: p, settings: c})
}

// ConfigureArrival is Configure for a partition that is about to open after the reassignment c.Moved. It has no effect
// if the partition already has settings for that reassignment or a later one, because those may be newer than c.
func (s *Shard) ConfigureArrival(p partition.ID, c Settings) {
	c.Roll = c.Roll.Jittered(p)
	s.inbox.Post(&configureEvent{partition: p, settings: c, arrival: true})
}

func (s *Shard) request(q *request) *Pending {
	q.pending = host.NewFuture[Result](s.host.Tasks)
	if !s.inbox.Put(q) {
		q.answer(Result{Error: wire.ErrNotLeaderOrFollower, Message: "the node is stopping"})
	}
	return q.pending
}

// Lookup returns a partition that the shard serves, and its leader epoch. An incomplete partition is served only if
// there is no other replica.
func (s *Shard) Lookup(p partition.ID) (*Place, int32, wire.ErrorCode) {
	status := s.status.Load()
	if !status.Serving {
		return nil, 0, wire.ErrNotLeaderOrFollower
	}
	found, ok := s.places.Load().Get(p)
	if !ok {
		return nil, 0, wire.ErrUnknownTopicOrPartition
	}
	if !found.Lives() {
		return nil, 0, wire.ErrNotLeaderOrFollower
	}
	if len(s.members) > 1 && !found.Complete() {
		return nil, 0, wire.ErrLeaderNotAvailable
	}
	return found, found.LeaderEpoch(status.Term), wire.ErrNone
}

// Generation identifies the term and the set of partitions of a shard. While it is the same, so are the results of
// Lookup, except that a log may become incomplete or complete.
type Generation struct {
	term    uint64
	serving bool
	places  *directory
}

// Generation returns the shard's current Generation.
func (s *Shard) Generation() Generation {
	status := s.status.Load()
	return Generation{status.Term, status.Serving, s.places.Load()}
}

// Held returns a partition that this replica hosts, as leader or follower. A follower's log may lag behind the
// leader's.
func (s *Shard) Held(p partition.ID) (*Place, bool) { return s.places.Load().Get(p) }

// Places returns all hosted partitions, in a deterministic order.
func (s *Shard) Places() iter.Seq2[partition.ID, *Place] { return s.places.Load().All }

// Stop closes the inbox, and waits until the task has handled the queued events and exited.
func (s *Shard) Stop() {
	s.inbox.Close()
	s.ended.Get()
}
