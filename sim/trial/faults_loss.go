package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim"
)

// Faults that destroy data on one node, which the other replicas must repair.

// damage takes from a node what others must have.
func (w *faultInjector) damage(f FaultPlan) {
	t := w.t
	b := t.brokers[f.From[0]-1]
	match, silent := f.match(), w.silent(f)
	switch f.Kind {
	case faultRot:
		for range f.Times {
			t.world.Note("rot: %s: %s", b.node.Name(), b.node.Rot(silent))
		}
	case faultBad:
		for range f.Times {
			t.world.Note("bad sector: %s: %s", b.node.Name(), b.node.BadSector(match))
		}
	case faultRotOnRead:
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Rot, x.Only = f.Rate, silent },
			func(x *sim.DiskFaults) { x.Rot, x.Only = 0, nil })
	case faultMisdirect:
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Misdirect, x.Only = f.Rate, silent },
			func(x *sim.DiskFaults) { x.Misdirect, x.Only = 0, nil })
	case faultStaleRead:
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Stale = f.Rate }, func(x *sim.DiskFaults) { x.Stale = 0 })
	case faultLying:
		w.lie(b, f, silent)
	case faultWipe:
		b.node.Crash(sim.Power)
		t.crashes++
		b.node.ReplaceDisk()
		b.lost, b.down = wiped, t.host.Clock.Now().Add(f.For)
	case faultStale:
		w.goBack(b, f.For)
	case faultLose:
		b.node.Crash(sim.Power)
		t.crashes++
		b.lost = "it is gone"
		t.world.Struck("node lost for good")
	}
}

// match says which files a fault strikes.
func (f FaultPlan) match() func(path string) bool {
	if f.Files == "wal" {
		return isLog
	}
	return isSegment
}

// silent says which files a fault strikes that changes something without an error. The checksum of a batch is not over its
// base offset. In a log without gaps a wrong one shows; in a compacted one only to whoever has the checksum of the segment's
// offsets, which readers have not. So those are spared.
func (w *faultInjector) silent(f FaultPlan) func(path string) bool {
	match := f.match()
	return func(path string) bool { return match(path) && !w.t.ofCompacted(path) }
}

// lie lets a drive lie for a time and then cuts the power, so that it comes out.
func (w *faultInjector) lie(b *broker, f FaultPlan, silent func(string) bool) {
	t := w.t
	b.disk.Lie, b.disk.Only = f.Rate, silent
	b.node.SetDiskFaults(b.disk)
	t.rests(f.For, nil)
	running := b.node.Running()
	if b.node.Crash(sim.Power); running {
		t.crashes++
		b.down = t.host.Clock.Now().Add(time.Millisecond)
	}
	b.disk.Lie, b.disk.Only = 0, nil
	b.node.SetDiskFaults(b.disk)
	b.node.DriveFlushes()
}

// goBack gives a node the old copy of its disk and starts it. The others know an old copy by the number of its starts, so
// there must have been more since, and all others must have heard of the last one and go on running: who asks for more
// asks for the impossible, since a majority of nodes that know nothing newer cannot tell.
func (w *faultInjector) goBack(b *broker, down time.Duration) {
	t := w.t
	steady := func() string {
		s := ""
		for _, x := range t.brokers {
			if x != b {
				s += fmt.Sprint(x.node.Boots(), x.up() && !x.stopping, " ")
			}
		}
		return s
	}
	for b.node.Boots() < b.copied+2 {
		boots := b.node.Boots()
		b.node.Crash(sim.Power)
		t.crashes++
		b.down = t.host.Clock.Now().Add(time.Millisecond)
		if !t.rests(time.Minute, func() bool { return b.node.Boots() > boots && b.up() }) {
			return
		}
	}
	was := steady()
	if !t.rests(time.Second, nil) || !b.up() || steady() != was || strings.Contains(was, "false") || !w.known(b) {
		return
	}
	b.node.Crash(sim.Power)
	t.crashes++
	b.node.RestoreDisk(b.image)
	b.lost, b.down = stale, t.host.Clock.Now().Add(down)
	for b.refused == nil && t.rests(5*time.Millisecond, nil) {
		if steady() != was {
			b.node.Crash(sim.Power)
			b.lost = "it had an old copy of its disk, and is gone"
			return
		}
	}
}

// known says that all others know how often a node has been started.
func (w *faultInjector) known(b *broker) bool {
	return !slices.ContainsFunc(w.t.brokers, func(x *broker) bool { return x != b && !b.running.Reached(int32(x.id)) })
}

// damagesLog says that the plan damages the write-ahead log of a node.
func (t *trial) damagesLog() bool {
	return slices.ContainsFunc(t.plan.Faults, func(f FaultPlan) bool { return f.Files == "wal" })
}

// rots says that the plan damages what is read, so that a client's checksum may be what finds it.
func (t *trial) rots() bool {
	if b := t.plan.Beyond; b != nil && b.Kind == beyondRot {
		return true
	}
	return slices.ContainsFunc(t.plan.Faults, func(f FaultPlan) bool { return f.Files == "segments" })
}
