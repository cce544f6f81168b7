package host

import (
	"errors"
	"io"
)

// Errors of a Conn. They are wrapped; use errors.Is.
var (
	ErrTimeout = errors.New("deadline passed")
	ErrReset   = errors.New("connection lost")
	ErrRefused = errors.New("connection refused")
)

// Part is a piece of what is sent: bytes, or a range of a file.
//
// A file range is sent by reference: the connection refers to the file's cached pages until the peer has read them, which may be
// long after Send has returned and after the process has ended (sendfile(2)). Until then the range must not be truncated or
// overwritten with other bytes; see Detacher. Renaming, closing and removing the file are safe.
type Part struct {
	Bytes []byte
	File  File
	Off   int64
	Len   int64
	// Copy sends the file range by value, so that the file may change once Send has returned.
	Copy bool
}

// Size is the number of bytes that the part puts on the wire.
func (p Part) Size() int64 {
	if p.File != nil {
		return p.Len
	}
	return int64(len(p.Bytes))
}

// Transport makes connections.
type Transport interface {
	// Listen opens a listener. Port 0 chooses a free port; see Listener.Addr.
	Listen(addr string) (Listener, error)
	// Dial connects, or fails at the deadline with ErrTimeout, or with ErrRefused.
	Dial(addr string, deadline Instant) (Conn, error)
}

// TryListen returns the error that Listen would return now. A transport with a method TryListen finds it without listening.
// A client that could connect for a moment would take the broker for started, and be refused next.
func TryListen(t Transport, addr string) error {
	if own, ok := t.(interface{ TryListen(addr string) error }); ok {
		return own.TryListen(addr)
	}
	l, err := t.Listen(addr)
	if err != nil {
		return err
	}
	return l.Close()
}

// Listener accepts connections. Close ends a pending Accept with ErrClosed.
type Listener interface {
	Accept() (Conn, error)
	Addr() string
	Close() error
}

// Conn is a reliable ordered stream of bytes. One task may read while another sends; Close may come from any task and
// ends both with ErrClosed.
type Conn interface {
	// Read returns at least one byte, or io.EOF when the peer has ended its stream cleanly.
	io.Reader
	// Send sends the parts in order and returns when they have been handed over: bytes may be reused, files closed and
	// removed, but not modified (see Part).
	// Short sends are errors. The range of a file part must exist; the bytes are read late, while sending.
	Send(parts ...Part) (int64, error)
	// SetReadDeadline makes pending and later Reads fail with ErrTimeout after the instant; Never removes it.
	SetReadDeadline(Instant)
	// SetSendDeadline is the same for Send. After a Send that timed out the stream is broken and must be closed.
	SetSendDeadline(Instant)
	// LocalAddr and RemoteAddr are "host:port". LocalAddr is the address that the client dialled.
	LocalAddr() string
	RemoteAddr() string
	// Identity names the authenticated peer, "" when nobody asked.
	Identity() string
	Close() error
}

// EmptyIdentity is the Identity of a client whose certificate has an empty subject. Unlike one without a certificate, it is not
// anonymous.
const EmptyIdentity = "\x00"

// Resetter is a Conn that can end in such a way that the peer sees a reset, not a clean end. Who needs it asks for it, and closes where
// it is missing.
type Resetter interface{ Reset() error }
