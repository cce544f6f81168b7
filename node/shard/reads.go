package shard

import (
	"cmp"
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"

	"millrace/net/wire"
)

const (
	// readContextSize is the size of the context that names a read to raft: the incarnation's nonce and a number. A
	// confirmation of a read of an earlier incarnation must not be taken for one of a later read.
	readContextSize = 16
	// mostFlights is how many confirmations may be under way; who asks meanwhile shares the next one.
	mostFlights = 4
	// readPatience is after how many ticks a read that nobody confirmed is asked for again.
	readPatience = 4
)

// reads are the calls of ReadIndex on their way: asked, in a flight (raft confirms with a round of heartbeats that the
// leader leads), then confirmed with the index that must be applied here.
type reads struct {
	nonce, last uint64
	asked       []*request
	flights     []*readFlight
	confirmed   []confirmed
	// sent is the largest position of raft's own that went out with a heartbeat in this term.
	sent uint64
}

// readFlight is a group of reads for which raft was asked, first under a number, later under larger ones. The answer to any
// of them will do: the reads began before it was asked.
type readFlight struct {
	requests []*request
	first    uint64
	age      int
}

type confirmed struct {
	index    uint64
	requests []*request
}

// pending says whether somebody waits.
func (s *reads) pending() bool { return len(s.asked)+len(s.flights)+len(s.confirmed) > 0 }

// fly asks raft for what was asked for. It returns whether it did anything.
func (s *reads) fly(node *raft.RawNode) bool {
	if len(s.asked) == 0 || len(s.flights) >= mostFlights {
		return false
	}
	f := &readFlight{requests: s.asked}
	s.asked = nil
	s.flights = append(s.flights, f)
	s.ask(node)
	f.first = s.last
	return true
}

func (s *reads) ask(node *raft.RawNode) {
	s.last++
	context := binary.LittleEndian.AppendUint64(make([]byte, 0, readContextSize), s.nonce)
	node.ReadIndex(binary.LittleEndian.AppendUint64(context, s.last))
}

// tick counts how long the flights have been waiting.
func (s *reads) tick() {
	for _, f := range s.flights {
		f.age++
	}
}

// retry asks again when the oldest flight has been waiting for so many ticks: messages get lost, and so do leaders.
func (s *reads) retry(node *raft.RawNode, age int) {
	if len(s.flights) == 0 || s.flights[0].age < age {
		return
	}
	for _, f := range s.flights {
		f.age = 0
	}
	s.ask(node)
}

// readable says whether it makes sense to ask raft. A lone replica's raft would answer at once with what it knows to be
// committed, which after a restart is not all that was, until the first entry of the term is applied.
func (r *role) readable() bool {
	return r.leader != raft.None && (!r.leading || r.serving)
}

// retryReads asks raft again for reads that have been waiting for so many ticks.
func (r *replica) retryReads(age int) {
	if r.readable() {
		r.reads.retry(r.node, age)
	}
}

// confirm notes what raft has confirmed.
func (s *reads) confirm(states []raft.ReadState) {
	for _, state := range states {
		if len(state.RequestCtx) != readContextSize || binary.LittleEndian.Uint64(state.RequestCtx) != s.nonce {
			continue
		}
		n := binary.LittleEndian.Uint64(state.RequestCtx[8:])
		s.flights = slices.DeleteFunc(s.flights, func(f *readFlight) bool {
			if f.first > n {
				return false
			}
			s.confirmed = append(s.confirmed, confirmed{state.Index, f.requests})
			return true
		})
	}
}

// answer answers the reads whose index is applied.
func (s *reads) answer(applied uint64) {
	if len(s.confirmed) == 0 {
		return
	}
	var later []*request
	s.confirmed = slices.DeleteFunc(s.confirmed, func(c confirmed) bool {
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
		s.confirmed = append(s.confirmed, confirmed{applied, later})
	}
}

// refuse answers a batch once it is confirmed that this replica leads. A deposed leader lacks what the producer has written
// since, and its refusal would end the producer.
func (s *reads) refuse(q *request, refusal Result) {
	q.drop()
	q.refusal = &refusal
	s.asked = append(s.asked, q)
}

// withdraw sends those whose refusal is not answered to the next leader, whose confirmation would say nothing of this one.
func (s *reads) withdraw() {
	s.withdrawIf(func(q *request) bool { return q.refusal != nil })
}

// withdrawIf answers the selected requests with a retriable error.
func (s *reads) withdrawIf(selected func(*request) bool) {
	refused := func(q *request) bool {
		if !selected(q) {
			return false
		}
		q.answer(Result{Error: wire.ErrNotLeaderOrFollower})
		return true
	}
	s.asked = slices.DeleteFunc(s.asked, refused)
	for _, f := range s.flights {
		f.requests = slices.DeleteFunc(f.requests, refused)
	}
	for i := range s.confirmed {
		s.confirmed[i].requests = slices.DeleteFunc(s.confirmed[i].requests, refused)
	}
}

// end answers everybody when nobody will be answered any more.
func (s *reads) end(reason string) {
	stopping := Result{Error: wire.ErrNotLeaderOrFollower, Message: reason}
	answerAll(s.asked, stopping)
	for _, f := range s.flights {
		answerAll(f.requests, stopping)
	}
	for _, c := range s.confirmed {
		answerAll(c.requests, stopping)
	}
	s.asked, s.flights, s.confirmed = nil, nil, nil
}

func answerAll(requests []*request, result Result) {
	for _, q := range requests {
		q.answer(result)
	}
}
