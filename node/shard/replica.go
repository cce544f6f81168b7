package shard

import (
	"fmt"

	"go.etcd.io/raft/v3"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// event is an input of the shard's task, in which handle runs.
type event interface{ handle(r *replica) }

// inboxSize is how many requests may wait in the inbox before whoever brings one waits, too.
const inboxSize = 4096

// replica is the state of a shard. It belongs to the shard's task.
type replica struct {
	*Shard
	o       Options
	wal     *wal.Log
	machine Machine
	node    *raft.RawNode
	window  *window
	role
	clock

	partitions *partitions
	others     others
	admitter   admitter
	transit    transit
	stash      stash
	reads      reads
	lagging    lagging
	// answered says that a follower has acknowledged something in this turn.
	answered bool
	seeking  seeking
	pace     pace
	replay   replay
	// applied is the index of the last applied entry, appliedTerm its term.
	applied, appliedTerm uint64

	checkpoints
	// arriving is a snapshot that waits for a checkpoint; nil when there is none.
	arriving *arriving
	// receiver collects the chunks of a snapshot, nil when none is on its way here; sends are those on their way from here.
	receiver *snapshotReceiver
	sends    snapshotSends
	// nudged says that the write-ahead log is full, and that a nudge comes when it may not be any more.
	nudged bool

	// retired says why this replica takes no part any more; empty while it does.
	retired       string
	dead, stopped bool
}

// role is what raft has made of a replica.
type role struct {
	term uint64
	// leader is the number of the leader, 0 when none is known; leading says that it is this replica.
	leader  uint64
	leading bool
	// serving is set when the first entry of the term is applied.
	serving bool
	// deposed is when it last stepped down.
	deposed host.Instant
	// transferring says that the leadership is being moved: requests wait.
	transferring bool
}

// clock is Raft's clock, which stops while the shard is quiesced.
type clock struct {
	// ticks counts the ticks, idleTicks those since a leader had something to do.
	ticks, idleTicks int
	quiesced         bool
	// safe is up to where everybody was known to have everything when the shard went to rest.
	safe uint64
}

// checkpoints say how far the state of a shard is in its checkpoints.
type checkpoints struct {
	// captured is the applied index of the last capture; capturing is the number of checkpoints that were captured and are
	// not durable.
	captured  uint64
	capturing int
	// compacted is the index up to which the write-ahead log was told to forget.
	compacted uint64
	// record is the shard's record as it was last given to the write-ahead log.
	record shardState
}

// request asks for one record in an entry. pending is nil when nobody waits.
type request struct {
	pending   *Pending
	kind      uint8
	partition partition.ID
	batch     batch.Info
	hold      *host.Buffer
	acks      int16
	next      bool // see AppendNext
	// conditional says that the batch must get the offset in value; see AppendAt.
	conditional bool
	// transaction is that of the batch; marker ends one, and has no batch yet.
	transaction *Transaction
	marker      *Marker
	value       int64
	based       bool // see record.based
	number      uint64
	last        bool
	command     []byte
	step        *Import
	// refusal is the answer once it is confirmed that this replica leads; see reads.refuse.
	refusal *Result
	// refusedBy is the log that must reach refusal.BaseOffset before a conditional append is refused.
	refusedBy *partition.Log
}

// handle adds the request to the backlog and wakes the shard: its clock must tick until all replicas have the entry, and
// followers that receive one expect heartbeats from then on.
func (q *request) handle(r *replica) {
	if r.dead {
		q.drop()
		return
	}
	r.wake(nil)
	if q.kind == askReadIndex {
		r.reads.asked = append(r.reads.asked, q)
		return
	}
	r.admitter.backlog = append(r.admitter.backlog, q)
}

// answer gives the result and lets go of the bytes.
func (q *request) answer(result Result) {
	q.drop()
	if q.pending != nil {
		q.pending.Set(result)
	}
}

// drop lets go of the bytes without an answer.
func (q *request) drop() {
	if q.hold != nil {
		q.hold.Release()
		q.hold = nil
	}
}

// waiting is a request that is part of an entry.
type waiting struct {
	pending *Pending
	// record is the number of its record in the entry; -1 for a duplicate, which waits for the original in this entry or
	// one before it.
	record int
	acks   int16
	batch  bool
	// copies is how many durable copies the answer waits for besides that the entry is applied.
	copies int
	result Result
}

// configure changes the settings of a partition.
type configure struct {
	partition partition.ID
	settings  Settings
}

func (c *configure) handle(r *replica) { r.partitions.configure(c.partition, c.settings) }

// nudge makes the task look again at what waits.
type nudge struct{}

// Nudge has the shard look again whether the write-ahead log has space for what waits.
func (s *Shard) Nudge() { s.inbox.Post(nudge{}) }

func (nudge) handle(r *replica) { r.nudged = false }

// run is the task.
func (r *replica) run() {
	var events []event
	more := true
	for {
		if events, more = r.inbox.Take(events[:0]); !more {
			break
		}
		for i, e := range events {
			e.handle(r)
			events[i] = nil
		}
		if !r.dead {
			r.turn()
		}
	}
	r.end()
}

// turn does what the events of one turn made possible.
func (r *replica) turn() {
	for !r.dead && r.retired == "" {
		asked := r.readable() && r.reads.fly(r.node)
		proposed := r.propose()
		r.confirmChange()
		if !r.ready() && !proposed && !asked {
			break
		}
	}
	r.stash.clear()
	r.sends.latest = nil
	if r.retired != "" {
		r.refuseAll("the replica has lost its log")
	}
	if r.answered && !r.dead {
		r.answered = false
		if len(r.lagging) > 0 || r.leading && r.others.inSync() < len(r.others.members) {
			r.measure()
		}
	}
}

// refuseAll answers who waits for what was never proposed.
func (r *replica) refuseAll(reason string) {
	r.admitter.refuseAll(Result{Error: wire.ErrNotLeaderOrFollower, Message: reason})
	r.reads.end(reason)
	r.lagging.abandon()
}

// end lets go of everything when the node stops.
func (r *replica) end() {
	r.refuseAll("the node is stopping")
	r.stash.clear()
	r.replay.end()
	r.window.truncate(r.window.first, func(s *slot) { s.payload.Release() })
	for p := range r.partitions.all {
		p.log.Close()
	}
	r.serving, r.leading, r.stopped = false, false, true
	r.publishStatus()
	r.sends.wait()
	r.ended.Set(struct{}{})
}

// fail stops the shard and with it the node. What waits gets no answer: its fate is not known.
func (r *replica) fail(err error) {
	if r.dead {
		return
	}
	r.dead = true
	r.stash.clear()
	r.admitter.drop()
	r.o.Fail(fmt.Errorf("shard %d: %w", r.id, err))
}

// publishStatus publishes the status and wakes who waits for a change of it.
func (r *replica) publishStatus() {
	r.publishProgress()
	r.changes.Wake()
}

// publishProgress publishes what changes all the time, without waking anybody.
func (r *replica) publishProgress() {
	s := &Status{
		Term: r.term, Leader: r.leader, LeaderNode: r.others.node(r.leader), Serving: r.serving, Quiet: r.quiesced,
		Stopped: r.stopped, Deposed: r.deposed, Retired: r.retired,
		Applied: r.applied, Commit: max(r.window.hard.Commit, r.applied), Last: r.window.last(),
	}
	s.LastTerm, _ = r.window.Term(s.Last)
	s.Fence = r.record.fence // nothing is published before that is durable: see abstain
	if r.leading {
		r.others.fillStatus(s, r.window.first, r.host.Clock.Now())
	}
	r.status.Store(s)
}
