package shard

import (
	"cmp"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"

	"millrace/net/wire"
)

const (
	// readContextSize is the size of the context that identifies a read index request: a nonce chosen at startup, and a
	// sequence number. The nonce keeps a response from before a restart from confirming a later read.
	readContextSize = 16
	// maxReadRounds limits the confirmation rounds in flight. Further reads share the next round.
	maxReadRounds = 4
	// readRetryTicks is how long an unconfirmed round waits before it is retried.
	readRetryTicks = 4
)

// reads tracks read index requests. Each is first queued, then part of a round (Raft confirms the leadership by
// heartbeats), and then confirmed, when it waits for its index to be applied locally.
type reads struct {
	nonce, last uint64
	queued      []*request
	rounds      []*readRound
	confirmed   []confirmedReads
	// sent is the highest read position that Raft has put in a heartbeat's context in this term. A response with a
	// higher one is invalid.
	sent uint64
}

// readRound is a group of reads that share one Raft read index request, with sequence number first. A response with
// any number >= first confirms them, because that request was made after they began.
type readRound struct {
	requests []*request
	first    uint64
	age      int
}

type confirmedReads struct {
	index    uint64
	requests []*request
}

// pending reports whether any read is unfinished.
func (s *reads) pending() bool { return len(s.queued)+len(s.rounds)+len(s.confirmed) > 0 }

// startRound starts a confirmation round for the queued reads, unless there are none or maxReadRounds are in flight. It
// reports whether it did.
func (s *reads) startRound(node *raft.RawNode) bool {
	if len(s.queued) == 0 || len(s.rounds) >= maxReadRounds {
		return false
	}
	f := &readRound{requests: s.queued}
	s.queued = nil
	s.rounds = append(s.rounds, f)
	s.ask(node)
	f.first = s.last
	return true
}

func (s *reads) ask(node *raft.RawNode) {
	s.last++
	context := binary.LittleEndian.AppendUint64(make([]byte, 0, readContextSize), s.nonce)
	node.ReadIndex(binary.LittleEndian.AppendUint64(context, s.last))
}

// tick ages the rounds in flight by one tick.
func (s *reads) tick() {
	for _, f := range s.rounds {
		f.age++
	}
}

// retry sends a new read index request if the oldest round is at least age ticks old. Raft does not retry after a lost
// message or a leader change.
func (s *reads) retry(node *raft.RawNode, age int) {
	if len(s.rounds) == 0 || s.rounds[0].age < age {
		return
	}
	for _, f := range s.rounds {
		f.age = 0
	}
	s.ask(node)
}

// readable reports whether a read index may be requested: a leader is known and, if it is this replica, is serving.
// Before that, a single-voter Raft would return its commit index at once, which may be stale after a restart.
func (r *role) readable() bool {
	return r.leader != raft.None && (!r.leading || r.serving)
}

// retryReads retries the unconfirmed reads if a read index may be requested (see readable) and the oldest is at least
// age ticks old.
func (r *replica) retryReads(age int) {
	if r.readable() {
		r.reads.retry(r.node, age)
	}
}

// confirm moves the rounds that Raft has confirmed to the confirmed list, with their read index.
func (s *reads) confirm(states []raft.ReadState) {
	for _, state := range states {
		if len(state.RequestCtx) != readContextSize || binary.LittleEndian.Uint64(state.RequestCtx) != s.nonce {
			continue
		}
		// Request n was made after the reads of all rounds with first <= n had begun. Its index therefore covers
		// everything that was committed before them, even if their own requests were lost.
		n := binary.LittleEndian.Uint64(state.RequestCtx[8:])
		s.rounds = slices.DeleteFunc(s.rounds, func(f *readRound) bool {
			if f.first > n {
				return false
			}
			s.confirmed = append(s.confirmed, confirmedReads{state.Index, f.requests})
			return true
		})
	}
}

// complete completes the confirmed requests whose read index is <= applied. The refusal of a conditional append also
// waits until the batches that it counts are applied.
func (s *reads) complete(applied uint64) {
	if len(s.confirmed) == 0 {
		return
	}
	var later []*request
	s.confirmed = slices.DeleteFunc(s.confirmed, func(c confirmedReads) bool {
		if c.index > applied {
			return false
		}
		for _, q := range c.requests {
			if q.awaitsConflictingBatch() {
				later = append(later, q)
			} else {
				q.answer(*cmp.Or(q.refusal, &Result{}))
			}
		}
		return true
	})
	if len(later) > 0 {
		s.confirmed = append(s.confirmed, confirmedReads{applied, later})
	}
}

// refuse rejects a request, but only after a read index round has confirmed the leadership. A deposed leader lacks a
// producer's later batches, and a wrong sequence error is fatal to the producer.
func (s *reads) refuse(q *request, refusal Result) {
	q.drop()
	q.refusal = &refusal
	s.queued = append(s.queued, q)
}

// withdraw turns all deferred rejections into NOT_LEADER_OR_FOLLOWER when leadership is lost. A round confirmed by the
// next leader would not prove that they were right.
func (s *reads) withdraw() {
	s.withdrawIf(func(q *request) bool { return q.refusal != nil })
}

// withdrawIf fails the selected requests with NOT_LEADER_OR_FOLLOWER.
func (s *reads) withdrawIf(selected func(*request) bool) {
	refused := func(q *request) bool {
		if !selected(q) {
			return false
		}
		q.answer(Result{Error: wire.ErrNotLeaderOrFollower})
		return true
	}
	s.queued = slices.DeleteFunc(s.queued, refused)
	for _, f := range s.rounds {
		f.requests = slices.DeleteFunc(f.requests, refused)
	}
	for i := range s.confirmed {
		s.confirmed[i].requests = slices.DeleteFunc(s.confirmed[i].requests, refused)
	}
}

// failAll fails all unfinished reads when the replica stops or retires.
func (s *reads) failAll(reason string) {
	stopping := Result{Error: wire.ErrNotLeaderOrFollower, Message: reason}
	answerAll(s.queued, stopping)
	for _, f := range s.rounds {
		answerAll(f.requests, stopping)
	}
	for _, c := range s.confirmed {
		answerAll(c.requests, stopping)
	}
	s.queued, s.rounds, s.confirmed = nil, nil, nil
}

func answerAll(requests []*request, result Result) {
	for _, q := range requests {
		q.answer(result)
	}
}
