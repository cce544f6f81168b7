package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/sim"
	"millrace/sim/internal/checks"
)

// Faults that destroy data on one node, which the other replicas must repair.

// destroyData injects a fault that corrupts or destroys data on one broker.
func (w *faultInjector) destroyData(f FaultPlan) {
	t := w.t
	b := t.brokers[f.From[0]-1]
	match, silent := f.fileFilter(), w.silentCorruptionFilter(f)
	if f.Rate > 0 { // a disk has one file filter, so these faults must not overlap
		if !t.waitDuringLoad(time.Hour, func() bool { return !w.corrupting }) {
			return
		}
		w.corrupting = true
		defer func() { w.corrupting = false }()
	}
	if f.Files != "" {
		t.corruptFiles = append(t.corruptFiles, f.Files)
	} else if !t.awaitOtherCopies(b) {
		return
	}
	switch f.Kind {
	case faultRot:
		w.damageFiles(b, f, func() string { return b.node.Rot(silent) })
	case faultBad:
		w.damageFiles(b, f, func() string { return b.node.BadSector(match) })
	case faultRotOnRead:
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Rot, x.Only = f.Rate, silent },
			func(x *sim.DiskFaults) { x.Rot, x.Only = 0, nil })
	case faultMisdirect:
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Misdirect, x.Only = f.Rate, silent },
			func(x *sim.DiskFaults) { x.Misdirect, x.Only = 0, nil })
	case faultStaleRead:
		w.withDisk(b, f.For, func(x *sim.DiskFaults) { x.Stale, x.Only = f.Rate, silent },
			func(x *sim.DiskFaults) { x.Stale = 0 })
	case faultLying:
		w.dropSyncedWrites(b, f, silent)
	case faultWipe:
		b.node.Crash(sim.Power)
		t.crashes++
		b.node.ReplaceDisk()
		b.lost, b.restartAt = lostWiped, t.host.Clock.Now().Add(f.For)
	case faultStale:
		w.restoreStaleDisk(b, f.For)
	case faultLose:
		b.node.Crash(sim.Power)
		t.crashes++
		b.lost = "it is gone"
		t.world.Struck("node lost for good")
	}
}

// damageFiles calls damage until it has named f.Times places, or the load ends. Segments have no synced data to damage
// before the first checkpoint.
func (w *faultInjector) damageFiles(b *broker, f FaultPlan, damage func() string) {
	for left := f.Times; left > 0; {
		if place := damage(); place != "" {
			w.t.world.Note("%s: %s: %s", f.Kind, b.node.Name(), place)
			left--
		} else if !w.t.waitDuringLoad(100*time.Millisecond, nil) {
			return
		}
	}
}

// fileFilter returns a predicate for the paths that f.Files selects.
func (f FaultPlan) fileFilter() func(path string) bool {
	if f.Files == "wal" {
		return func(path string) bool { return isWAL(path) && !strings.HasPrefix(path, "wal/pairing") }
	}
	return isSegment
}

// silentCorruptionFilter is like fileFilter, but excludes compacted topics. The batch CRC does not cover the base
// offset. Consumers detect a corrupt base offset in a contiguous log, but not in a compacted one, where gaps are
// normal.
func (w *faultInjector) silentCorruptionFilter(f FaultPlan) func(path string) bool {
	match := f.fileFilter()
	return func(path string) bool { return match(path) && !w.t.isCompactedFile(path) }
}

// dropSyncedWrites makes a disk acknowledge some writes without persisting them, and then cuts the power so that they
// are lost.
func (w *faultInjector) dropSyncedWrites(b *broker, f FaultPlan, silent func(string) bool) {
	t := w.t
	b.disk.Lie, b.disk.Only = f.Rate, silent
	b.node.SetDiskFaults(b.disk)
	t.waitDuringLoad(f.For, nil)
	running := b.node.Running()
	b.node.Crash(sim.Power)
	if running {
		t.crashes++
		b.restartAt = t.host.Clock.Now().Add(time.Millisecond)
	}
	b.disk.Lie, b.disk.Only = 0, nil
	b.node.SetDiskFaults(b.disk)
	b.node.DriveFlushes()
}

// restoreStaleDisk restarts a broker from an old copy of its disk, which must make it refuse to start. Peers recognize
// the copy by its outdated start count. So the broker is first restarted twice, and the fault waits until all
// peers have seen the latest start and keep running: without that, no broker could detect the copy.
func (w *faultInjector) restoreStaleDisk(b *broker, down time.Duration) {
	t := w.t
	steady := func() string {
		var s strings.Builder
		for _, x := range t.brokers {
			if x != b {
				s.WriteString(fmt.Sprint(x.node.Boots(), x.up() && !x.stopping, " "))
			}
		}
		return s.String()
	}
	for b.node.Boots() < b.bootsAtCopy+2 {
		boots := b.node.Boots()
		b.node.Crash(sim.Power)
		t.crashes++
		b.restartAt = t.host.Clock.Now().Add(time.Millisecond)
		if !t.waitDuringLoad(time.Minute, func() bool { return b.node.Boots() > boots && b.up() }) {
			return
		}
	}
	var previous string
	detectable := false
	for !detectable {
		previous = steady()
		if !t.waitDuringLoad(time.Second, nil) {
			break
		}
		peersStayedUp := steady() == previous && !strings.Contains(previous, "false")
		detectable = peersStayedUp && b.up() && w.reachedAllPeers(b)
	}
	if t.exempt(checks.ExemptUndetectableCopy, !detectable) {
		return
	}
	if t.exempt(checks.ExemptLastCopy, t.oracle.shards.survivesAlone(b)) {
		return
	}
	b.node.Crash(sim.Power)
	t.crashes++
	b.node.RestoreDisk(b.diskCopy)
	b.lost, b.restartAt = lostStale, t.host.Clock.Now().Add(down)
	for b.startErr == nil && t.waitDuringLoad(5*time.Millisecond, nil) {
		if steady() != previous {
			b.node.Crash(sim.Power)
			b.lost = "it had an old copy of its disk, and is gone"
			return
		}
	}
}

// reachedAllPeers reports whether b has connected to all other brokers, which therefore know its current start count.
func (w *faultInjector) reachedAllPeers(b *broker) bool {
	return !slices.ContainsFunc(w.t.brokers, func(x *broker) bool { return x != b && !b.running.Reached(int32(x.id)) })
}

// corruptsWAL reports whether a fault has begun that corrupts a broker's write-ahead log.
func (t *trial) corruptsWAL() bool { return slices.Contains(t.corruptFiles, "wal") }

// corruptsSegments reports whether a fault has begun that corrupts segment data.
func (t *trial) corruptsSegments() bool { return slices.Contains(t.corruptFiles, "segments") }

// mayFetchCorruptData reports whether a client may now receive a corrupt batch.
func (t *trial) mayFetchCorruptData() bool {
	return t.exempt(checks.ExemptCorruptFetch, t.corruptsSegments() && !t.healed)
}
