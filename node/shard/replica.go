package shard

import (
	"fmt"

	"go.etcd.io/raft/v3"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// event is an input of the shard's task, in which handle runs.
type event interface{ handle(r *replica) }

// inboxSize is the number of events in the inbox at which submitting a request blocks.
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
	comparison
	// lineage describes the window's log, including entries that it has discarded.
	lineage lineage

	partitions    *partitions
	tracker       replicaTracker
	admitter      admitter
	pipeline      appendPipeline
	round         roundState
	throttle      throttle
	pair          pair
	tail          droppedTail
	ballots       ballots
	creation      creation
	routing       routing
	downloads     downloadQueue
	stash         stash
	reads         reads
	minISRWaiters minISRWaiters
	// progressChanged is set if a follower's match index may have advanced in this turn.
	progressChanged bool
	unsendable      unsendableEntry
	fastElection    fastElection
	pace            tickScaler
	committed       committedEntries
	loader          loader
	// lastAcknowledgement is the last message that Raft has sent, if that acknowledged entries.
	lastAcknowledgement acknowledgement
	interest            commitInterest
	// applied is the index of the last applied entry, appliedTerm its term.
	applied, appliedTerm uint64
	// committedAt is when a leader began to apply the latest committed entries.
	committedAt host.Instant

	checkpoints
	// pendingSnapshot is a snapshot that waits for a checkpoint; nil when there is none.
	pendingSnapshot *pendingSnapshot
	// receiver reassembles an incoming snapshot, and is nil without one. sends tracks the outgoing snapshots.
	receiver *snapshotReceiver
	sends    snapshotSends
	// awaitingNudge is set from the call of Options.Full until the next Shard.Nudge.
	awaitingNudge bool
	walCredit     walCredit

	state         participation
	dead, stopped bool
	// checksInvariants caches host.ChecksInvariants.
	checksInvariants bool
}

// role is a replica's Raft term and leadership state.
type role struct {
	term uint64
	// leader is the number of the leader, 0 when none is known; leading is set if it is this replica.
	leader  uint64
	leading bool
	// serving is set when the first entry of the term is applied.
	serving bool
	// deposed is when this replica last lost leadership.
	deposed host.Instant
	// transferring is set during a leadership transfer, while requests stay in the backlog.
	transferring bool
}

// clock is Raft's clock, which stops while the shard is quiesced.
type clock struct {
	// ticks counts all Raft ticks. idleTicks counts the consecutive ones in which the leader was idle.
	ticks, idleTicks int
	quiesced         bool
	// replicatedIndex is the index up to which a follower need not retain entries for others: all replicas had them
	// when the shard last quiesced, or a snapshot replaced them.
	replicatedIndex uint64
}

// checkpoints tracks the progress of checkpoints. Invariant: compacted <= captured <= applied.
type checkpoints struct {
	// captured is the applied index of the last capture; capturing is the number of checkpoints that were captured and
	// are not durable.
	captured  uint64
	capturing int
	// captures are those of them that wait until their entries are durable locally.
	captures []*captureEvent
	// compacted is the index up to which the WAL has been allowed to discard entries.
	compacted uint64
	// record is the "shard" state record that was last submitted to the WAL.
	record shardState
	// savedLineage is the value of the last state record of the lineage.
	savedLineage []byte
	// savedCommit is the commit index that was last submitted to the WAL.
	savedCommit uint64
}

// request is an operation to be proposed as one record of an entry, or a read index request. pending is nil if no
// caller waits for the result.
type request struct {
	pending   *Pending
	kind      uint8
	partition partition.ID
	batch     batch.Info
	hold      *host.Buffer
	acks      int16
	next      bool // see ClientBatch.FollowsRejected
	// inquire is ClientBatch.Inquire, and inquiry its result.
	inquiry inquiryState
	inquire func(batchorder.Inquiry)
	// client is the connection of a client's batch, and origin the same until the batch leaves the backlog; see
	// ClientBatch. urgent is for enqueue.
	client, origin     *Origin
	unanswered, urgent bool
	// conditional is set if the batch must get the offset in value; see AppendAt.
	conditional bool
	// transaction is set for a transactional batch. marker is set for a request to end a transaction; admission encodes
	// its batch.
	transaction *Transaction
	marker      *Marker
	value       int64
	isEpochBase bool // see record.isEpochBase
	number      uint64
	last        bool
	command     []byte
	step        *Import
	// term, if not 0, is the only term in which the request may be admitted.
	term uint64
	// refusal is a rejection that is deferred until the leadership is confirmed; see reads.refuse.
	refusal *Result
	// refusedBy is the log that must reach refusal.BaseOffset before a conditional append is refused.
	refusedBy *partition.Log
}

// handle adds the request to the backlog, or a read index request to the queued reads, and wakes the shard: its clock
// must tick until all replicas have the entry, and followers that receive one expect heartbeats from then on.
func (q *request) handle(r *replica) {
	if r.dead {
		q.drop()
		return
	}
	r.wake(nil)
	if q.kind == kindReadIndex {
		r.reads.queued = append(r.reads.queued, q)
		return
	}
	r.admitter.enqueue(q)
}

