package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// windowBytes is how much a stream holds before a write blocks.
const windowBytes = 256 << 10

// stream is one direction of a connection.
type stream struct {
	mu             sync.Mutex
	changed        sync.Cond
	unread         bytes.Buffer
	reader, writer side
	// reset is set if the writer aborted the connection.
	reset bool
	// writing keeps the bytes of concurrent writes apart. A mutex would not block durably.
	writing bool
}

type side struct {
	closed   bool
	deadline time.Time
}

// err returns why the side cannot be used now.
func (s *side) err() error {
	switch {
	case s.closed:
		return net.ErrClosed
	case !s.deadline.IsZero() && !time.Now().Before(s.deadline):
		return os.ErrDeadlineExceeded
	}
	return nil
}

func newStream() *stream {
	s := &stream{}
	s.changed.L = &s.mu
	return s
}

func (s *stream) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.changed.Broadcast()
}

// wait returns after a change, or at the deadline.
func (s *stream) wait(deadline time.Time) {
	if !deadline.IsZero() {
		defer time.AfterFunc(time.Until(deadline), func() { s.update(func() {}) }).Stop()
	}
	s.changed.Wait()
}

func (s *stream) read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch err := s.reader.err(); {
		case err != nil:
			return 0, err
		case s.reset:
			return 0, os.NewSyscallError("read", syscall.ECONNRESET)
		case s.unread.Len() > 0 || len(p) == 0:
			if s.writing {
				s.changed.Broadcast()
			}
			return s.unread.Read(p)
		case s.writer.closed:
			return 0, io.EOF
		}
		s.wait(s.reader.deadline)
	}
}

func (s *stream) write(p []byte) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.writing {
		s.changed.Wait()
	}
	s.writing = true
	defer func() {
		s.writing = false
		s.changed.Broadcast()
	}()
	for {
		if err := s.writer.err(); err != nil {
			return n, err
		}
		if s.reader.closed {
			return n, os.NewSyscallError("write", syscall.EPIPE)
		}
		fits := min(len(p)-n, windowBytes-s.unread.Len())
		s.unread.Write(p[n : n+fits])
		if n += fits; n == len(p) {
			return n, nil
		}
		if fits > 0 {
			s.changed.Broadcast()
		}
		s.wait(s.writer.deadline)
	}
}

// conn is one end of a connection.
type conn struct {
	in, out       *stream
	local, remote address
}

func (c *conn) failure(op string, err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return &net.OpError{Op: op, Net: "tcp", Source: c.local, Addr: c.remote, Err: err}
}

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.in.read(p)
	return n, c.failure("read", err)
}

func (c *conn) Write(p []byte) (int, error) {
	n, err := c.out.write(p)
	return n, c.failure("write", err)
}

func (c *conn) end(reset bool) {
	c.in.update(func() { c.in.reader.closed, c.in.unread = true, bytes.Buffer{} })
	c.out.update(func() {
		if !c.out.writer.closed {
			c.out.writer.closed, c.out.reset = true, reset
		}
	})
}

func (c *conn) Close() error {
	c.end(false)
	return nil
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.reader.deadline = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.update(func() { c.out.writer.deadline = t })
	return nil
}
