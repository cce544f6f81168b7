package mirror

import (
	"cmp"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition"
)

// The notes of partitions that are not paused.
const (
	noteTruncating = "records that the source lacks are being removed"
	noteComparing  = "the source has compacted records that were not copied yet, and is being compared"
	noteQuota      = "a quota of the source throttles the mirror"
	noteRate       = "the mirror's rate limit applies"
	noteUncompared = "not compared with the source"
)

// pauseAfter is for how long a partition must fail before it counts as paused. An election at the source is shorter.
const pauseAfter = 2 * time.Second

// progress is what this broker has seen of a partition's source since it leads the partition.
type progress struct {
	// sourceEnd is the last known high watermark, or -1.
	sourceEnd int64
	// current is the last time at which the source had nothing that has not been fetched by now.
	current time.Time
	// confirmed is when the last fetch was sent that has found the partition to be a prefix of its source.
	confirmed host.Instant
	// surplus counts the last offsets here whose records the source does not have.
	surplus int64
	// rate is in offsets per second. Its next measurement began at the instant since, at the offset from.
	rate  float64
	since host.Instant
	from  int64
	// skipped counts the offsets that the source deleted before they were copied.
	skipped int64
	// uncomparedEnd is the log end at the last comparison for which the source had no records left, or 0.
	uncomparedEnd int64
	// writes are the last times at which sourceEnd has grown, since it was seen to be firstEnd at observedSince. They
	// are a second apart, unlike lastWrite. Forwarded writes do not count.
	writes                   []host.Instant
	firstEnd                 int64
	observedSince, lastWrite host.Instant
	// forwarding is nil unless the partition's writes are or were forwarded.
	forwarding *forwarding
	wait       recentWait

	// outdated is set once a comparison has found that a tombstone or a marker was missed.
	outdated bool

	failure error
	failing host.Instant
	logged  bool
	note    string
}

func (r *runner) update(id partition.ID, change func(*progress)) {
	r.lock.Do(func() {
		p := r.partitions[id]
		if p == nil {
			p = &progress{sourceEnd: -1}
			r.partitions[id] = p
		}
		change(p)
	})
}

// fail records why a partition makes no progress.
func (r *runner) fail(id partition.ID, err error) {
	r.failures.Add(1)
	r.update(id, func(p *progress) {
		if p.failure == nil {
			p.failing, p.logged = r.now(), false
		}
		p.failure, p.rate, p.note = err, 0, ""
		if p.paused(r.now()) && !p.logged && !r.group.Stopped() {
			p.logged = true
			name := core.PartitionName(r.broker.Store.Catalog(), catalog.PartitionID{Topic: id.Topic, Index: id.Index})
			r.broker.Host.Log.Warn("a mirrored partition is paused", "mirror", r.name, "partition", name, "reason", err)
		}
	})
}

// diverge records that the source lacks the last offsets here. Its end then says nothing about the lag.
func (p *progress) diverge(surplus int64) { p.sourceEnd, p.surplus = -1, surplus }

func (p *progress) paused(now host.Instant) bool {
	return p.failure != nil && now.Sub(p.failing) >= pauseAfter
}

// advance records a fetch response that has moved a partition from one offset to another.
func (p *progress) advance(clock host.Clock, from, to, sourceEnd int64) {
	now := clock.Now()
	switch {
	case p.sourceEnd < 0:
		p.firstEnd, p.observedSince = sourceEnd, now
	case sourceEnd > p.sourceEnd && p.forwarding == nil:
		p.noteWrite(now)
	}
	switch {
	case p.sourceEnd < 0 || to < p.from:
		p.since, p.from = now, from
	case now.Sub(p.since) >= time.Second:
		rate := float64(to-p.from) / now.Sub(p.since).Seconds()
		p.rate, p.since, p.from = (cmp.Or(p.rate, rate)+rate)/2, now, to
	}
	p.sourceEnd = max(sourceEnd, to)
	if to >= sourceEnd {
		p.current, p.note = clock.Wall(), ""
	}
}

func (p *progress) noteWrite(now host.Instant) {
	p.lastWrite = now
	if n := len(p.writes); n == 0 || now.Sub(p.writes[n-1]) >= time.Second {
		p.writes = append(p.writes[max(n+1-recentWrites, 0):], now)
	}
}
