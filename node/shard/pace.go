package shard

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"

	"millrace/node/host"
)

const (
	// freeTerms may begin in quick succession before timeouts double with each further one, up to mostDoublings times. The succession
	// ends when a leader has lasted for calm.
	freeTerms     = 2
	mostDoublings = 3
	calm          = 3 * time.Second
)

// pace adapts raft's timeouts, which are fixed numbers of ticks, by letting only every nth tick count.
type pace struct {
	// stretches has Stretch for each node that is not near; read by key only.
	stretches map[int32]int
	skipped   int
	// terms counts those that began in quick succession, the last of them at changed.
	terms   int
	changed host.Instant
}

// Stretch is how many times TickEvery a tick lasts between replicas with this round trip. A tick of half a round trip makes the
// election timeout four to eight round trips, and keeps the campaigns of two ranks one round trip apart.
func Stretch(roundTrip time.Duration) int { return max(1, int((roundTrip/2+TickEvery/2)/TickEvery)) }

// SetStretch tells the Stretch of the round trip to a node.
func (s *Shard) SetStretch(node int32, n int) { s.inbox.Post(stretched{node, n}) }

type stretched struct {
	node int32
	n    int
}

func (e stretched) handle(r *replica) {
	if r.pace.stretches == nil {
		r.pace.stretches = map[int32]int{}
	}
	r.pace.stretches[e.node] = e.n
}

// newTerm notes that a term has begun.
func (p *pace) newTerm(now host.Instant, hadLeader bool) {
	if hadLeader && now.Sub(p.changed) > calm {
		p.terms = 0
	}
	p.terms, p.changed = p.terms+1, now
}

// tickCounts reports whether a tick of the node's clock is one of this replica.
func (r *replica) tickCounts() bool {
	p := &r.pace
	if p.terms > 0 && r.leader != raft.None && r.host.Clock.Now().Sub(p.changed) > calm {
		p.terms = 0
	}
	if p.skipped++; p.skipped < r.stretch() {
		return false
	}
	p.skipped = 0
	return true
}

// stretch is the length of this replica's ticks. A leader goes by its nearest majority and never backs off, so that it steps down
// within what its successor assumes (Overlap). The others go by the farthest voter, whom they may need.
func (r *replica) stretch() int {
	var room [8]int
	all := append(room[:0], 1)
	suspected := 0
	for _, m := range r.others.list {
		switch {
		case m.Learner:
		case m.suspected && r.leading:
			suspected++
		default:
			all = append(all, max(1, r.pace.stretches[m.Node]))
		}
	}
	if !r.leading {
		return slices.Max(all) << min(max(r.pace.terms-freeTerms, 0), mostDoublings)
	}
	slices.Sort(all)
	if majority := (len(all)+suspected)/2 + 1; majority <= len(all) {
		return all[majority-1]
	}
	return 1
}
