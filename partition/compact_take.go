package partition

import (
	"slices"
)

// pendingCompaction holds the compaction marks that take effect when a compaction's files join the log.
type pendingCompaction struct {
	marks []CleanMark
	// begun is true if the pending checkpoint includes the compaction.
	begun bool
}

// TakeCompaction accepts the output of a run or of one of its steps, which joins the log once the next checkpoint to begin is durable. Output
// entirely below the log start is discarded. If another compaction is pending, an input segment was lost, or the log
// was repaired or closed during the run, it abandons the output and returns false. Only the owner calls it.
func (l *Log) TakeCompaction(c *Compaction) bool {
	c.unpin(len(c.pins))
	outdated := c.log != l || l.closed || l.dropped || l.incarnation != c.view.incarnation
	if outdated || l.compaction != nil || !l.hasInputs(c.outputs) {
		c.Abandon()
		return false
	}
	if len(c.outputs) > 0 {
		l.compactionReach = max(l.compactionReach, c.end)
	}
	if c.complete && c.LetsGo() {
		l.expiredBelow = c.options.Safe
	}
	fills := slices.Clip(l.fills)
	for _, out := range c.outputs {
		if out.info.End <= l.logStart {
			out.abandon()
			continue
		}
		fills = append(fills, &pendingFill{seg: out.seg, info: out.info, replaces: out.replaces, aborted: out.aborted})
		out.seg = nil
	}
	c.outputs = nil
	l.fills = fills
	marks := addMark(l.marks, c.compactedTo, c.config.horizon(c.wall), c.wall)
	l.compaction = &pendingCompaction{marks: marks}
	l.dirty = true
	l.Publish()
	return true
}

// hasInputs reports whether every segment that outputs replace is still in the log, or entirely below the log start.
func (l *Log) hasInputs(outputs []*compactionOutput) bool {
	for _, out := range outputs {
		for _, r := range out.replaces {
			sameSegment := func(other *rolledSegment) bool { return other.seg == r.seg }
			if r.info.End > l.logStart && !slices.ContainsFunc(l.rolled, sameSegment) {
				return false
			}
		}
	}
	return true
}

// invalidateMarks records that the log may have uncompacted records from offset on.
func (l *Log) invalidateMarks(offset int64) {
	l.incarnation++
	l.marks = marksBelow(l.marks, offset)
	if l.compaction != nil {
		l.compaction.marks = marksBelow(l.compaction.marks, offset)
	}
}
