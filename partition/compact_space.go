package partition

import "millrace/node/host"

// CompactionUsage is the disk usage of all compactions of a node.
type CompactionUsage struct {
	// Output is the size of the new files that are not installed yet. Replaced is the size of the old files that they
	// have replaced, and that are not deleted yet.
	Output, Replaced int64
	// Read and Written count the bytes of both passes since the node started.
	Read, Written int64
}

// Temporary returns the disk space that is in use only until the running compactions are installed.
func (u CompactionUsage) Temporary() int64 { return u.Output + u.Replaced }

// CompactionUsage returns the current usage. Any task may call it.
func (s *Shared) CompactionUsage() CompactionUsage {
	// Output is loaded first, because an installation charges Replaced before it releases Output.
	return CompactionUsage{
		Output: s.compactionOutput.Load(), Replaced: s.compactionReplaced.Load(),
		Read: s.compactionRead.Peek(), Written: s.compactionWritten.Peek(),
	}
}

// spaceCharge is the part of a counter of CompactionUsage that one segment's file accounts for. Whoever may set
// segment.deleteOnRelease may use it.
type spaceCharge struct {
	counter *host.Counter
	bytes   int64
}

func (c *spaceCharge) add(counter *host.Counter, bytes int64) {
	c.counter = counter
	c.bytes += bytes
	counter.Add(bytes)
}

func (c *spaceCharge) release() {
	if c.counter != nil {
		c.counter.Add(-c.bytes)
		*c = spaceCharge{}
	}
}
