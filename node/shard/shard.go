package shard

import (
	"iter"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// Result is the outcome of a request to a shard.
type Result struct {
	// Error is Kafka's error code; a definite error means that the request never becomes visible later.
	Error wire.ErrorCode
	// Message says in a sentence what was wrong, if there is more to say than the code does.
	Message string
	// BaseOffset is the offset of the batch's first record; for a duplicate, where it was appended first; for a
	// conditional append that was refused, the partition's next offset.
	BaseOffset int64
	// LogAppendTime is the broker's timestamp of the batch, -1 when the topic uses CreateTime.
	LogAppendTime int64
	// LogStart is the partition's first offset; the low watermark that DeleteRecords answers.
	LogStart int64
	// Value is what Machine.Apply returned for a command.
	Value any
	// Times says when it came how far, for measures.
	Times Times
}

// Pending is the future result of a request. It may never be set, if the node stops or loses leadership without learning the
// entry's outcome, so wait with a deadline.
type Pending = host.Future[Result]

// Machine is the state that a shard of commands replicates: the catalog. Its methods are called by the shard's task.
type Machine interface {
	// Apply applies one committed command. It must be a pure function of the state and its arguments; wall is the
	// leader's wall clock at the proposal, in milliseconds since 1970. The value goes to the proposer's Result. An error
	// stops the node. Each command has an index of its own, except in entries that earlier releases have proposed.
	Apply(index uint64, wall int64, command []byte) (any, error)
	// Publish shows to readers what was applied since the last call.
	Publish()
	// Frees says that a command frees space on the disk, so that it is admitted when there is little left. Internal says
	// that there is enough for internal topics.
	Frees(command []byte, internal bool) bool
	// Capture returns the records that changed since the last Capture.
	Capture() []wal.State
	// Records returns all records, for a replica that is too far behind to apply the commands.
	Records() []wal.State
	// Install makes the state of such a replica what Records of another one returned. All that it had is in a checkpoint.
	// It returns the records that differ from those of the last Capture, deleted ones too.
	Install(records []wal.State) ([]wal.State, error)
}

// Options of one shard.
type Options struct {
	// ID is the shard's id; 0 is the catalog.
	ID uint64
	// Replica is this replica's number. It comes from the catalog.
	Replica uint64
	// Members are all replicas of the shard, this one too. Only those of the catalog change; its record has them then.
	Members []Member
	// Joins says that a new replica begins without members: the leader's state brings them.
	Joins bool
	// Preferred says that this replica campaigns at once when the shard is new.
	Preferred bool
	// Partitions is the node's part of the partitions' machinery; nil for a shard of commands.
	Partitions *partition.Shared
	// Peers carries messages to other replicas; nil when there are none.
	Peers Peers
	// Level is the one whose formats are written; nil means the newest. Knows is the newest that may be read; level.Newest
	// when 0.
	Level *host.Snapshot[level.Level]
	Knows level.Level
	// Space tells whether the disk has room; nil means that it always has.
	Space *host.Snapshot[Space]
	// Allowance is how much may be appended until the next look at the free space; nil means that there is no bound.
	Allowance *Allowance
	// Changes wakes who waits for a change of status or partitions; nil makes a set of the shard's own.
	Changes *host.Watchers
	// MaxLag is replica.lag.time.max.ms: how long ago a replica that is in sync had all that the leader had; 30 s when 0.
	MaxLag time.Duration
	// EntryBytes bounds the payload of an entry with more than one batch, and its data; a mebibyte when 0.
	EntryBytes int
	// LargeBatch is the size from which a batch is written to its segment at once; 64 KiB when 0.
	LargeBatch int
	// SnapshotChunk is the size of the chunks in which a snapshot is sent; 256 KiB when 0.
	SnapshotChunk int
	// Limits are those of memory.
	Limits Limits
	// Wrote is told how many bytes are handed to the write-ahead log, about; it may be nil.
	Wrote func(bytes int)
	// Full is told that requests wait because the write-ahead log is full. Checkpoints must free a part of it, and a nudge
	// makes the shard look again. Full may be nil.
	Full func()
	// Checkpoint asks for a checkpoint soon. It may be nil: then one comes when it comes.
	Checkpoint func()
	// Fill asks for a partition to be made whole: its files lack something. It must not block, and may be nil.
	Fill func(shard *Shard, p partition.ID)
	// Archiving is told that this replica leads partitions with records that wait for dead letters: when it begins to
	// serve, and when there are more. It must not block, and may be nil.
	Archiving func(shard *Shard)
	// Fail is called when the shard cannot go on: the node must stop. It may be called more than once.
	Fail func(error)
	// Numbers are what the shards of the node count together; nil makes some of the shard's own.
	Numbers *Numbers
}

// Member is one replica of a shard.
type Member struct {
	// Replica is its raft id: issued once by the catalog, never again.
	Replica uint64
	// Node is where it lives, Directory the data directory there. A shard that was made before nodes had peers does not
	// know them: then they are -1 and zero.
	Node      int32
	Directory catalog.ID
	// Learner says that it has the log and no vote. Only the catalog has learners.
	Learner bool
}

// Settings are what a topic's configuration says about its partitions, as far as the leader's decisions need it.
type Settings struct {
	Roll      partition.RollConfig
	Retention partition.RetentionConfig
	// LocalRetention limits the local copies of what is in the object store; nil keeps them.
	LocalRetention *partition.RetentionConfig
	// ReadOnly, if not empty, tells clients why they cannot write.
	ReadOnly string
	// Compaction is how the partition is compacted, nil when it is not.
	Compaction *partition.CompactionConfig
	// MinInSync is min.insync.replicas; 0 is 1.
	MinInSync int
	// Wants is how many replicas the partition should have, when it has lost some with their shard; else 0.
	Wants int
	// LossAllowed is unclean.leader.election.enable: the partition may go on without acknowledged records when nobody has them.
	LossAllowed bool
	// Internal says that only coordinators write to the topic. It may grow when the disk is nearly full.
	Internal bool
}

// DefaultSettings are what Kafka's defaults say: segments of a gibibyte or a week, records kept for a week.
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
	// Serving says that this replica leads and has applied the first entry of its term, so that it may answer.
	Serving bool
	// InSync are the nodes whose replicas are in sync, ascending, this one too. It is nil on a follower.
	InSync []int32
	// Quiet says that the shard is idle and needs no ticks.
	Quiet bool
	// Retired says why this replica takes no part in the shard any more: it has lost entries that it acknowledged. Empty
	// while it does.
	Retired string
	// Fence is the number of the fence that this replica has promised to respect; 0 without one. Retired says so, too.
	Fence uint64
	// Stopped says that the shard's task has ended.
	Stopped bool
	// Applied, Commit and Last are indexes of the raft log: what is applied here, known to be committed, appended. They
	// and Matches are as of the last tick or change.
	Applied, Commit, Last uint64
	// LastTerm is the term of the last entry.
	LastTerm uint64
	// Matches is what the leader knows of each member, in the order of Options.Members; nil elsewhere.
	Matches []Match
	// Members are those that no power cut takes back: a change shows here a moment after Shard.Members. It is nil on a follower.
	Members []Member
}

