package repair

import (
	"errors"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/node/shard"
	"millrace/partition"
)

// salvagePoll is how often awaitSalvage checks a partition.
const salvagePoll = 50 * time.Millisecond

// Verify verifies the segments of a shard, waits for the salvage of the corrupt ones, and reports whether it has read
// them all before the deadline.
func (f *Filler) Verify(local *shard.Shard, deadline host.Instant) bool {
	var logs []scrubbedLog
	for _, place := range local.Places() {
		logs = append(logs, scrubbedLog{local, place.Log})
	}
	finished := true
	for _, l := range logs {
		finished = f.scrubber.verifyUntil(l, deadline) && finished
	}
	for _, l := range logs {
		f.awaitSalvage(fillRequest{local, l.log.ID()}, deadline)
	}
	return finished
}

// verifyUntil verifies a replica without the scrub's rate limit, and reports whether each segment has proved to be
// either valid or corrupt before the deadline.
func (c *Scrubber) verifyUntil(l scrubbedLog, deadline host.Instant) bool {
	inTime, conclusive := true, true
	proceed := func(int) bool {
		inTime = c.o.Host.Clock.Now() < deadline && !c.o.Tasks.Stopped()
		return inTime
	}
	files, _ := l.log.Files() // a dropped log has none
	for _, file := range files {
		err := l.log.Verify(file.Base, file.Generation, proceed)
		c.handleResult(l, file.Base, file.Generation, err)
		if !inTime {
			return false
		}
		if err != nil && !errors.Is(err, partition.ErrCorrupt) {
			conclusive = false
		}
	}
	return conclusive && !l.log.View().Dropped
}

// awaitSalvage waits until the valid batches of a partition's corrupt segments are readable again. Before that, its
// holes cover those segments entirely, which overstates the loss.
func (f *Filler) awaitSalvage(o fillRequest, deadline host.Instant) {
	clock := f.o.Host.Clock
	for clock.Now() < deadline && !f.o.Tasks.Stopped() && !f.isSalvaged(o) {
		clock.Sleep(salvagePoll)
	}
}

// isSalvaged reports whether awaitSalvage is done. It requests the checkpoint that makes salvaged batches readable.
func (f *Filler) isSalvaged(o fillRequest) bool {
	l, ok := f.askMissing(o)
	defer l.Release()
	if !ok || l.Log == nil || l.Whole || len(l.Damaged) == 0 {
		return true
	}
	j, ok := f.known.Load().Get(o.key())
	if !ok {
		return false
	}
	salvaged := *j.salvagedFiles.Load()
	for _, d := range l.Damaged {
		if !slices.Contains(salvaged, [2]int64{d.Info().Base, d.Info().Generation}) {
			return false
		}
	}
	if holes.Set(l.Wanted).Covers(l.Log.View().Holes()) {
		return true
	}
	f.o.Node.RequestCheckpoint()
	return false
}
