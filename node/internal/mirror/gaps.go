package mirror

import (
	"fmt"
	"time"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// gapGuard decides whether a partition may continue over offsets that the source has compacted away. They may have had a
// tombstone or a transaction marker, once the source was ahead for longer than delete.retention.ms.
type gapGuard struct {
	// current is the last time at which nothing could have been missed, or 0.
	current host.Instant
	// compared means that a comparison has passed, and nothing was appended since. It has read the source up to comparedTo.
	compared   bool
	comparedTo int64
	// repeat asks for another comparison at comparedTo, because the source may have compacted again.
	repeat bool
	// outdated is the reason for which the partition needs a new copy.
	outdated error
}

// admits reports whether fetched batches may be appended at once. If they skip offsets that may have held a tombstone or a
// marker, the caller must run checkState first. It updates c.gaps.
func (f *fetcher) admits(c *cursor, step *shard.Import, sourceEnd int64) bool {
	s := gapStep{from: step.From, to: step.To, sourceEnd: sourceEnd, asked: f.asked}
	s.emptyLog = max(c.log.View().LogStart, step.LogStart) >= step.From
	return c.gaps.admits(s, func() bool { return hasGap(step) && f.mayHaveExpired(c) })
}

// gapStep is what a gapGuard needs to know of a fetch response, which was requested at the instant asked.
type gapStep struct {
	from, to, sourceEnd int64
	// emptyLog means that no record is left before the step, so that a missed tombstone has nothing to delete.
	emptyLog bool
	asked    host.Instant
}

// admits is the decision of fetcher.admits. suspicious reports whether the step has a gap that is old enough to matter.
func (g *gapGuard) admits(s gapStep, suspicious func() bool) bool {
	if !s.emptyLog && !g.compared && s.to > s.from {
		g.repeat = g.repeat || suspicious()
		// The last comparison has covered the offsets below comparedTo.
		if g.repeat && s.to >= g.comparedTo {
			return false
		}
	}
	caughtUp := s.to >= s.sourceEnd
	if s.emptyLog || caughtUp {
		g.current = s.asked
	}
	if s.to > s.from || caughtUp {
		g.compared = false
	}
	return true
}

func (f *fetcher) mayHaveExpired(c *cursor) bool {
	if c.position > c.end && c.log.View().LastStable < c.end { // retention may have deleted a marker
		return true
	}
	margin := min(f.config(c).DeleteRetentionMs/2, time.Hour.Milliseconds()) // the source's config may have changed
	return c.gaps.current == 0 || f.now().Sub(c.gaps.current).Milliseconds() >= margin
}

func hasGap(step *shard.Import) bool {
	records := int64(0)
	_ = batch.Batches(step.Batches, func(h *batch.Header, _ []byte) error { // stepOf has parsed them
		records += int64(h.Count)
		return nil
	})
	return records < step.To-step.From
}

// checkState starts a comparison of what the partition has with the source. If something was missed, it pauses the partition,
// or with replace has it copied again.
func (f *fetcher) checkState(c *cursor, replace bool) {
	retention := f.config(c).DeleteRetentionMs
	f.startTask(c, noteComparing, func() error {
		client, began := f.runner.client(f.group, f.link.Load().Source), f.now()
		defer client.Close()
		x := stateComparison{source: sourceLog{f.runner, client, c.from}, log: c.log, deleteRetention: retention}
		difference, err := x.run()
		switch {
		case err != nil:
			return err
		case difference == "":
			c.gaps = gapGuard{current: began, compared: true, comparedTo: x.sourceEnd}
			return nil
		case replace:
			return f.replace(c.assignment)
		}
		f.update(c.log.ID(), func(p *progress) { p.outdated = true })
		c.gaps.outdated = fmt.Errorf("%w (%s): `millrace mirror resume %s` copies the partition again", errOutdated, difference, f.name)
		return c.gaps.outdated
	})
}
