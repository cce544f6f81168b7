package machine

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
)

// countedConn is a stream in memory that counts its calls.
type countedConn struct {
	net.Conn
	stream bytes.Buffer
	calls  int
}

func (c *countedConn) Read(p []byte) (int, error) {
	c.calls++
	return c.stream.Read(p)
}

func (c *countedConn) Write(p []byte) (int, error) {
	c.calls++
	return c.stream.Write(p)
}

func TestTLSSocketCombinesRecords(t *testing.T) {
	const records, maxCalls = 64, 64/7 + 3
	sent := make([]byte, records*(gatherUpTo+22))
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	below := &countedConn{}
	s := &tlsSocket{Conn: below}
	s.collect()
	for rest := sent; len(rest) > 0; rest = rest[len(sent)/records:] {
		if _, err := s.Write(rest[:len(sent)/records]); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.endCollecting(); err != nil || below.calls > maxCalls {
		t.Errorf("got %d writes and the error %v, want at most %d", below.calls, err, maxCalls)
	}

	below.calls = 0
	s.expected.Store(int64(len(sent)))
	var got bytes.Buffer
	_, err := io.CopyBuffer(struct{ io.Writer }{&got}, struct{ io.Reader }{s}, make([]byte, gatherUpTo))
	if err != nil || !bytes.Equal(got.Bytes(), sent) || below.calls > maxCalls {
		t.Errorf("got %d bytes in %d reads and the error %v, want the %d sent in at most %d",
			got.Len(), below.calls, err, len(sent), maxCalls)
	}
	if s.input != nil || s.output != nil {
		t.Error("the idle socket holds a buffer, want none")
	}
}
