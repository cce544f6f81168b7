package store

import (
	"encoding/binary"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
)

const (
	// compareClocksEvery is the time between two comparisons, and compareClocksSoon that during a start.
	compareClocksEvery = 5 * time.Second
	compareClocksSoon  = 100 * time.Millisecond
	// clockCallTimeout limits a call, and with it the error of a reading.
	clockCallTimeout = time.Second
	// clockStartTimeout is how long a start waits for more voters, if those that have responded leave it open whether
	// this node's clock is ahead.
	clockStartTimeout = 3 * time.Second
	// clockStartGrace is for how long after a start the voters that have not responded count as agreeing with those
	// that are far behind this node. Clocks go wrong in a power failure, after which the voters return one by one.
	clockStartGrace = 15 * time.Minute
	// maxClockSkew is the difference up to which two clocks agree.
	maxClockSkew = 30 * time.Second
	// maxClockLead is how far this node's clock may be ahead of a majority of the voters, and still decide deletions.
	maxClockLead = time.Hour
)

// clockReading is a voter's wall time at an instant of this node's monotonic clock. It therefore stays valid when the
// local wall clock jumps, and takes effect before the next comparison.
type clockReading struct {
	wall time.Time
	at   host.Instant
}

func (r clockReading) wallAt(now host.Instant) time.Time { return r.wall.Add(now.Sub(r.at)) }

// clockComparison is the result of one comparison with the voters' clocks.
type clockComparison struct {
	// majority is the earliest clock that a majority of the voters, not counting this node, does not exceed; or nil.
	majority *clockReading
	// skew is the result of Set.ClockSkew.
	skew time.Duration
}

// agreedClock is the clock of Set.AgreedHost.
type agreedClock struct {
	host.Clock
	last *host.Snapshot[clockComparison]
	// compared is set once deletions may use the clock.
	compared *host.Future[struct{}]
}

func newAgreedClock(h host.Host) *agreedClock {
	return &agreedClock{h.Clock, host.NewSnapshot(h.Tasks, &clockComparison{}), host.NewFuture[struct{}](h.Tasks)}
}

// Wall implements host.Clock.
func (c *agreedClock) Wall() time.Time {
	own := c.Clock.Wall()
	return own.Add(-c.lead(own))
}

func (c *agreedClock) lead(own time.Time) time.Duration {
	if majority := c.last.Peek().majority; majority != nil {
		if lead := own.Sub(majority.wallAt(c.Now())); lead > maxClockLead {
			return lead
		}
	}
	return 0
}

// ClockLead returns how far a current reading of this node's wall clock is ahead of AgreedWall.
func (s *Set) ClockLead(wall time.Time) time.Duration { return s.clock.lead(wall) }

// AgreedWall returns the time by which this node deletes. That is its wall clock, unless that is over an hour ahead of
// a majority of the voters; then it is their time. It must not date records or offsets: if the majority is wrong, they
// would expire at its correction.
func (s *Set) AgreedWall() time.Time { return s.clock.Wall() }

// AgreedHost returns h with AgreedWall as its wall clock.
func (s *Set) AgreedHost(h host.Host) host.Host {
	h.Clock = s.clock
	return h
}

// ClockSkew returns how far this node's clock was ahead of the other voters' at the last comparison. It is negative
// for a clock that is behind, and 0 for one that agrees with most voters that responded.
func (s *Set) ClockSkew() time.Duration { return s.clock.last.Load().skew }

// awaitClock waits until deletions may use AgreedWall. It returns false if the node stops or fails.
func (s *Set) awaitClock() bool {
	_, compared := background.Await(s.tasks, s.clock.compared)
	return compared
}

