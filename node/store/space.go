package store

import (
	"time"

	"millrace/node/host"
	"millrace/node/internal/diskspace"
)

// minSpaceInterval is the minimum time between two checks of the free space.
const minSpaceInterval = 20 * time.Millisecond

func (s *Set) newSpaceMonitor() *diskspace.Monitor {
	o := diskspace.Options{DataDir: s.o.DataDir, ReserveHigh: s.o.ReserveHigh, ReserveLow: s.o.ReserveLow, Fail: s.tasks.Fail}
	return diskspace.NewMonitor(s.host, o, s.numbers)
}

// monitorSpace is the task that checks the free space: every diskspace.CheckEvery, and when the allowance for appends
// is used up. It also samples whether the volume is saturated by writing twice.
func (s *Set) monitorSpace(w host.Waiter) {
	twice := newTwiceWatch(s)
	for !s.tasks.StoppedOrFailed() {
		s.space.KeepReserve()
		s.space.Check()
		s.Retention.ReleaseHolds()
		twice.sample()
		if s.leadership != nil && !s.Space().Produce {
			s.leadership.transferOffFullDisk()
		}
		w.WaitUntil(s.host.Clock.Now().Add(diskspace.CheckEvery))
		if !s.tasks.StoppedOrFailed() {
			s.host.Clock.Sleep(minSpaceInterval)
		}
	}
}

// Headroom is diskspace.Monitor.Headroom.
func (s *Set) Headroom() (bytes, low int64) { return s.space.Headroom() }

// CheckSpaceSoon has the free space measured ahead of the periodic check.
func (s *Set) CheckSpaceSoon() { s.space.Allowance.Waiter().Wake() }

// fullDisk is the event that the local disk has become nearly full, or has space again.
type fullDisk struct{ full bool }

func (e fullDisk) handle(c *cluster) {
	c.full = e.full
	c.announce(c.localAnnouncements())
}

// setPeerFull informs all shards whether a node's disk is nearly full.
func (c *cluster) setPeerFull(node int32, full bool) {
	for _, s := range c.set.shards.Load().All {
		s.SetFull(node, full)
	}
}
