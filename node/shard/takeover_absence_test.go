package shard

import (
	"testing"
	"time"
)

func TestPeerAbsent(t *testing.T) {
	const fast, slow = time.Millisecond, time.Second
	leaderless := func(*replica) {}
	silent := func(r *replica) { r.pair.silence++ }
	leads := func(r *replica) { r.leader, r.leading = 1, true }
	for _, c := range []struct {
		name             string
		own, peer, lasts time.Duration
		tick             func(*replica)
		want             bool
	}{
		{"slow peer", fast, slow, 2 * time.Second, leaderless, true},
		{"slow peer, briefly", fast, slow, time.Second, leaderless, false},
		{"both slow", slow, slow, time.Minute, leads, false},
		{"no election between fast disks", fast, fast, time.Minute, leaderless, false},
		{"slow peer with a newer log", fast, slow, time.Minute, func(r *replica) { r.pair.peerLog.commit = 9 }, false},
		{"idle slow leader", fast, slow, time.Minute, func(r *replica) { r.leader, r.window.hard.Commit = 2, 5 }, false},
		{"stuck follower", fast, fast, 6 * time.Second, leads, true},
		{"silent peer", fast, fast, 2 * time.Second, silent, true},
		{"silent peer of a slow broker", slow, fast, time.Minute, silent, false},
		{"unreachable peer of a slow broker", slow, fast, 2 * time.Second, func(r *replica) {
			r.tracker.peers[0].suspected = true
			silent(r)
		}, true},
	} {
		r := &replica{window: &window{first: 6}, pipeline: appendPipeline{durable: 5}}
		r.tracker.peers = []*peerState{{}}
		r.o.Pair = &PairOptions{
			Silence: 1300 * time.Millisecond,
			Disks:   func(int32) PairDisks { return PairDisks{Known: true, Own: c.own, Peer: c.peer} },
		}
		for range c.lasts / TickEvery {
			c.tick(r)
			r.measureStall()
		}
		if got := r.peerAbsent(); got != c.want {
			t.Errorf("%s: got absent = %v, want %v", c.name, got, c.want)
		}
	}
}
