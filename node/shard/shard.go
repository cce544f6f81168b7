package shard

import (
	"time"

	"millrace/internal/base/level"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/relay"
	"millrace/node/shard/internal/hosted"
	"millrace/partition"
	"millrace/wal"
)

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
	// Options has the id of the shard, and all that concerns its partitions.
	hosted.Options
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
	// Pair is nil unless the shard has partitions and two replicas.
	Pair *PairOptions
	// DeclaredLost, if not nil, reports whether a member's data directory was declared lost. It must not block.
	DeclaredLost func(Member) bool
	// Peers carries messages to other replicas; nil when there are none.
	Peers Peers
	// Relay, if not nil, carries payloads through the bucket. Route must then return how the follower on a node is fed,
	// without blocking.
	Relay *relay.Relay
	Route func(shard uint64, follower int32) catalog.Route
	// Knows is the highest feature level that may be read; 0 means level.Newest.
	Knows level.Level
	// MaxLag is replica.lag.time.max.ms: a replica that has not been caught up for this long leaves the ISR. 0 means 30
	// s.
	MaxLag time.Duration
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
	// Fill, if not nil, requests the repair of an incomplete partition. It must not block.
	Fill func(shard *Shard, p partition.ID)
	// Archiving, if not nil, is called on a leader whose queues have records to write to a dead letter topic: when it
	// starts serving, and when their number grows. It must not block.
	Archiving func(shard *Shard)
	// PeersSlow, if not nil, reports whether the disks of the other nodes are slow too. A leader with a stalled disk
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

// Shard is one Raft group and its task. The methods may be called from any task.
type Shard struct {
	// Handle has the methods that concern partitions, such as AppendFrom.
	*hosted.Handle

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
	changes        *host.Watchers
	ended          *host.Future[struct{}]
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

// Lookup returns a partition that the shard serves, and its leader epoch. An incomplete partition is served only if
// there is no other replica.
func (s *Shard) Lookup(p partition.ID) (*Place, int32, wire.ErrorCode) {
	status := s.status.Load()
	if !status.Serving {
		return nil, 0, wire.ErrNotLeaderOrFollower
	}
	found, ok := s.Held(p)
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
	places  hosted.PlacesVersion
}

// Generation returns the shard's current Generation.
func (s *Shard) Generation() Generation {
	status := s.status.Load()
	return Generation{status.Term, status.Serving, s.PlacesVersion()}
}

// Stop closes the inbox, and waits until the task has handled the queued events and exited.
func (s *Shard) Stop() {
	s.inbox.Close()
	s.ended.Get()
}

// Empty reports whether the shard has no partitions, both in memory and in its durable checkpoint. The second result is
// false if the shard has stopped.
func (s *Shard) Empty() (*host.Future[bool], bool) {
	return ask(s, func(r *replica) bool {
		return !r.dead && r.partitions.Len() == 0 && !r.partitions.Unsaved() && r.capturing == 0
	})
}

// CanRepair reports whether another replica may have the records that a local partition lacks.
func (s *Shard) CanRepair(id partition.ID) bool {
	place, held := s.PeekHeld(id)
	return len(s.members) > 1 && !(held && place.Unrepairable)
}
