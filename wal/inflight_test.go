package wal

import (
	"bytes"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

func TestExtraWritesNeedABacklog(t *testing.T) {
	for _, c := range []struct{ threshold, size, want int }{{0, 100, 8}, {64 << 10, 100, 2}, {64 << 10, 64 << 10, 8}} {
		o := Options{FileSize: 4 << 20, MaxInFlight: 8, ExtraWriteBytes: c.threshold}
		w := sim.New(1, sim.Options{})
		n := w.AddNode("n")
		n.Boot(func(h host.Host) {
			defer w.Stop()
			l, _, err := Open(h, o)
			if err != nil {
				w.Fail(err)
				return
			}
			h.Clock.Sleep(10 * time.Second)
			n.DelayDisk(time.Minute)
			before := h.Buffers.Out()
			for i := range uint64(10) {
				l.Submit(Append{Shard: 1, Entries: []Entry{{Index: i + 1, Term: 1, Data: make([]byte, c.size)}}})
				h.Clock.Sleep(10 * time.Millisecond)
			}
			// Each write in flight has one staging chunk.
			chunks := func() int { return int(h.Buffers.Out()-before) / l.o.chunkBytes() }
			if got := chunks(); got != c.want {
				t.Errorf("%+v: got %d writes in flight, want %d", c, got, c.want)
			}
			n.DelayDisk(0)
			h.Clock.Sleep(3 * time.Minute)
			if got := chunks(); got != 1 {
				t.Errorf("%+v: the idle log keeps %d staging chunks, want 1", c, got)
			}
		})
		if err := w.Run(); err != nil {
			t.Error(err)
		}
		w.Close()
	}
}

func TestLargeMachinesWriteSharedGroupsInWorkers(t *testing.T) {
	for _, c := range []struct {
		maxInFlight, appends int
		want                 bool
	}{{2, 1, true}, {2, 5, true}, {8, 1, true}, {8, 5, false}} {
		world := sim.New(1, sim.Options{})
		world.AddNode("n").Boot(func(h host.Host) {
			defer world.Stop()
			l, _, err := Open(h, Options{FileSize: 4 << 20, MaxInFlight: c.maxInFlight})
			if err != nil {
				world.Fail(err)
				return
			}
			g := &groupWrite{group: make([]Append, c.appends)}
			w := writer{Log: l, pending: []*groupWrite{g}, lastWasQuick: true}
			if got := w.writesQuickly(g); got != c.want {
				t.Errorf("%+v: got %v for a write by the writer itself, want %v", c, got, c.want)
			}
		})
		if err := world.Run(); err != nil {
			t.Error(err)
		}
		world.Close()
	}
}

func TestReservedBytesAreCopiedByFill(t *testing.T) {
	world := sim.New(1, sim.Options{})
	defer world.Close()
	world.AddNode("n").Boot(func(h host.Host) {
		defer world.Stop()
		s := staging{pool: h.Buffers, chunkSize: host.Align}
		payload := make([]byte, 3*host.Align)
		s.begin()
		s.reserve(payload)
		slices := s.finish(groupHeader{})
		for i := range payload { // only a late copy sees this
			payload[i] = byte(i % 251)
		}
		s.fill()
		if got := bytes.Join(slices, nil)[groupHeaderBytes:][:len(payload)]; !bytes.Equal(got, payload) {
			t.Errorf("got a group that begins with % x, want % x", got[:8], payload[:8])
		}
	})
	if err := world.Run(); err != nil {
		t.Error(err)
	}
}
