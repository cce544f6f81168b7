package shard

import (
	"fmt"

	"go.etcd.io/raft/v3"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
	"millrace/wal"
)

// event is an input of the shard's task, in which handle runs.
type event interface{ handle(r *replica) }

// inboxSize is the number of events in the inbox at which submitting a request blocks.
const inboxSize = 4096

// replica is the state of a shard. It belongs to the shard's task.
type replica struct {
	raftState
	machine Machine
	// partitions is the state machine that committed entries are applied to, and admitter builds a leader's entries.
	partitions *hosted.Partitions
	admitter   *hosted.Admitter
	// replicator and sends feed a leader's followers with entries and with snapshots.
	replicator replicator
	sends      snapshotSends

	comparison
	// lineage describes the window's log, including entries that it has discarded.
	lineage lineage

	round         roundState
	pair          pair
	tail          droppedTail
	ballots       ballots
	creation      creation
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
	writers         writerWatch
	lastTransfer    attemptedTransfer
	// lastAcknowledgement is the last message that Raft has sent, if that acknowledged entries.
	lastAcknowledgement acknowledgement
	interest            commitInterest

	// committedAt is when a leader began to apply the latest committed entries.
	committedAt host.Instant
	checkpoints
	// pendingSnapshot is a snapshot that waits for a checkpoint; nil when there is none.
	pendingSnapshot *pendingSnapshot
	// receiver reassembles an incoming snapshot, and is nil without one.
	receiver *snapshotReceiver

	// awaitingNudge is set from the call of Options.Full until the next Shard.Nudge.
	awaitingNudge bool
	walCredit     walCredit
	stopped       bool
	// checksInvariants caches host.ChecksInvariants.
	checksInvariants bool
}

// raftState is the log, role and progress of a replica. Its replicator, snapshotSends and ballots get this part of it
// instead of the whole, so they call none of its methods.
type raftState struct {
	*Shard
	o        Options
	wal      *wal.Log
	node     *raft.RawNode
	window   *window
	tracker  replicaTracker
	pipeline appendPipeline
	role
	clock
	// applied is the index of the last applied entry, appliedTerm its term.
	applied, appliedTerm uint64
	state                participation
	dead                 bool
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
	// savedSettled is the last wal.HardState.Settled that was submitted to the WAL.
	savedSettled uint64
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
		if events, more = r.inbox.TakeUntil(events[:0], r.replicator.hedgeAt()); !more {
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
		if !r.ready() && !proposed && !asked && !r.replicator.hedge() {
			break
		}
	}
	r.stash.clear()
	r.replicator.endTurn()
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
	if record, changed := r.partitions.TakeUnrepairable(); changed {
		r.wal.Submit(wal.Append{Shard: r.id, State: []wal.State{record}})
	}
	r.assertInvariants()
}

// refuseAll fails the backlog, the unfinished reads and the batches that wait for min.insync.replicas.
func (r *replica) refuseAll(reason string) {
	r.admitter.RefuseAll(reason)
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
	r.partitions.AwaitPreload()
	r.releaseUnwritten(len(r.pipeline.storing))
	for _, c := range r.captures {
		c.done.Set(nil)
	}
	r.window.truncate(r.window.first, func(s *slot) { s.payload.Release() })
	r.partitions.Close()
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
	r.admitter.Drop()
	r.o.Fail(fmt.Errorf("shard %d: %w", r.id, err))
}
