package shard

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
	"millrace/wal"
)

// TickEvery is the tick interval of a shard that is not quiesced.
const TickEvery = 50 * time.Millisecond

// Overlap is how long an isolated leader may keep serving while a successor exists: it takes up to two election
// timeouts to notice the loss of its quorum. Between distant nodes, multiply it by Stretch.
const Overlap = 2 * electionTicks * TickEvery

// Raft's election timeout and heartbeat interval, in ticks.
const (
	electionTicks  = 8
	heartbeatTicks = 1
)

// Start starts a shard from its recovered WAL state, or empty if there is none. A sole voter campaigns at once. m is
// nil for a shard of partitions; otherwise the caller must have restored it from recovered.State.
func Start(h host.Host, w *wal.Log, o Options, recovered wal.RecoveredShard, m Machine) (*Shard, error) {
	o = o.withDefaults(h)
	r := &replica{
		Shard: &Shard{
			id:      o.ID,
			members: o.Members,
			limits:  o.Limits,
			host:    h,
			inbox:   host.NewQueue[event](h.Tasks, inboxSize, host.NewGatheringWaiter(h.Tasks)),
			status:  host.NewSnapshot(h.Tasks, &Status{LeaderNode: -1, Quiet: len(o.Members) == 1}),
			changes: o.Changes,
			ended:   host.NewFuture[struct{}](h.Tasks),
			unread:  host.NewCounter(h.Tasks),

			commitUnsaved: host.NewCounter(h.Tasks), followerFetches: host.NewCounter(h.Tasks),
		},
		o: o, wal: w, machine: m, tracker: newReplicaTracker(&o),
		checksInvariants: host.ChecksInvariants(h),
	}
	r.record = shardState{replica: o.Replica, members: o.Members}
	r.connectParts()
	if o.ID == 0 {
		r.currentMembers = host.NewSnapshot(h.Tasks, &o.Members)
	}
	r.quiesced = r.alone()
	r.reads.nonce = h.Random.Uint64("shard-reads")
	created, err := r.recover(recovered)
	if err != nil {
		return nil, fmt.Errorf("recover shard %d: %w", o.ID, err)
	}
	r.startedFenced = r.record.fence != 0
	r.pipeline.window = r.window
	if r.pair.DroppedTail {
		r.publishProgress()
	}
	node, err := raft.NewRawNode(&raft.Config{
		ID: o.Replica, ElectionTick: electionTicks, HeartbeatTick: heartbeatTicks,
		Storage: r.window, Applied: r.applied, AsyncStorageWrites: true,
		MaxSizePerMsg: 0, MaxCommittedSizePerReady: math.MaxUint64, MaxInflightMsgs: inflightMessages,
		CheckQuorum: true, PreVote: true, DisableProposalForwarding: true, StepDownOnRemoval: true,
		Logger: logger{h.Log},
	})
	if err != nil {
		return nil, fmt.Errorf("start shard %d: %w", o.ID, err)
	}
	r.node = node
	r.window.snapshot = r.snapshot
	r.partitions.FindHoles()
	h.Tasks.Go(fmt.Sprintf("shard-%d", o.ID), func() {
		host.ForbidDisk(h.Tasks)
		r.firstStep(created)
		r.turn()
		r.run()
	})
	return r.Shard, nil
}

// connectParts creates the partitions of a new replica, and gives each part what it may see of the others.
func (r *replica) connectParts() {
	inflightLimit := min(r.limits.inflight(), r.wal.MaxBytes()/inflightWALDivisor)
	inflight := hosted.NewInflightBytes(int(inflightLimit), r.o.Metrics.InflightBytes)
	r.partitions, r.admitter = hosted.New(hosted.Environment{
		Host: r.host, Replica: hosting{r}, Inbox: hostedInbox{r.inbox}, Machine: r.machine,
		Inflight: inflight, Metrics: &r.o.Metrics.Metrics,
	}, &r.o.Options)
	r.Handle = r.partitions.Handle()
	r.pipeline = appendPipeline{clock: r.host.Clock, partitions: r.partitions, inflight: inflight}
	r.replicator = replicator{raftState: &r.raftState, partitions: r.partitions, admitter: r.admitter}
	r.sends = snapshotSends{raftState: &r.raftState}
	r.ballots = ballots{raftState: &r.raftState}
}

// firstStep starts an election if the replica is the only voter, or the preferred leader of a shard that was just created.
// A retired replica only applies what is committed.
func (r *replica) firstStep(created bool) {
	switch {
	case r.state != participating:
		r.publishRetired()
		r.ready() // apply the committed entries, so that a checkpoint can release them from the WAL
	case r.tracker.isSoleVoter():
		_ = r.node.Campaign() // a lone voter wins
	case created && r.o.Preferred:
		r.fastElection = fastElection{left: maxFastCampaigns, ignoreRank: true}
		r.fastCampaign()
	}
}

func (o Options) withDefaults(h host.Host) Options {
	o.SetDefaults(h)
	if o.Fail == nil {
		o.Fail = func(error) {}
	}
	if o.Metrics == nil {
		o.Metrics = NewMetrics(h.Tasks)
	}
	if o.WALShare == nil {
		o.WALShare = NewWALShare(h.Tasks)
	}
	if o.Scheduler == nil {
		o.Scheduler = NewWriteScheduler(h)
	}
	o.Knows = cmp.Or(o.Knows, level.Newest)
	o.SnapshotChunk = cmp.Or(max(o.SnapshotChunk, 0), defaultSnapshotChunk)
	return o
}

