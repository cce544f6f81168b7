package source

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim"
)

// throttlingConn is a connection to a broker that mutes it for a minute after each fetch.
type throttlingConn struct {
	host.Conn
	clock              host.Clock
	requests           int32
	response           bytes.Buffer
	respondAt, timeout host.Instant
}

func (c *throttlingConn) SetReadDeadline(at host.Instant) { c.timeout = at }
func (c *throttlingConn) SetSendDeadline(host.Instant)    {}
func (c *throttlingConn) Close() error                    { return nil }

func (c *throttlingConn) Send(...host.Part) (int64, error) {
	c.requests++
	var response wire.Message = &wire.FetchResponse{ThrottleTimeMs: 60_000}
	version := int16(12)
	if c.requests == 1 {
		response = &wire.ApiVersionsResponse{ApiKeys: []wire.ApiVersionsResponseApiVersion{{ApiKey: wire.KeyFetch, MaxVersion: version}}}
		version = 0
	}
	if c.requests > 2 {
		c.respondAt = c.clock.Now().Add(time.Minute)
	}
	parts, err := wire.EncodeResponse(nil, version, c.requests, response)
	for _, part := range parts {
		c.response.Write(part.Bytes)
	}
	return 0, err
}

func (c *throttlingConn) Read(p []byte) (int, error) {
	if c.timeout < c.respondAt {
		return 0, host.ErrTimeout
	}
	return c.response.Read(p)
}

func TestThrottleTimeIsNoTimeout(t *testing.T) {
	w := sim.New(1, sim.Options{Limit: time.Hour})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		dial := func(string, string, host.Instant) (host.Conn, error) { return &throttlingConn{clock: h.Clock}, nil }
		c := New(h, tasks.NewGroup(h), dial, Address{})
		defer c.Close()
		for i := range 2 {
			response, err := c.Fetch(nil, Limits{}, Position{})
			if err != nil {
				w.Fail(fmt.Errorf("fetch %d: got %w, want a response after the throttle time", i, err))
				return
			}
			response.Frame.Release()
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}
