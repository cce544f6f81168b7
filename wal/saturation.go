package wal

import (
	"time"

	"millrace/node/host"
)

const (
	// A write is slow if it takes at least minSlowWrite, and slowFactor times as long as the fastest one. The factor
	// distinguishes a queue at the disk from a disk whose every write is slow.
	minSlowWrite = 5 * time.Millisecond
	slowFactor   = 4
	// A sample covers at least sampleTime. With fewer than minSampleGroups groups, the disk has stalled or this log
	// is not what keeps it busy.
	sampleTime      = 200 * time.Millisecond
	minSampleGroups = 4
	// The countermeasures remove the congestion, so only ending them shows whether they are still needed. A period of
	// saturation lasts minPeriod, or periodFactor times as long as one that ended less than minPeriod ago.
	minPeriod    = 2 * time.Second
	maxPeriod    = 32 * time.Second
	periodFactor = 4
	// A period ends early when the throughput has been below lowThroughput of its initial value for lowTime. Either the
	// load has dropped, or the countermeasures cost more than they save.
	lowThroughput = 2.0 / 3
	lowTime       = time.Second
	// Groups with less payload than smallGroupBytes exhaust a disk's operations before its bandwidth.
	smallGroupBytes = 32 << 10
	// maxGroupInterval limits how long a small group waits for further appends.
	maxGroupInterval = 2 * time.Millisecond
)

// Saturation tells which limit of the disk the log has reached. It affects performance only.
type Saturation struct {
	// Bandwidth is set if writing fewer bytes would raise the throughput.
	Bandwidth bool
	// GroupInterval is positive if the disk is short of operations. A small group starts at least that long after the
	// previous group.
	GroupInterval time.Duration
}

// publishedSaturation expires, because an idle log takes no samples.
type publishedSaturation struct {
	Saturation
	expires host.Instant
	// congested is set before saturationDetector.congestedUntil.
	congested bool
}

// Saturation returns the limits that the disk has recently reached.
func (l *Log) Saturation() Saturation {
	if cycle := l.o.SaturationCycle; cycle > 0 && time.Duration(l.host.Clock.Now())%cycle < cycle*3/4 {
		return Saturation{Bandwidth: true, GroupInterval: maxGroupInterval}
	}
	if s := l.saturation.Peek(); s.Saturation != (Saturation{}) && l.host.Clock.Now() < s.expires {
		return s.Saturation
	}
	return Saturation{}
}

// Saturated reports whether the disk has recently reached any of its limits, even if no Saturation helps against that.
func (l *Log) Saturated() bool {
	if s := l.saturation.Peek(); s.congested && l.host.Clock.Now() < s.expires {
		return true
	}
	return l.Saturation() != Saturation{} || (!l.o.IgnoreSaturation && l.o.Scheduler.Throttled())
}

// writeSample sums up consecutive group writes.
type writeSample struct {
	began           host.Instant
	slow            time.Duration // time during which a slow write was in flight
	groups, appends int
	written         // its payload includes external parts
}

func (s *writeSample) largeGroups() bool { return s.payload >= int64(s.groups)*smallGroupBytes }

// congested reports whether slow writes took a quarter of the sample's length, or half of it with large groups. Their
// countermeasure adds milliseconds to each request, which pays only if most of them wait that long anyway.
func (s *writeSample) congested(length time.Duration) bool {
	limit := length / 4
	if s.largeGroups() {
		limit = length / 2
	}
	return s.slow >= limit && s.groups >= minSampleGroups
}

// saturationDetector derives the Saturation from the latencies of group writes. The writer owns it.
type saturationDetector struct {
	Saturation
	sample       writeSample
	fastest      time.Duration
	slowUntil    host.Instant // when the last slow write ended
	wasCongested bool         // the previous sample was congested
	// backgroundDelay is that of the write that is being observed. Background work yields, so it saturates no disk.
	backgroundDelay time.Duration

	// The current or last period of saturation. period is 0 if it ended early.
	period     time.Duration
	ends       host.Instant
	throughput float64 // payload bytes per second when it began
	lowFor     time.Duration
	trial      bandwidthTrial
	// congestedUntil is until when background writes must save operations. It spans the gaps between periods, and the
	// rest after a lost trial: the disk is at its limit even if rounds do not help.
	congestedUntil host.Instant
}

