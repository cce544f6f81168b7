package hosted

import (
	"fmt"
	"slices"

	"millrace/node/shard/internal/entry"
)

// payloadCursor reads the payload of an entry batch by batch.
type payloadCursor struct {
	parts [][]byte
	// lost is set if there are no parts because staged bytes are corrupt or missing.
	lost bool
}

// take returns the next n bytes.
func (c *payloadCursor) take(n int) ([]byte, error) {
	for len(c.parts) > 0 && len(c.parts[0]) == 0 {
		c.parts = c.parts[1:]
	}
	if len(c.parts) > 1 && len(c.parts[0]) < n { // a payload from a peer may be split in the middle of a batch
		c.parts = [][]byte{slices.Concat(c.parts...)}
	}
	if len(c.parts) == 0 || len(c.parts[0]) < n {
		return nil, fmt.Errorf("%w: the payload is shorter than its descriptors specify", entry.ErrMalformed)
	}
	b := c.parts[0][:n:n]
	c.parts[0] = c.parts[0][n:]
	return b, nil
}

// takeUnlessLost is take, but returns no bytes of a payload that is lost.
func (c *payloadCursor) takeUnlessLost(n int) ([]byte, error) {
	if c.lost {
		return nil, nil
	}
	return c.take(n)
}
