package shard

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"

	"millrace/net/wire"
	"millrace/node/shard/internal/hosted"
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
	queued      []*readRequest
	rounds      []*readRound
	confirmed   []confirmedReads
	// sent is the highest read position that Raft has put in a heartbeat's context in this term. A response with a
	// higher one is invalid.
	sent uint64
}

// readRequest is a call of Shard.ReadIndex, or an error of admission that waits for the same confirmation.
type readRequest struct {
	// pending is nil if no caller waits for the result.
	pending *Pending
	// refusal is that error, or nil.
	refusal *hosted.Refusal
}

// handle queues the read, and wakes the shard, because heartbeats confirm it.
func (q *readRequest) handle(r *replica) {
	if r.dead {
		return
	}
	r.wake(nil)
	r.reads.queued = append(r.reads.queued, q)
}

func (q *readRequest) answer(result Result) {
	if q.pending != nil {
		q.pending.Set(result)
	}
}

// confirmedResult returns the result for a confirmed leadership.
func (q *readRequest) confirmedResult() Result {
	if q.refusal != nil {
		return q.refusal.Result
	}
	return Result{}
}

func (q *readRequest) awaitsBatch() bool { return q.refusal != nil && q.refusal.AwaitsBatch() }

// readRound is a group of reads that share one Raft read index request, with sequence number first. A response with
// any number >= first confirms them, because that request was made after they began.
type readRound struct {
	requests []*readRequest
	first    uint64
	age      int
}

type confirmedReads struct {
	index    uint64
	requests []*readRequest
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
	var later []*readRequest
	s.confirmed = slices.DeleteFunc(s.confirmed, func(c confirmedReads) bool {
		if c.index > applied {
			return false
		}
		for _, q := range c.requests {
			if q.awaitsBatch() {
				later = append(later, q)
			} else {
				q.answer(q.confirmedResult())
			}
		}
		return true
	})
	if len(later) > 0 {
		s.confirmed = append(s.confirmed, confirmedReads{applied, later})
	}
}

// deferRefusals queues the errors that admission may return only after a round has confirmed the leadership.
func (s *reads) deferRefusals(refusals []hosted.Refusal) {
	for i := range refusals {
		s.queued = append(s.queued, &readRequest{pending: refusals[i].Pending, refusal: &refusals[i]})
	}
}

// withdraw turns all deferred rejections into NOT_LEADER_OR_FOLLOWER when leadership is lost. A round confirmed by the
// next leader would not prove that they were right.
func (s *reads) withdraw() {
	s.withdrawIf(func(q *readRequest) bool { return q.refusal != nil })
}

// withdrawIf fails the selected requests with NOT_LEADER_OR_FOLLOWER.
func (s *reads) withdrawIf(selected func(*readRequest) bool) {
	refused := func(q *readRequest) bool {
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

func answerAll(requests []*readRequest, result Result) {
	for _, q := range requests {
		q.answer(result)
	}
}