// recover restores the replica from the WAL. If the WAL has nothing for this shard, it creates the shard and returns
// true.
func (r *replica) recover(recovered wal.RecoveredShard) (bool, error) {
	i, found := slices.BinarySearchFunc(recovered.State, stateShard, func(s wal.State, key string) int {
		return strings.Compare(s.Key, key)
	})
	if !found {
		if recovered.Compact > 0 || len(recovered.Entries) > 0 {
			return false, errors.New("its record is missing from the write-ahead log")
		}
		// The shard record is a replica's first append, and appends become durable in order. Without it the replica has
		// neither voted nor acknowledged anything, so it may start as a new one.
		return true, r.create()
	}
	state, err := decodeShard(recovered.State[i].Value)
	if err != nil {
		return false, err
	}
	// After a membership change the record has a Raft configuration, which takes precedence over Options.Members.
	otherMembers := state.conf == nil && !sameMembers(state.members, r.o.Members)
	if state.replica != r.o.Replica || otherMembers {
		return false, fmt.Errorf("the write-ahead log has replica %d of %v, but the cluster metadata has replica %d of %v",
			state.replica, state.members, r.o.Replica, r.o.Members)
	}
	if state.conf != nil {
		r.setMembers(state.members, state.conf)
		r.quiesced = r.alone()
	}
	if recovered.Compact != state.compact {
		return false, fmt.Errorf("the shard record is compacted up to entry %d, but the write-ahead log begins after entry %d",
			state.compact, recovered.Compact)
	}
	r.startFrom(state)
	r.record.members = r.tracker.members // a version 0 record lacks the members' nodes and directories
	hard := recovered.HardState
	// The stored commit index may lag, because it is written only with other changes. Entries after it stay in the log,
	// and are applied once Raft finds them committed.
	hard.Commit = max(hard.Commit, state.index)
	r.window = &window{hard: hard, conf: r.tracker.confState(), first: recovered.Compact + 1, prevTerm: state.compactTerm}
	r.term = hard.Term
	r.applied, r.appliedTerm, r.captured, r.compacted = state.index, state.term, state.index, recovered.Compact
	for _, e := range recovered.Entries {
		r.window.append(slot{location: e.At, entry: &raftpb.Entry{
			Index: &e.Index, Term: &e.Term, Type: raftpb.EntryType(e.Type).Enum(), Data: e.Data,
		}})
	}
	if err := r.recoverLineage(recovered.State); err != nil {
		return false, err
	}
	// wal.Open returns only entries that it has made durable, so Raft may acknowledge all of them without another
	// write.
	r.pipeline.durable = r.window.last()
	r.recoverDroppedTail(recovered.State)
	return false, r.partitions.Open(recovered, r.window.last())
}

// create initializes a new shard and submits its first state record. Only the messages of peers wait for that write.
func (r *replica) create() error {
	r.startFrom(firstState(&r.o))
	index, term := r.record.index, r.record.term
	r.tracker.conf = r.record.conf
	first := FirstAppend(&r.o)
	r.window = &window{hard: *first.HardState, conf: r.tracker.confState(), first: index + 1, prevTerm: term}
	r.term = firstTerm
	r.applied, r.appliedTerm, r.captured, r.compacted = index, term, index, index
	r.pipeline.durable = index
	r.creation.pending = true
	first.Done = func(err error) {
		if err != nil {
			r.o.Fail(fmt.Errorf("create shard %d: %w", r.id, err))
			return
		}
		r.inbox.Post(createdEvent{})
	}
	if !r.wal.Submit(first) {
		return wal.ErrClosed
	}
	return nil
}

// creation holds the messages that arrive before a new replica's first write is durable. If that write also had a vote
// or entries and were dropped, the WAL would have no shard to mark (takeover_tail.go).
type creation struct {
	pending bool
	held    []*messageEvent
}

func (c *creation) holds(e *messageEvent) bool {
	if c.pending {
		c.held = append(c.held, e)
	}
	return c.pending
}

func (c *creation) release() {
	for _, e := range c.held {
		release(e.payloads)
	}
}

// createdEvent reports that the first write is durable.
type createdEvent struct{}

func (createdEvent) handle(r *replica) {
	held := r.creation.held
	r.creation = creation{}
	for _, e := range held {
		e.handle(r)
	}
}

// firstState returns the state record of a new replica.
func firstState(o *Options) shardState {
	s := shardState{replica: o.Replica, members: o.Members}
	if o.Fence != 0 {
		s.retired, s.fence = fencedReason, o.Fence
	}
	if o.Joins { // start before firstIndex, so that the leader must send a snapshot
		s.conf = &raftpb.ConfState{}
		return s
	}
	s.index, s.term, s.compact, s.compactTerm = firstIndex, firstTerm, firstIndex, firstTerm
	return s
}

// FirstAppend returns the WAL append that creates an empty replica. It uses only ID, Replica, Members and Joins of o.
func FirstAppend(o *Options) wal.Append {
	s := firstState(o)
	return wal.Append{
		Shard: o.ID, HardState: &wal.HardState{Term: firstTerm, Commit: s.index},
		State: []wal.State{{Key: stateShard, Value: encodeShard(s)}}, Compact: s.index,
	}
}