// Match is a leader's view of one member's progress.
type Match struct {
	Replica uint64
	Node    int32
	// Match is the index up to which the member's log is durable and known to be the leader's.
	Match uint64
	// CaughtUp is when the member last had all that the leader had; for the leader itself the time of the status.
	CaughtUp host.Instant
	// LastContact is when the member was last heard of; for the leader itself the time of the status.
	LastContact host.Instant
	// Behind says that the leader's window no longer has the entries that the member needs. It must be filled.
	Behind bool
}

// directory is the partitions of a shard as readers find them.
type directory = ordered.Map[partition.ID, *Place]

// Place is a partition as readers see it: its log and its counters.
type Place struct {
	Log *partition.Log
	// Traffic is for whoever writes or reads for clients to count in.
	Traffic *Traffic
	// Passage says whether the partition lives here.
	Passage
	// base is the epoch base: leader epoch = base + term.
	base int32
	// closing says that this replica leads and has proposed the seal.
	closing bool
}

// Lives reports whether the partition accepts requests in this shard.
func (p *Place) Lives() bool { return !p.closing && p.lives() }

// Comes reports whether the partition is migrating into this shard, so that its local offsets are not authoritative.
func (p *Place) Comes() bool { return p.comes() }

// LeaderEpoch is Kafka's leader epoch of the partition in a term of its shard.
func (p *Place) LeaderEpoch(term uint64) int32 { return leaderEpoch(p.base, term) }

func leaderEpoch(base int32, term uint64) int32 { return int32(int64(base) + int64(term)) }

// Shard is one raft group and its task. The methods may be called from any task.
type Shard struct {
	id      uint64
	members []Member
	// changed are the members of the catalog, which change; nil for other shards.
	changed *host.Snapshot[[]Member]
	host    host.Host
	inbox   *host.Queue[event]
	status  *host.Snapshot[Status]
	places  *host.Snapshot[directory]
	// passing are those of places that are on their way into the shard or out of it.
	passing *host.Snapshot[directory]
	changes *host.Watchers
	ended   *host.Future[struct{}]
	// queueSets are the applied queues; queueChanges wakes who waits for a change of them.
	queueSets    *host.Snapshot[queueSets]
	queueChanges *host.Watchers
	// producerEntries is that of the partitions.
	producerEntries *host.Counter
	// unread is the size of the payloads of messages in the inbox.
	unread *host.Counter
	limits Limits
}

