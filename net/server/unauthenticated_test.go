package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"millrace/node/host/machine"
)

// closed says that the server hangs up without a byte.
func closed(c net.Conn) bool {
	n, err := c.Read(make([]byte, 1))
	return n == 0 && err != nil && !os.IsTimeout(err)
}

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

func TestStrangersMakeRoom(t *testing.T) {
	if err := strangersMakeRoom(t); err != nil {
		t.Error(err)
	}
}

// strangersMakeRoom has silent clients beside one that is known.
func strangersMakeRoom(t *testing.T) error {
	s, _ := startGuarded(t, Options{BeforeLogin: beforeLogin, MaxStrangers: 3}, Login)
	known := dial(t, s)
	if answered(t, dial(t, s), frame(0, 1, 20)) {
		return errors.New("who has not logged in is served")
	}
	if !answered(t, known, frame(36, 1, 20)) {
		return errors.New("the login was refused")
	}
	for end := time.Now().Add(time.Minute); s.Numbers.Connections.Load() > 1; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			return errors.New("who was refused is still counted")
		}
	}
	var silent []net.Conn
	for range 5 {
		c := dial(t, s)
		if !answered(t, c, frame(18, 1, 20)) {
			return errors.New("a stranger is not let in")
		}
		silent = append(silent, c)
	}
	silent[0].SetDeadline(time.Now().Add(time.Second))
	if !closed(silent[0]) || answered(t, silent[1], frame(18, 1, 20)) {
		return errors.New("the oldest strangers are still there")
	}
	if !answered(t, silent[4], frame(18, 1, 20)) || !answered(t, known, frame(0, 1, 20)) {
		return errors.New("others than the oldest have gone")
	}
	if n := s.Numbers.Strangers.Load(); n != 2 {
		return fmt.Errorf("%d are counted", n)
	}
	return nil
}

// TestStrangersAreNotAwaited has clients that are silent, and ones that send a byte now and then.
func TestStrangersAreNotAwaited(t *testing.T) {
	for guard, begin := range map[Guard][]byte{Login: frame(36, 1, 300<<10)[:5000], Handshake: nil} {
		s, _ := startGuarded(t, Options{BeforeLogin: beforeLogin, StallTimeout: 100 * time.Millisecond}, guard)
		c := dial(t, s)
		c.Write(begin)
		began := time.Now()
		if !closed(c) || time.Since(began) > 5*time.Second {
			t.Errorf("guard %d: a silent one is awaited", guard)
		}
	}
}

// TestListenerHasBoundsOfItsOwn has a listener that takes one connection, beside one that takes more.
func TestListenerHasBoundsOfItsOwn(t *testing.T) {
	h, wait, err := machine.New(machine.Options{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer wait()
	var listeners []Listener
	for _, most := range []int{1, 0} {
		l, err := h.Transport.Listen("127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		listeners = append(listeners, Listener{Listener: l, MaxConnections: most, IdleTimeout: time.Duration(most) * time.Second})
	}
	s := Start(h, listeners, Options{}, func(r Request) (Finisher, error) { return &echo{r, h}, nil })
	defer func() { s.Stop(h.Clock.Now().Add(10 * time.Second)) }()
	reach := func(listener int) net.Conn {
		c, err := net.Dial("tcp", s.AddrOf(listener))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		c.SetDeadline(time.Now().Add(10 * time.Second))
		return c
	}
	first := reach(0)
	if !served(t, first) || served(t, reach(0)) {
		t.Error("one connection is let in by the first listener")
	}
	for range 2 {
		if !served(t, reach(1)) {
			t.Error("the second has no bound")
		}
	}
	if !closed(first) {
		t.Error("a silent connection of the first is not closed in its time")
	}
}
