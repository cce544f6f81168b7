package shard

import (
	"encoding/binary"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/wal"
)

// ready processes all of Raft's pending output: appends, committed entries and messages. It reports whether there was
// any.
func (r *replica) ready() bool {
	progressed := false
	for !r.dead && r.node.HasReady() {
		progressed = true
		rd := r.node.Ready()
		r.updateRole(&rd)
		// New entries enter the window first, because outgoing appends take their payloads from it.
		var entries []wal.Entry
		var state []wal.State
		for _, m := range rd.Messages {
			if m.GetTo() != raft.LocalAppendThread {
				continue
			}
			if !raft.IsEmptySnap(m.GetSnapshot()) {
				var err error
				if state, err = r.installSnapshot(m.GetSnapshot()); err != nil {
					r.fail(fmt.Errorf("install a snapshot: %w", err))
					return true
				}
			}
			r.extendLineage(m.GetEntries())
			entries = r.pipeline.enter(m.GetEntries(), r.stash)
		}
		if len(rd.ReadStates) > 0 {
			r.reads.confirm(rd.ReadStates)
			r.reads.complete(r.applied)
		}
		for i, m := range rd.Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				r.store(m, entries, state)
			case raft.LocalApplyThread:
				r.committed.add(m)
				r.applyCommitted()
			default:
				if !r.replicator.commitFollows(m, rd.Messages[i+1:]) {
					r.send(m)
				}
			}
		}
	}
	return progressed
}

// updateRole handles a change of term or leader in a Ready.
func (r *replica) updateRole(rd *raft.Ready) {
	term := r.term
	if !raft.IsEmptyHardState(rd.HardState) {
		r.term = rd.HardState.GetTerm()
	}
	if rd.SoftState == nil && r.term == term {
		return
	}
	if r.term != term {
		r.reads.sent = 0
		r.pace.newTerm(r.host.Clock.Now(), r.leader != raft.None)
	}
	if s := rd.SoftState; s != nil {
		led := r.leading
		r.leader, r.leading = s.Lead, s.RaftState == raft.StateLeader
		switch {
		case led && !r.leading:
			r.countLoss(r.lossCause(term))
			r.stepDown()
		case !led && r.leading:
			// The new leader does not serve yet. Its log may have committed entries that it has not applied; see apply.
			r.o.Metrics.Won.Add(1)
			now := r.host.Clock.Now()
			r.accepted = leaderTerm{}
			r.partitions.Elected(now)
			r.tracker.resetProgress(r.window.last(), now, r.ticks)
		}
		if r.leader != raft.None {
			r.fastElection, r.uncompared = fastElection{}, false
			r.tracker.forgetDoubts()
			r.retryReads(0)
		}
	}
	r.publishStatus()
}

// stepDown discards the leader-only state. Requests already proposed stay pending until their entries are applied or
// can no longer commit.
func (r *replica) stepDown() {
	r.reads.withdraw()
	r.pair.endRelease()
	r.serving, r.transferring, r.deposed = false, false, r.host.Clock.Now()
	r.tracker.unconfirmed = unconfirmedChange{}
	r.replicator.reset()
	r.minISRWaiters.abandon()
	r.partitions.StepDown()
}

// store submits one WAL append with the hard state and the entries, which are already in the window. If m has a
// snapshot, the same append writes its state records and compacts the log up to it. Nothing is written if only the
// commit index has changed.
func (r *replica) store(m *raftpb.Message, entries []wal.Entry, state []wal.State) {
	hard := r.window.hard
	if m.GetTerm() != 0 || m.GetVote() != 0 || m.GetCommit() != 0 {
		hard = wal.HardState{Term: m.GetTerm(), Vote: m.GetVote(), Commit: m.GetCommit()}
	}
	voted := hard.Term != r.window.hard.Term || hard.Vote != r.window.hard.Vote
	r.window.hard = hard
	if len(entries) == 0 && !voted && len(state) == 0 {
		// A commit index alone needs no write: after a crash, the replica learns it again from a leader. The responses
		// still wait for earlier appends, whose entries they may acknowledge.
		r.noteUnsavedCommit()
		if n := len(r.pipeline.storing); n > 0 {
			r.pipeline.storing[n-1].responses = append(r.pipeline.storing[n-1].responses, m.GetResponses()...)
		} else {
			r.deliver(m.GetResponses())
		}
		return
	}
	// Votes and acknowledgements are sent only when the append is durable. Otherwise a crash could make this replica
	// vote twice in a term, or lose an entry that counted toward a commit.
	s := &pendingAppend{entries: entries, responses: m.GetResponses(), tick: r.ticks, unfinished: 1}
	done := func(err error) { r.inbox.Post(writeDone{s, err}) }
	s.unfinished += r.partitions.Stage(entries, func() float64 { return r.wal.Shortage().Bytes }, done)
	r.pipeline.storing = append(r.pipeline.storing, s)
	for i := range s.entries {
		e := &s.entries[i]
		s.last = e.Index
		s.bytes += int64(len(e.Data) + e.Payload.Size() + entryOverhead)
	}
	r.earnWALShare(s.bytes)
	if r.o.Wrote != nil {
		r.o.Wrote(int(s.bytes))
	}
	if !r.wal.Submit(wal.Append{
		Shard: r.id, HardState: r.hardState(hard), Entries: s.entries, State: state,
		Compact: m.GetSnapshot().GetMetadata().GetIndex(),
		Cut:     !raft.IsEmptySnap(m.GetSnapshot()), Done: done,
	}) {
		r.fail(wal.ErrClosed)
		return
	}
	r.reportStableEarly()
}