// answer releases the request's buffer and delivers its result.
func (q *request) answer(result Result) {
	q.drop()
	if q.pending != nil {
		q.pending.Set(result)
	}
}

// drop releases the request's buffer without completing the request.
func (q *request) drop() {
	q.dequeued()
	if q.hold != nil {
		q.hold.Release()
		q.hold = nil
	}
}

// entryWaiter is a request that waits for its entry to become durable or be applied.
type entryWaiter struct {
	pending *Pending
	// record is the position of the request's record in the entry. It is -1 for a duplicate, whose original is in this
	// entry or an earlier one.
	record int
	acks   int16
	batch  bool
	// copies is the number of durable copies that min.insync.replicas requires, or 0 if a majority suffices.
	copies int
	result Result
}

// configureEvent changes the settings of a partition.
type configureEvent struct {
	partition partition.ID
	settings  Settings
	arrival   bool // see Shard.ConfigureArrival
}

func (c *configureEvent) handle(r *replica) {
	if c.arrival && r.partitions.settings[c.partition].Moved >= c.settings.Moved {
		return
	}
	r.partitions.configure(c.partition, c.settings)
}

// nudgeEvent is the event of Shard.Nudge.
type nudgeEvent struct{}

// Nudge makes the shard retry the requests that wait for space in the WAL.
func (s *Shard) Nudge() { s.inbox.Post(nudgeEvent{}) }

func (nudgeEvent) handle(r *replica) { r.awaitingNudge = false }

// run is the event loop of the shard's task.
func (r *replica) run() {
	var events []event
	more := true
	for {
		if events, more = r.inbox.TakeUntil(events[:0], r.hedgeAt()); !more {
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
	r.shutdown()
}

// turn runs after each batch of events. It starts reads, proposes requests and processes Raft's output until none of
// them makes progress.
func (r *replica) turn() {
	for r.participates() {
		asked := r.readable() && r.reads.startRound(r.node)
		proposed := r.propose()
		r.confirmChange()
		if !r.ready() && !proposed && !asked && !r.hedge() {
			break
		}
	}
	r.stash.clear()
	clear(r.routing.offers)
	r.routing.offers = r.routing.offers[:0]
	r.sends.latest = nil
	if r.state != participating {
		r.refuseAll("the replica has lost its log")
	}
	if r.progressChanged && !r.dead {
		r.progressChanged = false
		if len(r.minISRWaiters) > 0 || (r.leading && r.tracker.inSync() < len(r.tracker.members)) {
			r.updateISR()
		}
	}
	r.clearDroppedTail()
	r.saveUnrepairable()
	r.assertInvariants()
}

// refuseAll fails the backlog, the unfinished reads and the batches that wait for min.insync.replicas.
func (r *replica) refuseAll(reason string) {
	r.admitter.refuseAll(Result{Error: wire.ErrNotLeaderOrFollower, Message: reason})
	r.reads.failAll(reason)
	r.minISRWaiters.abandon()
}

// shutdown releases the replica's resources after the inbox is closed.
func (r *replica) shutdown() {
	r.refuseAll("the node is stopping")
	r.stash.clear()
	r.dropDownloads()
	r.creation.release()
	r.loader.wait()
	r.releaseUnwritten(len(r.pipeline.storing))
	for _, c := range r.captures {
		c.done.Set(nil)
	}
	r.window.truncate(r.window.first, func(s *slot) { s.payload.Release() })
	r.partitions.releaseState()
	for p := range r.partitions.all {
		p.log.Close()
	}
	r.serving, r.leading, r.stopped = false, false, true
	r.publishStatus()
	r.sends.wait()
	r.ended.Set(struct{}{})
}

// fail stops the shard after a fatal error, and with it the node. Pending requests get no response, because their
// outcome is unknown.
func (r *replica) fail(err error) {
	if r.dead {
		return
	}
	r.dead = true
	r.stash.clear()
	r.admitter.drop()
	r.o.Fail(fmt.Errorf("shard %d: %w", r.id, err))
}

// publishStatus publishes the status and then wakes its watchers.
func (r *replica) publishStatus() {
	r.publishProgress()
	r.changes.Wake()
}

// publishProgress publishes the status without waking watchers. It is for frequent changes, such as of indexes.
func (r *replica) publishProgress() {
	s := &Status{
		Term: r.term, Leader: r.leader, LeaderNode: r.tracker.node(r.leader), Serving: r.serving, Quiet: r.quiesced,
		Stopped: r.stopped, Deposed: r.deposed, AwaitsBucket: r.ticks < r.routing.awaitsBucketUntil,
		Applied: r.applied, Commit: max(r.window.hard.Commit, r.applied), Last: r.window.last(), Pair: r.pair.PairStatus,
	}
	s.LastTerm, _ = r.window.Term(s.Last)
	s.Uncompared, s.Doubted = r.uncompared, r.doubtedVoters()
	r.fillRetirement(s)
	if r.leading {
		r.tracker.fillStatus(s, r.window.first, r.pipeline.durable, r.host.Clock.Now())
		s.DivergedPeers = r.divergedPeers()
	}
	r.status.Store(s)
}