// compareClocks is the task that reads the voters' clocks.
func (s *Set) compareClocks(w host.Waiter) {
	var readings map[int32]clockReading
	began := s.host.Clock.Now()
	for !s.tasks.StoppedOrFailed() {
		var conclusive bool
		readings, conclusive = s.compareClocksOnce(readings, s.host.Clock.Now().Sub(began) < clockStartGrace)
		if conclusive {
			s.clock.compared.Set(struct{}{})
		}
		_, compared := s.clock.compared.Try()
		starting := !compared || s.host.Clock.Now().Sub(began) < clockStartTimeout
		pause := compareClocksEvery
		if starting && s.clock.last.Load().majority == nil {
			pause = compareClocksSoon
		}
		w.WaitUntil(s.host.Clock.Now().Add(pause))
	}
}

// compareClocksOnce publishes a comparison, and returns the latest reading of each other voter. One that does not
// respond keeps its previous reading, so that its restart does not let a wrong clock delete. conclusive is false if
// the voters without a reading could complete a majority that this node is ahead of.
func (s *Set) compareClocksOnce(
	previous map[int32]clockReading, inGrace bool,
) (readings map[int32]clockReading, conclusive bool) {
	readings = map[int32]clockReading{}
	var known []clockReading
	var skews []time.Duration
	voters, unknown := 0, 0
	for _, m := range s.catalog.Members() {
		if m.Learner {
			continue
		}
		voters++
		if m.Node == s.o.Node || m.Node < 0 {
			skews = append(skews, 0)
			continue
		}
		r, found := s.readClock(m.Node)
		if found {
			skews = append(skews, s.leadOver(r))
		} else {
			r, found = previous[m.Node]
		}
		if !found {
			unknown++
			continue
		}
		readings[m.Node] = r
		known = append(known, r)
	}
	c := clockComparison{majority: majorityClock(known, voters), skew: disagreement(skews)}
	if c.skew != 0 && s.ClockSkew() == 0 {
		s.limited.Warn("this broker's clock differs from those of the voters", "ahead by", c.skew.Round(time.Second))
	}
	behind := slices.DeleteFunc(slices.Clone(known), func(r clockReading) bool { return s.leadOver(r) <= maxClockLead })
	conclusive = len(behind) > voters/2 || len(behind)+unknown <= voters/2
	if !conclusive && inGrace && len(behind) > 0 {
		c.majority = &behind[0]
	}
	s.clock.last.Store(&c)
	return readings, conclusive
}

func (s *Set) leadOver(r clockReading) time.Duration {
	return s.host.Clock.Wall().Sub(r.wallAt(s.host.Clock.Now()))
}

// majorityClock returns the earliest reading that a majority of so many voters does not exceed, or nil.
func majorityClock(readings []clockReading, voters int) *clockReading {
	if len(readings) <= voters/2 {
		return nil
	}
	slices.SortStableFunc(readings, func(a, b clockReading) int { return a.wall.Compare(b.wallAt(a.at)) })
	return &readings[voters/2]
}

// disagreement returns the median of the skews that exceed maxClockSkew, or 0 if they are less than half of all.
func disagreement(skews []time.Duration) time.Duration {
	all := len(skews)
	large := slices.DeleteFunc(skews, func(d time.Duration) bool { return d.Abs() <= maxClockSkew })
	if len(large) == 0 || 2*len(large) < all {
		return 0
	}
	slices.Sort(large)
	return large[len(large)/2]
}

// readClock asks another node for its wall time.
func (s *Set) readClock(node int32) (clockReading, bool) {
	if s.tasks.Stopped() || !s.Alive(node) {
		return clockReading{}, false
	}
	deadline := s.peers.Deadline(clockCallTimeout)
	response, err := s.peers.Call(node, peercall.Clock, nil, deadline)
	if err != nil {
		return clockReading{}, false
	}
	defer response.Release()
	f := peercall.FieldsOf(response.Bytes())
	version := f.Byte()
	r := clockReading{time.UnixMilli(f.Signed()), s.host.Clock.Now()}
	// A response that has waited for a paused process would look like a clock that is behind.
	return r, version == peercall.Version && f.Whole() && r.at <= deadline
}

func (h handler) serveClock() []byte {
	return binary.AppendVarint([]byte{peercall.Version}, h.set.host.Clock.Wall().UnixMilli())
}
