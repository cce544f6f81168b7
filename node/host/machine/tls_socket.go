package machine

import (
	"net"
	"sync"
	"sync/atomic"
)

const (
	// socketBatchBytes is the most that one system call moves for a TLS connection.
	socketBatchBytes = 128 << 10
	// minReadAhead is the size of a read from which several records are taken from the socket at once.
	minReadAhead = 2 * gatherUpTo
)

var socketBatches = sync.Pool{New: func() any { return new([socketBatchBytes]byte) }}

// tlsSocket is the socket below crypto/tls, which reads and writes one record of 16 KiB at a time. It combines the
// records of a large transfer into few system calls, and holds a buffer only during such a transfer.
type tlsSocket struct {
	net.Conn

	// expected is how many bytes the reading task wants next. The handshake may read in another goroutine.
	expected atomic.Int64
	// unread is the rest of input. flowing is set if the last system call has filled its buffer, so that the next will
	// hardly wait.
	input   *[socketBatchBytes]byte
	unread  []byte
	flowing bool

	// writing guards output, because the reading task writes too, as when it responds to a key update.
	writing sync.Mutex
	// output is nil unless writes are being collected.
	output []byte
}

func (s *tlsSocket) Read(p []byte) (int, error) {
	if len(s.unread) == 0 {
		if s.expected.Load() < minReadAhead || !s.flowing {
			n, err := s.Conn.Read(p)
			s.flowing = n == len(p)
			return n, err
		}
		s.input = socketBatches.Get().(*[socketBatchBytes]byte)
		n, err := s.Conn.Read(s.input[:])
		s.unread, s.flowing = s.input[:n], n == socketBatchBytes
		if n == 0 {
			s.releaseInput()
			return 0, err
		}
	}
	n := copy(p, s.unread)
	if s.unread = s.unread[n:]; len(s.unread) == 0 {
		s.releaseInput()
	}
	return n, nil
}

func (s *tlsSocket) releaseInput() {
	socketBatches.Put(s.input)
	s.input, s.unread = nil, nil
}

// collect makes Write buffer its bytes until endCollecting.
func (s *tlsSocket) collect() {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.output = socketBatches.Get().(*[socketBatchBytes]byte)[:0]
}

func (s *tlsSocket) Write(p []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if len(s.output)+len(p) > cap(s.output) {
		if err := s.flush(); err != nil {
			return 0, err
		}
	}
	if len(p) > cap(s.output) {
		return s.Conn.Write(p)
	}
	s.output = append(s.output, p...)
	return len(p), nil
}

// endCollecting sends the buffered bytes. After an error the stream has a gap, so the connection must be closed.
func (s *tlsSocket) endCollecting() error {
	s.writing.Lock()
	defer s.writing.Unlock()
	err := s.flush()
	socketBatches.Put((*[socketBatchBytes]byte)(s.output[:socketBatchBytes]))
	s.output = nil
	return err
}

func (s *tlsSocket) flush() error {
	if len(s.output) == 0 {
		return nil
	}
	_, err := s.Conn.Write(s.output)
	s.output = s.output[:0]
	return err
}
