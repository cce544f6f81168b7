package holds

import (
	"time"

	"millrace/node/host"
	"millrace/node/internal/core"
)

const (
	// watchEvery is the time between two checks of the disk, and between two reports.
	watchEvery = time.Second
	// A fast producer can use up a headroom below smallHeadroom between two checks. So they are closeWatchEvery apart
	// while the disk is not low yet, but its holds are substantial.
	smallHeadroom   = 4 << 30
	closeWatchEvery = 100 * time.Millisecond
	// freeingTime is how long the leaders get to delete what a queue has released, and this broker to remove the files.
	freeingTime = 5 * time.Second
)

// watch is the state of the task that reports on this broker's disk.
type watch struct {
	*Service
	// last is the report in force, and held what the queues held then.
	last diskReport
	held int64
	// Until freeingUntil, released records may still take their space.
	freeingUntil host.Instant
	// Until withdrawUntil, another broker may have a report that is no longer in force.
	withdrawUntil host.Instant
}

func (w *watch) run() {
	g := w.tasks.Tasks()
	// A report from before a restart may still be in force.
	w.withdrawUntil = w.broker.Host.Clock.Now().Add(2 * watchEvery)
	for g.Sleep(w.check()) {
	}
}

// check reports on the disk if it is low, and returns the time until the next check.
func (w *watch) check() time.Duration {
	b := w.broker
	headroom, low := b.Store.Headroom()
	if len(w.last.Refused) > 0 {
		low += low / 2 // the WAL and other topics grow and shrink, which must not end a refusal again and again
	}
	if headroom >= max(low, smallHeadroom) {
		w.report(diskReport{})
		return watchEvery
	}
	volume, held := b.Store.Volumes()[0], b.Store.Retention.Held(b.Store.Catalog())
	r := diskReport{Full: volume.Full, Holders: core.HoldersOf(held), Refused: refusedTopics(held, volume.Total)}
	if headroom >= low {
		w.report(diskReport{})
		if len(r.Refused) == 0 {
			return watchEvery
		}
		b.Store.CheckSpaceSoon()
		return closeWatchEvery
	}
	_, bytes := byTopic(held)
	now := b.Host.Clock.Now()
	if bytes < w.held && len(w.last.Refused) > 0 {
		w.freeingUntil = now.Add(freeingTime)
	}
	w.held = bytes
	if now < w.freeingUntil {
		b.Store.Retention.FreeDeleted()
		// The producers have waited with their records, which the disk can take only once the files are gone.
		if len(r.Refused) < len(w.last.Refused) {
			r = w.last
		}
	}
	w.report(r)
	return watchEvery
}

// report puts a report in force on all brokers.
func (w *watch) report(r diskReport) {
	b := w.broker
	now := b.Host.Clock.Now()
	w.logChange(&r)
	r.Broker = b.Config.NodeID
	w.last = r
	if len(r.Holders) > 0 {
		w.withdrawUntil = now.Add(reportLasts)
	}
	if now < w.withdrawUntil {
		w.receiveDisk(now, &r)
		w.send(callDisk, &r)
	}
}

func (w *watch) logChange(r *diskReport) {
	switch log := w.broker.Host.Log; {
	case len(r.Refused) > len(w.last.Refused):
		log.Warn("disk space is low: rejecting produce requests for the partitions whose queues hold back the most",
			"topics", len(r.Refused), "holders", r.Holders.String())
	case len(r.Refused) == 0 && len(w.last.Refused) > 0:
		log.Info("accepting produce requests for the partitions of queues again")
	case r.Full && !w.last.Full && len(r.Holders) > 0:
		log.Warn("retention holds keep a part of the full disk", "holders", r.Holders.String())
	}
}
