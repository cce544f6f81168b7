package server

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"
)

func beforeLogin(key int16) bool { return key == 1 || key == 17 || key == 18 || key == 36 }

// token is a frame without a header.
func token(s string) []byte { return append(binary.BigEndian.AppendUint32(nil, uint32(len(s))), s...) }

func answered(t *testing.T, c net.Conn, request []byte) bool {
	t.Helper()
	c.Write(request)
	_, err := io.ReadFull(c, make([]byte, len(request)))
	return err == nil
}

func TestBeforeTheLogin(t *testing.T) {
	s, _ := startGuarded(t, Options{BeforeLogin: beforeLogin, StrangerBytes: 100 << 10}, Login)
	for name, c := range map[string]struct {
		requests [][]byte
		refused  bool // the last of them
	}{
		"another API":            {[][]byte{frame(0, 1, 20)}, true},
		"logs in":                {[][]byte{frame(18, 1, 20), frame(36, 2, 20), frame(0, 3, 20), frame(0, 4, 600<<10)}, false},
		"a large token":          {[][]byte{frame(36, 1, 90<<10)}, false},
		"larger than all may be": {[][]byte{frame(36, 1, 200<<10)}, true},
		"larger than one may be": {[][]byte{frame(36, 1, 600<<10)}, true},
		"bare tokens":            {[][]byte{frame(17, 1, 20), token(""), token("a"), token("in"), frame(0, 3, 20)}, false},
		"bare tokens, one large": {[][]byte{frame(17, 1, 20), token(string(make([]byte, 50<<10)))}, false},
		"too many at once":       {[][]byte{slices.Concat(frame(1, 1, 20), frame(18, 1, 20), frame(18, 1, 20), frame(18, 1, 20), frame(18, 1, 20), frame(18, 1, 20))}, true},
	} {
		t.Run(name, func(t *testing.T) {
			conn := dial(t, s)
			for i, r := range c.requests {
				refused := c.refused && i == len(c.requests)-1
				if answered(t, conn, r) == refused {
					t.Errorf("request %d: refused is %v", i, !refused)
				}
			}
		})
		awaitUnauthenticatedBytes(t, s, 0)
	}
}

func awaitUnauthenticatedBytes(t *testing.T, s *Server, want int64) {
	t.Helper()
	for end := time.Now().Add(time.Minute); s.unauthenticatedBytes.Load() != want; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d bytes are charged to unauthenticated clients, want %d", s.unauthenticatedBytes.Load(), want)
		}
	}
}

// TestCompleteFramesStayCharged has an unauthenticated client whose large request waits for its response.
func TestCompleteFramesStayCharged(t *testing.T) {
	s, _ := startGuarded(t, Options{BeforeLogin: beforeLogin, StrangerBytes: 100 << 10}, Login)
	waiting := dial(t, s)
	waiting.Write(frame(1, 1, 90<<10))
	for end := time.Now().Add(time.Minute); s.Numbers.BytesIn.Load() == 0 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	if n := s.Requests.Used(); n != 0 {
		t.Errorf("it takes %d bytes from authenticated clients, want 0", n)
	}
	if answered(t, dial(t, s), frame(18, 1, 90<<10)) {
		t.Error("a second large request was served, want it refused")
	}
	if !answered(t, dial(t, s), frame(36, 1, 200)) {
		t.Error("a small request was refused, want it served")
	}
	waiting.Close()
	awaitUnauthenticatedBytes(t, s, 0)
}
