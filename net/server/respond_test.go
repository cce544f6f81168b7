package server

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node/host"
)

// Ready holds for every key but the one that waits.
func (e *echo) Ready() bool { return e.r.Key != 1 }

func TestReadyResponsesAreNotHeldBack(t *testing.T) {
	if err := pipelineResponses(); err != nil {
		t.Error(err)
	}
}

// pipelineResponses sends runs of requests at once. Whatever follows a response, it must arrive whole, in order and without delay.
func pipelineResponses() error {
	return simulate(Options{}, nil, func(s *simulated) error {
		for name, last := range map[string][]byte{
			"nothing": nil, "a request that waits": frame(1, 9, 20), "a request without a response": frame(3, 9, 20),
			"a refused request": frame(2, 9, 20), "a request that closes": frame(4, 9, 20),
		} {
			for _, size := range []int{20, 1500, 5000} {
				c := s.dial()
				run := slices.Concat(frame(0, 1, size), frame(0, 2, 30), frame(0, 3, size), frame(0, 4, size), frame(0, 5, 40))
				if !c.send(slices.Concat(run, last)) || !c.receives(run) {
					return fmt.Errorf("five requests of up to %d bytes followed by %s: got no or wrong responses, want their echoes", size, name)
				}
				c.Close()
			}
		}
		return nil
	})
}

// countingConn counts the calls of Send.
type countingConn struct {
	host.Conn
	sends int
}

func (c *countingConn) Send(parts ...host.Part) (int64, error) {
	c.sends++
	return c.Conn.Send(parts...)
}

// gated finishes when the test lets it.
type gated struct {
	echo
	open *host.Future[struct{}]
}

func (g *gated) Finish(w host.Waiter) Response {
	g.open.Get()
	return g.echo.Finish(w)
}

func TestReadyResponsesShareOneWrite(t *testing.T) {
	inSimulator(t, Options{}, nil, func(s *simulated) error {
		open, counter := host.NewFuture[struct{}](s.h.Tasks), &countingConn{}
		s.handler = func(r Request) (Finisher, error) {
			if counter.Conn == nil {
				counter.Conn, r.Connection.conn = r.Connection.conn, counter
			}
			return &gated{echo{r, s.h}, open}, nil
		}
		c, run := s.dial(), slices.Repeat(frame(0, 1, 100), 5)
		c.send(run)
		s.h.Clock.Sleep(time.Second)
		open.Set(struct{}{})
		if !c.receives(run) || counter.sends != 1 {
			return fmt.Errorf("five responses took %d writes, want all of them in 1", counter.sends)
		}
		return nil
	})
}
