package mirror

import (
	"cmp"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
)

const (
	// The status shows a forwarded write's wait from notedWait on, and health warns from slowWait on. Both do so for
	// waitMemory.
	notedWait  = time.Second
	slowWait   = 3 * time.Second
	waitMemory = 15 * time.Second
	// quotaMemory is for how long after a throttled fetch the source's quota counts as exhausted.
	quotaMemory = 30 * time.Second
	// At most maxUrgentFetches, of urgentBytes each, precede a fetch of all partitions, so that the others advance too.
	maxUrgentFetches = 8
	urgentBytes      = 256 << 10
)

// recentWait is the longest recent wait of a partition's forwarded writes.
type recentWait struct {
	length time.Duration
	at     host.Instant
}

func (w recentWait) asOf(now host.Instant) time.Duration {
	if now.Sub(w.at) > waitMemory {
		return 0
	}
	return w.length
}

// noteWait records the age of the lane's oldest batch. It does not wait for a result, which may never come.
func (l *lane) noteWait(image *catalog.Image) {
	now := l.now()
	oldest := now
	for _, batches := range [][]*forwardedBatch{l.written, l.sending, l.queued} {
		if len(batches) > 0 {
			oldest = min(oldest, batches[0].arrived)
		}
	}
	age := now.Sub(oldest)
	if age < notedWait || now.Sub(l.waitNoted) < planEvery {
		return
	}
	l.waitNoted = now
	link := l.rollingOf(image, l.id.Topic)
	if link == nil {
		return
	}
	r, err := l.runnerOf(link.Link)
	if err != nil {
		return
	}
	r.update(l.id, func(p *progress) {
		if age >= p.wait.asOf(now) {
			p.wait = recentWait{age, now}
		}
	})
}

// awaited reports whether writes wait for the partition's next fetch: for their import, or for it to catch up.
func (f *forwarding) awaited(now host.Instant) bool {
	blocked := f.blocked != 0 && now.Sub(f.blocked) < notedWait
	return blocked || f.inFlight.Load() > 0
}

// rationed reports whether forwarded writes compete with the copy for a quota.
func (f *fetcher) rationed() bool {
	return f.throttled != 0 && f.now().Sub(f.throttled) <= quotaMemory && f.link.Load().rolls()
}

// dueFirst returns the cursors to compare now. A comparison reads batches too, so under a quota those with waiting
// writes do not share a turn with the others.
func (f *fetcher) dueFirst() []*cursor {
	due := f.due()
	if !f.rationed() {
		return due
	}
	if awaited := f.awaitedAmong(due); len(awaited) > 0 {
		return awaited
	}
	return due
}

// fetchAwaited brings the partitions with waiting writes up to date while a quota throttles the mirror. In a common
// fetch, a backfill would take most of the quota, and each acknowledgement would wait for many throttle times.
func (f *fetcher) fetchAwaited() {
	if !f.rationed() {
		return
	}
	limits := f.limits()
	limits.Bytes, limits.Wait = min(limits.Bytes, urgentBytes), 0
	for range maxUrgentFetches {
		awaited := slices.DeleteFunc(f.awaitedAmong(f.cursors), func(c *cursor) bool { return !c.ready })
		if len(awaited) == 0 || f.group.Stopped() || f.fetch(nil, limits, awaited) {
			return
		}
	}
}

// awaitedAmong returns the partitions with waiting writes, those with the least backlog first.
func (f *fetcher) awaitedAmong(cursors []*cursor) (all []*cursor) {
	backlogs := map[*cursor]int64{}
	for _, c := range cursors {
		f.update(c.log.ID(), func(p *progress) {
			if p.forwarding != nil && p.forwarding.awaited(f.now()) {
				all = append(all, c)
				backlogs[c] = p.sourceEnd - c.position
			}
		})
	}
	slices.SortStableFunc(all, func(a, b *cursor) int { return cmp.Compare(backlogs[a], backlogs[b]) })
	return all
}
