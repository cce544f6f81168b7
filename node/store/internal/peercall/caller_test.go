package peercall

import (
	"errors"
	"slices"
	"testing"
	"time"

	"millrace/net/peer"
	"millrace/node/host"
	"millrace/node/store/internal/background"
	"millrace/sim"
)

// busyLinks are too busy for some calls, and then respond with the name of the stream.
type busyLinks struct {
	Links
	h           host.Host
	busy, calls int
}

func (l *busyLinks) respond(stream string) (*host.Buffer, error) {
	l.calls++
	if l.calls <= l.busy {
		return nil, peer.ErrBusy
	}
	b := l.h.Buffers.Get(len(stream))
	copy(b.Bytes(), stream)
	return b, nil
}

func (l *busyLinks) Call(int32, uint8, []byte, host.Instant) (*host.Buffer, error) {
	return l.respond("control")
}

func (l *busyLinks) CallBulk(int32, uint8, []byte, host.Instant) (*host.Buffer, error) {
	return l.respond("bulk")
}

func serveParts(int32, uint8, []byte) ([]host.Part, func(), error) {
	return []host.Part{{Bytes: []byte("se")}, {Bytes: []byte("lf")}}, nil, nil
}

func TestCall(t *testing.T) {
	w := sim.New(1, sim.Options{Limit: time.Minute})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		for _, x := range []struct {
			node     int32
			kind     uint8
			busy     int
			want     string
			wantErr  error
			maxCalls int
		}{
			{1, Range, 0, "self", nil, 0},
			{2, Range, 0, "bulk", nil, 1},
			{2, ProgressAt, 3, "control", nil, 4},
			{2, Propose, 1000, "", peer.ErrBusy, 25},
		} {
			links := &busyLinks{h: h, busy: x.busy}
			c := Caller{Host: h, Tasks: background.New(h), Self: 1, Serve: serveParts, Links: links}
			var got []byte
			response, err := c.Call(x.node, x.kind, nil, h.Clock.Now().Add(time.Second))
			if err == nil {
				got = slices.Clone(response.Bytes())
				response.Release()
			}
			if string(got) != x.want || !errors.Is(err, x.wantErr) || links.calls > x.maxCalls {
				t.Errorf("call %d to node %d: got %q, %v after %d calls, want %q, %v after at most %d",
					x.kind, x.node, got, err, links.calls, x.want, x.wantErr, x.maxCalls)
			}
		}
	})
	if err := w.Run(); err != nil {
		t.Fatal(err)
	}
}