// entryOverhead is about what an entry takes in the write-ahead log besides data and payload.
const entryOverhead = 64

// writeDone reports that an append is durable in the WAL, or that its staged batches are durable in one segment.
type writeDone struct {
	s   *pendingAppend
	err error
}

func (l writeDone) handle(r *replica) {
	if r.dead {
		return
	}
	if l.err != nil {
		r.fail(l.err)
		return
	}
	l.s.unfinished--
	// Segment syncs finish in any order, but appends must complete in log order: an acknowledgement covers all earlier
	// entries.
	for len(r.pipeline.storing) > 0 && r.pipeline.storing[0].unfinished == 0 {
		r.releaseUnwritten(1)
		storing := r.pipeline.storing
		s := storing[0]
		storing[0], r.pipeline.storing = nil, storing[1:]
		r.pipeline.durable, r.pipeline.lastWriteTick = max(r.pipeline.durable, s.last), r.ticks
		r.durable(s)
		r.deliver(s.responses)
	}
	r.progressChanged = r.progressChanged || len(r.minISRWaiters) > 0
	r.completeCaptures()
	r.reportStableEarly()
	r.noteSettled()
}

// durable completes the acks=1 requests of a durable append, records the WAL location of each payload, and releases the
// payloads of applied entries. It skips entries that have been superseded or discarded.
func (r *replica) durable(s *pendingAppend) {
	var now host.Instant
	var written int64
	if !r.alone() {
		written = r.wal.Pressure().Written
	}
	for i := range s.entries {
		e := &s.entries[i]
		if e.Index < r.window.first || e.Index > r.window.last() {
			continue
		}
		slot := r.window.slot(e.Index)
		if slot.entry.GetTerm() != e.Term {
			// Another leader's entry took this index while the write was in flight. It has a write of its own, and this
			// one must not complete its requests or release its payload.
			continue
		}
		slot.location, slot.walWritten = e.At, written
		if e.Index <= r.appliedDurable() {
			// The entry was applied before this write completed, so applyEntry has kept the payload. From now on a
			// follower that lacks it can be served from the WAL.
			r.pipeline.drop(slot)
		}
		if slot.proposed != 0 {
			if now == 0 {
				now = r.host.Clock.Now()
			}
			slot.durable = now
		}
		kept := slot.waits[:0]
		for _, w := range slot.waits {
			if w.Acks == 1 {
				// acks=1 promises only the leader's disk. Its producer accepts that another leader may still replace
				// the entry.
				w.Result.Times = Times{Proposed: slot.proposed, Durable: now}
				w.Pending.Set(w.Result)
			} else {
				kept = append(kept, w)
			}
		}
		slot.waits = kept
	}
}

// deliver passes the responses of a storage operation to the local Raft node or to the peers that they address. A
// retired or fenced replica discards them.
func (r *replica) deliver(messages []*raftpb.Message) {
	if r.state != participating {
		// A write that began before the replica withdrew may complete afterwards. Its vote or acknowledgement must not
		// count any more, and Raft tolerates the loss of any message.
		return
	}
	for _, m := range messages {
		if m.GetTo() != r.o.Replica {
			r.send(m)
			continue
		}
		// An error only means that Raft ignored the message.
		_ = r.node.Step(m)
	}
}

// send sends a message to a peer. Appends are subject to the follower's send window.
func (r *replica) send(m *raftpb.Message) {
	switch {
	case r.o.Peers == nil:
	case r.unsendable.suppresses(m, r.ticks):
	case r.lastAcknowledgement.repeats(m, r.partitions.Incomplete() > 0, r.ticks):
	case m.GetType() == raftpb.MsgApp:
		r.replicator.sendAppend(m)
	case m.GetType() == raftpb.MsgSnap:
		r.sends.begin(m)
	default:
		r.transmit(m)
	}
}

// transmit passes a message other than an append or a snapshot to the transport, with what this package adds to it.
func (r *replica) transmit(m *raftpb.Message) {
	switch m.GetType() {
	case raftpb.MsgPreVote, raftpb.MsgVote:
		if len(r.lineage) > 0 {
			m.Entries = r.summary().entries()
		}
	case raftpb.MsgPreVoteResp, raftpb.MsgVoteResp:
		r.markResponse(m)
		if !m.GetReject() {
			r.postponeCampaign()
		}
	case raftpb.MsgAppResp:
		if r.partitions.Incomplete() > 0 {
			m.Context = []byte{signalIncomplete}
		} else if r.declinesNotices() {
			m.Context = []byte{signalNoReaders}
		}
	case raftpb.MsgHeartbeat:
		if c := m.GetContext(); len(c) == 8 {
			r.reads.sent = max(r.reads.sent, binary.LittleEndian.Uint64(c))
		}
	}
	r.o.Peers.Send(r.id, r.tracker.node(m.GetTo()), m, nil)
}