// Members are all replicas of the shard, this one too. Only those of the catalog change.
func (s *Shard) Members() []Member {
	if s.changed != nil {
		return *s.changed.Load()
	}
	return s.members
}

// ID is the shard's id.
func (s *Shard) ID() uint64 { return s.id }

// Status returns the current status.
func (s *Shard) Status() *Status { return s.status.Load() }

// Watch wakes w whenever the status or the set of partitions changes, until Unwatch. Call it before reading the state, so that
// no change is missed.
func (s *Shard) Watch(w host.Waiter) { s.changes.Add(w) }

// Unwatch ends Watch.
func (s *Shard) Unwatch(w host.Waiter) { s.changes.Remove(w) }

// Append appends a validated batch to a partition. The order of calls by one task is the order of the batches. Append may
// wait while too much waits to be proposed.
//
// The shard stamps base offset and leader epoch into b.Bytes, which nobody else may touch any more. It retains hold until
// it is done with the bytes; hold is nil when they are not counted.
//
// acks is Kafka's. With -1 the result comes when the batch is applied, so durable on a majority. With 1 it comes when the
// batch is durable here, with 0 as soon as the order is fixed.
func (s *Shard) Append(p partition.ID, b batch.Info, hold *host.Buffer, acks int16) *Pending {
	if hold != nil {
		hold.Retain()
	}
	return s.request(&request{kind: kindBatch, partition: p, batch: b, hold: hold, acks: acks})
}

// AppendNext is Append for a batch of an idempotent producer whose earlier batch was refused here and will come again. A
// partition that does not know the producer refuses the batch with NOT_LEADER_OR_FOLLOWER: see [TurnedAway]. Otherwise the
// sequence decides as always, since the earlier batch may have come again by another leader.
func (s *Shard) AppendNext(p partition.ID, b batch.Info, hold *host.Buffer, acks int16) *Pending {
	if hold != nil {
		hold.Retain()
	}
	return s.request(&request{kind: kindBatch, partition: p, batch: b, hold: hold, acks: acks, next: true})
}

// Propose orders a command for the Machine; the result's Value is what Apply returned.
func (s *Shard) Propose(command []byte) *Pending {
	return s.request(&request{kind: kindCommand, command: command})
}

// DeleteRecords moves the log start of a partition up to offset; -1 means its end. The result's LogStart is the new one.
func (s *Shard) DeleteRecords(p partition.ID, offset int64) *Pending {
	return s.request(&request{kind: kindLogStart, partition: p, value: offset})
}

// Adopt makes an empty partition whose first leader epoch is epoch; -1 is the term of its entry, so that the leader epoch
// is always the shard's term. A partition that is here already is left alone.
func (s *Shard) Adopt(p partition.ID, epoch int32) *Pending {
	return s.request(&request{kind: kindAdopt, partition: p, value: int64(epoch)})
}

// Drop removes a partition. One that is not here is no error.
func (s *Shard) Drop(p partition.ID) *Pending {
	return s.request(&request{kind: kindDrop, partition: p})
}

// Configure sets the settings of a partition for later requests. It may come before the partition is adopted.
func (s *Shard) Configure(p partition.ID, c Settings) {
	c.Roll = c.Roll.Jittered(p)
	s.inbox.Post(&configure{p, c})
}

func (s *Shard) request(q *request) *Pending {
	q.pending = host.NewFuture[Result](s.host.Tasks)
	if !s.inbox.Put(q) {
		q.answer(Result{Error: wire.ErrNotLeaderOrFollower, Message: "the node is stopping"})
	}
	return q.pending
}

// Lookup returns a partition that the shard serves, and its leader epoch. An incomplete partition is served only if there is no
// other replica.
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
	if len(s.members) > 1 && !found.Log.Whole() {
		return nil, 0, wire.ErrLeaderNotAvailable
	}
	return found, found.LeaderEpoch(status.Term), wire.ErrNone
}

// Generation identifies the term and the set of partitions of a shard. While it is the same, so are the results of Lookup, except
// that a log may become incomplete.
type Generation struct {
	term    uint64
	serving bool
	places  *directory
}

// Generation returns the current one.
func (s *Shard) Generation() Generation {
	status := s.status.Load()
	return Generation{status.Term, status.Serving, s.places.Load()}
}

// Held finds a partition that this node holds, as leader or follower. Its log may be read below its end. A follower's log
// may be behind.
func (s *Shard) Held(p partition.ID) (*Place, bool) { return s.places.Load().Get(p) }

// Places are all partitions that are here, in an order that is the same in every run.
func (s *Shard) Places() iter.Seq2[partition.ID, *Place] { return s.places.Load().All }

// Stop ends the task after what was put into the inbox before.
func (s *Shard) Stop() {
	s.inbox.Close()
	s.ended.Get()
}
