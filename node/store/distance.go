package store

import (
	"slices"
	"time"

	locks "millrace/internal/base/tasks"
	"millrace/node/host"
)

// distanceMemory is for how long the shortest round trip to a peer counts. A longer one is due to load, unless it lasts.
const distanceMemory = 5 * time.Minute

// distances holds the shortest recent round trip to each peer. Any task may use it.
type distances struct {
	lock  locks.Lock
	peers []peerDistance
	// largest has the maximums over all peers.
	largest *host.Snapshot[roundTrips]
}

// roundTrips are the shortest recent round trip, and the current estimate, which includes load.
type roundTrips struct{ shortest, current time.Duration }

type peerDistance struct {
	node int32
	roundTrips
	// at is when shortest was measured.
	at host.Instant
}

func newDistances(t host.Tasks) *distances {
	return &distances{lock: locks.NewLock(t), largest: host.NewSnapshot(t, new(roundTrips))}
}

// observe takes an estimate of the round trip to a peer; 0 means that it is unknown.
func (d *distances) observe(node int32, roundTrip time.Duration, now host.Instant) {
	if roundTrip == 0 {
		return
	}
	d.lock.Do(func() {
		d.peers = slices.DeleteFunc(d.peers, func(p peerDistance) bool {
			beaten := p.node == node && roundTrip <= p.shortest
			return beaten || now.Sub(p.at) > distanceMemory
		})
		if i := slices.IndexFunc(d.peers, func(p peerDistance) bool { return p.node == node }); i >= 0 {
			d.peers[i].current = roundTrip
		} else {
			d.peers = append(d.peers, peerDistance{node, roundTrips{roundTrip, roundTrip}, now})
		}
		var largest roundTrips
		for _, p := range d.peers {
			largest = roundTrips{max(largest.shortest, p.shortest), max(largest.current, p.current)}
		}
		d.largest.Store(&largest)
	})
}

// slowest returns the largest current estimate of a round trip, or 0.
func (d *distances) slowest() time.Duration { return d.largest.Peek().current }

// Distance returns the round trip to the farthest peer without queueing, or 0 if none is known.
func (s *Set) Distance() time.Duration { return s.distances.largest.Peek().shortest }

// PeerWait returns how long to wait for peers' responses that may take d on a local network.
func (s *Set) PeerWait(d time.Duration) time.Duration { return s.peers.Wait(d) }
