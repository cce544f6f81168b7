package wasmtest

import (
	"fmt"
	"slices"
)

// keptBytes is how much of the start of a test's output is kept, and how much of its end.
const keptBytes = 4 << 20

// clipped is output without its middle, if it is very long. A loop that logs would otherwise fill the host's memory.
type clipped struct {
	start, end []byte
	total      int64
}

func (c *clipped) add(p []byte) {
	c.total += int64(len(p))
	n := min(len(p), keptBytes-len(c.start))
	c.start, c.end = append(c.start, p[:n]...), append(c.end, p[n:]...)
	if len(c.end) > 2*keptBytes {
		c.end = append(c.end[:0], c.end[len(c.end)-keptBytes:]...)
	}
}

func (c *clipped) bytes() []byte {
	if c.total <= 2*keptBytes {
		return append(c.start, c.end...)
	}
	gap := fmt.Appendf(nil, "\n[%d bytes of output are left out]\n", c.total-2*keptBytes)
	return slices.Concat(c.start, gap, c.end[len(c.end)-keptBytes:])
}
