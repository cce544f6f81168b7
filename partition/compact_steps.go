package partition

import (
	"errors"
	"maps"
	"slices"
)

// errNoSpace stops the writing of an output that has outgrown CompactOptions.Space.
var errNoSpace = errors.New("not enough free disk space")

// stepBytes returns how much input one step of a compaction covers. Each step costs a checkpoint, so it has more
// segments if they are small.
func (c *CompactionConfig) stepBytes() int64 {
	segment := c.groupBytes()
	return max(2*segment, min(4*segment, 16<<20))
}

// compactGroups performs the second pass, oldest group first.
//
// Every prefix of the steps leaves a valid log. A record is removed either in favor of a later one that stays, or as a
// tombstone below the previous mark, whose values an earlier run has removed. A marker is removed only if the pass has
// met no batch of its transaction.
func (c *Compaction) compactGroups() error {
	groups := c.view.groups(c.end, c.config, c.options.MergeMs)
	wanted := c.wantedGroups(groups)
	for i, g := range groups {
		var err error
		if wanted[i] {
			err = c.processGroup(g)
		}
		if errors.Is(err, errNoSpace) {
			c.recordSkipped(g.bytes())
			return nil // c.open is unknown after a partial scan
		}
		if err != nil {
			return err
		}
		c.unpin(len(g))
	}
	c.complete = c.stats.Needed == 0
	return nil
}

// wantedGroups reports for each group whether the second pass must read it. New keys can supersede records anywhere.
// Without them only delete horizons matter, and the transactional batches that precede a marker.
func (c *Compaction) wantedGroups(groups []segmentGroup) []bool {
	wanted := make([]bool, len(groups))
	markersFollow := false
	for i, g := range slices.Backward(groups) {
		transactional := slices.ContainsFunc(g, func(r *rolledSegment) bool { return r.info.Transactional })
		due := slices.ContainsFunc(g, func(r *rolledSegment) bool {
			return c.mayExpire(&r.info, c.options.Safe) || r.info.Horizon > c.config.horizon(c.wall)
		})
		wanted[i] = c.backlog.Offsets > 0 || due || (transactional && markersFollow)
		markersFollow = markersFollow || (transactional && due)
	}
	return wanted
}

// processGroup compacts a group, or skips it if its output does not fit on the disk. Later groups may free enough space
// for the next run.
func (c *Compaction) processGroup(g segmentGroup) error {
	size := g.bytes()
	fits := c.fits(size)
	if !fits || c.uninstalled+size > c.config.stepBytes() {
		if err := c.installStep(); err != nil {
			return err
		}
	}
	if !fits {
		c.options.Space.Reclaim()
		fits = c.fits(size)
	}
	var err error
	switch {
	case fits:
		err = c.compactGroup(g)
	case len(g) > 1:
		return c.processSingly(g)
	default:
		err = c.compactIfOutputFits(g)
	}
	if err != nil {
		return err
	}
	c.uninstalled += size
	if c.stats.Needed == 0 {
		c.compactedTo = max(c.compactedTo, min(g[len(g)-1].info.End, c.end))
	}
	return nil
}

// processSingly compacts the segments of a group without merging them, which needs less space.
func (c *Compaction) processSingly(g segmentGroup) error {
	for i := range g {
		if err := c.processGroup(g[i : i+1]); err != nil {
			return err
		}
	}
	return nil
}

// compactIfOutputFits handles a single segment that is larger than the free space. It first computes the size of the
// output, so that it writes nothing in vain.
func (c *Compaction) compactIfOutputFits(g segmentGroup) error {
	open := maps.Clone(c.open)
	size, changed, err := c.measure(g[0])
	switch {
	case err != nil || !changed:
		return err
	case !c.fits(size):
		c.recordSkipped(size)
		return nil
	}
	c.open = open
	return c.compactGroup(g)
}

func (c *Compaction) fits(bytes int64) bool {
	return bytes == 0 || c.options.Space == nil || c.options.Space.Fits(bytes)
}

func (c *Compaction) recordSkipped(bytes int64) {
	if c.stats.Needed == 0 || bytes < c.stats.Needed {
		c.stats.Needed = bytes
	}
}

// installStep hands the files written so far to CompactOptions.Install, if there are any.
func (c *Compaction) installStep() error {
	if c.options.Install == nil || len(c.outputs) == 0 {
		return nil
	}
	step := &Compaction{log: c.log, view: c.view, backlog: c.backlog, config: c.config, wall: c.wall, options: c.options,
		end: c.end, compactedTo: c.compactedTo, outputs: c.outputs}
	c.outputs, c.uninstalled = nil, 0
	return c.options.Install(step)
}
