package server

import (
	"errors"
	"time"

	"millrace/node/host"
)

const (
	// burstBytes is the most that one read of a burst takes, and burstFrame the largest request that counts as small.
	burstBytes = 16 << 10
	burstFrame = burstBytes / 4
	// burstInterval is how long a connection keeps a buffer for the next burst.
	burstInterval = 100 * time.Millisecond
)

// burstReader is the read task's state for a client that sends several small requests at a time. Such a burst should cost one
// read and one write.
type burstReader struct {
	active bool
	// buffer has the bytes of the last read, and Connection.unread is its end. It is nil if that is in Connection.ahead.
	buffer *host.Buffer
}

// noteIncomplete is called for a frame that needs another read. If it is small, others have probably filled the last one.
func (b *burstReader) noteIncomplete(size int) {
	b.release()
	b.active = size <= burstFrame
}

func (b *burstReader) release() {
	if b.buffer != nil {
		b.buffer.Release()
		b.buffer = nil
	}
}

// readBurst reads into a buffer that the frames can share. If nothing arrives soon, it gives the buffer back and returns nil.
func (c *Connection) readBurst() error {
	h, b := &c.server.host, &c.burst
	b.release()
	c.conn.SetReadDeadline(h.Clock.Now().Add(burstInterval))
	if c.Closing() {
		return errDraining
	}
	b.buffer = h.Buffers.Get(burstBytes)
	n, err := c.conn.Read(b.buffer.Bytes())
	b.buffer.Resize(n)
	c.unread = b.buffer.Bytes()
	if n <= len(c.ahead) { // a few bytes must not hold the whole buffer
		c.unread = append(c.ahead[:0], c.unread...)
		b.release()
	}
	b.active = n > 0
	if n > 0 || errors.Is(err, host.ErrTimeout) {
		return nil
	}
	return err
}

// sliceFrame consumes the next frame without a copy. It returns nil unless the burst's buffer has all of it.
func (c *Connection) sliceFrame(size int) *host.Buffer {
	buffer := c.burst.buffer
	if buffer == nil || len(c.unread) < 4+size {
		return nil
	}
	from := len(buffer.Bytes()) - len(c.unread) + 4
	c.unread = c.unread[4+size:]
	return buffer.Slice(from, from+size)
}