// observe adds a group write, and reports whether it completed a sample.
func (d *saturationDetector) observe(began, ended host.Instant, appends int, bytes written) bool {
	took := ended.Sub(began)
	if d.fastest == 0 || took < d.fastest {
		d.fastest = took
	}
	s := &d.sample
	if took >= max(minSlowWrite, slowFactor*d.fastest)+d.backgroundDelay && ended > d.slowUntil {
		s.slow += ended.Sub(max(began, d.slowUntil))
		d.slowUntil = ended
	}
	s.groups++
	s.appends += appends
	s.add(bytes)
	if ended.Sub(s.began) < sampleTime {
		return false
	}
	d.evaluate(ended)
	d.sample = writeSample{began: ended}
	return true
}

// evaluate begins, adjusts or ends a period of saturation according to the completed sample.
func (d *saturationDetector) evaluate(now host.Instant) {
	s := &d.sample
	length := now.Sub(s.began)
	throughput := float64(s.payload) / length.Seconds()
	lost := d.Bandwidth && d.trial.loses(s.written, length, now)
	if !d.Bandwidth {
		d.trial.observeWithout(s.written, length)
	}
	resting := s.largeGroups() && now < d.trial.restUntil
	if d.Saturation != (Saturation{}) || (resting && s.congested(length)) {
		d.congestedUntil = now.Add(minPeriod)
	}
	congested := s.congested(length) && !resting
	sustained := congested && d.wasCongested
	d.wasCongested = congested

	if d.Saturation == (Saturation{}) {
		switch {
		case congested && d.period > 0 && now.Sub(d.ends) < minPeriod:
			d.period = min(periodFactor*d.period, maxPeriod)
		case sustained:
			d.period = minPeriod
		default:
			return
		}
		d.ends, d.throughput, d.lowFor = now.Add(d.period), throughput, 0
		d.adapt(length)
		return
	}
	d.lowFor += length
	if throughput >= lowThroughput*d.throughput {
		d.lowFor = 0
	}
	// Delaying groups is useless if hardly any append joins them, as with one synchronous producer.
	unshared := !d.Bandwidth && s.appends <= s.groups+s.groups/8
	switch {
	case d.lowFor >= lowTime || unshared || lost:
		d.Saturation, d.period, d.wasCongested = Saturation{}, 0, false
	case now >= d.ends:
		d.Saturation = Saturation{}
	case sustained:
		d.adapt(length)
	}
}

// adapt selects the countermeasure for a congested sample. Small groups get two thirds of the rate that the disk gave
// them, which leaves operations for segments and checkpoints.
func (d *saturationDetector) adapt(length time.Duration) {
	s := &d.sample
	if s.largeGroups() {
		d.Bandwidth = true
		return
	}
	d.GroupInterval = min(length/time.Duration(s.groups)*3/2, maxGroupInterval)
}

// observeWrite passes a durable group to the detector, and publishes the result of each sample.
func (w *writer) observeWrite(g *groupWrite) {
	if w.o.IgnoreSaturation {
		return
	}
	bytes := written{payload: g.payloadBytes, log: g.staging.size, segments: g.payloadBytes}
	if counter := w.o.SegmentBytes; counter != nil {
		total := counter.Peek()
		bytes.segments, w.segmentBytes = total-w.segmentBytes, total
	}
	w.detector.backgroundDelay = g.backgroundDelay
	if w.detector.observe(g.began, g.ended, len(g.group), bytes) {
		d := &w.detector
		w.saturation.Store(&publishedSaturation{d.Saturation, g.ended.Add(lowTime), g.ended < d.congestedUntil})
	}
}

// delaysGroup reports whether the backlog waits for further appends, and if so sets w.delayedUntil.
func (w *writer) delaysGroup() bool {
	interval := w.Saturation().GroupInterval
	if interval == 0 || w.closing {
		return false
	}
	now, due := w.host.Clock.Now(), w.lastGroup.Add(interval)
	if now < due && payloadBytes(w.backlog) < 4*smallGroupBytes {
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
