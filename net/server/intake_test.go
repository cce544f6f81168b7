package server

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/node/host"
)

func TestFloodWaitsInTheAcceptQueue(t *testing.T) {
	if err := floodSlowRegistry(); err != nil {
		t.Error(err)
	}
}

// floodSlowRegistry dials several listeners faster than the registry decides, as on a broker that is short of CPU.
func floodSlowRegistry() error {
	const maxAccepted, maxConnections, listeners, dials = 4, 3, 8, 100
	var server *simulated
	var decided, mostWaiting int64
	slowBounds := func() Bounds {
		server.h.Clock.Sleep(10 * time.Millisecond)
		mostWaiting = max(mostWaiting, server.Numbers.Accepted.Load()-decided)
		decided++
		return Bounds{MaxConnections: maxConnections, MaxPerAddress: dials}
	}
	options := Options{MaxAccepted: maxAccepted, Bounds: slowBounds}
	return simulate(options, make([]Listener, listeners), func(s *simulated) error {
		server = s
		var flood []host.Conn
		for i := range dials {
			flood = append(flood, s.dialListener(i%listeners))
		}
		s.h.Clock.Sleep(2 * time.Second)
		if got, want := mostWaiting, int64(maxAccepted+listeners); got > want {
			return fmt.Errorf("got %d accepted connections that no limit counts, want at most %d", got, want)
		}
		if got, want := s.Numbers.Refused.Load(), int64(dials-maxConnections); got != want {
			return fmt.Errorf("got %d refused connections, want %d", got, want)
		}
		for _, c := range flood {
			c.Close()
		}
		s.settle()
		if !s.dial().served(0) {
			return errors.New("got no response after the flood, want one")
		}
		return nil
	})
}

func TestHeldConnectionsAreLimited(t *testing.T) {
	options := Options{MaxAccepted: 1, Hold: func(string) time.Duration { return time.Second }}
	inSimulator(t, options, nil, func(s *simulated) error {
		held, excess := s.dial(), s.dial()
		if !excess.closedWithin(100 * time.Millisecond) {
			return errors.New("got a second held connection, want it closed at once")
		}
		if held.closedWithin(100 * time.Millisecond) {
			return errors.New("got the first connection closed at once, want it held")
		}
		return nil
	})
}
