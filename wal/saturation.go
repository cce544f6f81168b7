package wal

import (
	"time"

	"millrace/internal/storage/iosched"
)

// This file adapts group commits to the shortage that the volume's scheduler reports (decision 26).

const (
	// A group with smallGroupBytes of payload waits for no further appends.
	smallGroupBytes = 128 << 10
	// cycleGroupInterval is the iosched.Shortage.GroupInterval of Options.SaturationCycle.
	cycleGroupInterval = 2 * time.Millisecond
	// Groups are delayed only while at least one in sharedGroups has several appends. One synchronous producer would
	// gain nothing.
	sharedGroups = 16
)

// Shortage returns the limits that the log's volume has recently reached.
func (l *Log) Shortage() iosched.Shortage {
	if l.inSaturationCycle() {
		return iosched.Shortage{Bytes: 1, GroupInterval: cycleGroupInterval}
	}
	if l.o.IgnoreSaturation {
		return iosched.Shortage{}
	}
	return l.o.Scheduler.Shortage()
}

// BusyFor is iosched.Scheduler.BusyFor of the log's volume.
func (l *Log) BusyFor() time.Duration { return l.o.Scheduler.BusyFor() }

// Saturated reports whether writes are to be combined because the volume is AtLimit.
func (l *Log) Saturated() bool {
	return l.inSaturationCycle() || (!l.o.IgnoreSaturation && l.AtLimit())
}

// AtLimit reports whether the volume has recently reached any of its limits, regardless of Options.IgnoreSaturation.
func (l *Log) AtLimit() bool {
	return l.inSaturationCycle() || l.o.Scheduler.Limited() || l.o.Scheduler.Throttled()
}

func (l *Log) inSaturationCycle() bool {
	cycle := l.o.SaturationCycle
	return cycle > 0 && time.Duration(l.host.Clock.Now())%cycle < cycle*3/4
}

// observeGroup notes whether a durable group had several appends.
func (w *writer) observeGroup(g *groupWrite) {
	w.loneGroups++
	if len(g.group) > 1 {
		w.loneGroups = 0
	}
}

// delaysGroup reports whether the backlog waits for further appends, and if so sets w.delayedUntil.
func (w *writer) delaysGroup() bool {
	interval := w.Shortage().GroupInterval
	if interval == 0 || w.closing || w.loneGroups >= sharedGroups {
		return false
	}
	now, due := w.host.Clock.Now(), w.lastGroup.Add(interval)
	if now < due && payloadBytes(w.backlog) < smallGroupBytes {
		w.delayedUntil = due
		return true
	}
	w.lastGroup = now
	return false
}

// payloadBytes returns the size of the appends' payloads, including external parts.
func payloadBytes(appends []Append) (n int64) {
	for i := range appends {
		for j := range appends[i].Entries {
			n += int64(appends[i].Entries[j].Payload.Size())
		}
	}
	return n
}
