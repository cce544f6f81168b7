package simtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
)

// suspension is how a laptop with all brokers and clients sleeps.
type suspension struct {
	nodes int
	// monotonicJumps is how Windows and a paused virtual machine behave. On macOS and Linux that clock stands still.
	monotonicJumps bool
	// resets closes all connections on waking, as a change of network can.
	resets bool
}

// suspensionAlarms are the log messages of a broker that takes the sleep for a failure.
var suspensionAlarms = []string{
	"the disk is stalled",
	"the disk is much slower than those of the other brokers; giving up leadership",
	"refusing clients until the disk responds and the cluster metadata is current",
	"fencing broker: its disk is stalled or its metadata is stale",
	"fencing broker: no heartbeat within the session timeout",
	"shards lost their quorum; recovering their partitions from the remaining replicas",
	"replica lost acknowledged log entries and stops participating in its shard",
}

func TestBrokersResumeAfterASuspension(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		for seed := range seedsOf(8) {
			s := suspension{nodes: nodes, monotonicJumps: seed%4 < 3, resets: seed >= 4}
			if err := s.run(seed); err != nil {
				t.Errorf("seed %d, %+v: %v", seed, s, err)
			}
		}
	}
}

func (s suspension) run(seed uint64) error {
	x := newSimBrokers(seed, 48*time.Hour, s.nodes, node.Config{Lanes: 1})
	return x.drive(time.Second, func() error {
		// A shard of two replicas is the first to discard one that seems lost.
		replicas := min(s.nodes, 2+int(seed%2))
		if err := x.prepare(int16(replicas)); err != nil {
			return err
		}
		w := startSleepingWriter(x)
		for range 3 {
			x.h.Clock.Sleep(time.Duration(x.h.Random.Uint64("awake") % uint64(time.Second)))
			s.sleep(x, w.node, 9*time.Hour)
			if err := x.writesEverywhere(5 * time.Second); err != nil {
				return err
			}
			x.h.Clock.Sleep(12 * time.Second) // longer than a broker's session
		}
		w.node.Crash(sim.Kill)
		for _, alarm := range suspensionAlarms {
			if n := x.world.Reached()[alarm]; n > 0 {
				return fmt.Errorf("got %q %d times, want never", alarm, n)
			}
		}
		return w.check(x, replicas)
	})
}

// sleep suspends the brokers and the writer, and returns when they wake.
func (s suspension) sleep(x *simBrokers, writer *sim.Node, d time.Duration) {
	all := append(slices.Clone(x.brokers), writer)
	for _, n := range all {
		if s.monotonicJumps {
			// Threads wake in any order.
			n.Pause(d + time.Duration(x.h.Random.Uint64("wake")%uint64(200*time.Millisecond)))
		} else {
			n.WallOffset += d
		}
	}
	if s.monotonicJumps {
		x.h.Clock.Sleep(d)
	}
	if !s.resets {
		return
	}
	for i, a := range all {
		for _, b := range all[:i] {
			x.world.ResetAll(a, b)
		}
	}
}

// sleepingWriter writes to partition 0 of "t" all the time. A record's size identifies it.
type sleepingWriter struct {
	node         *sim.Node
	acknowledged []int
}

func startSleepingWriter(x *simBrokers) *sleepingWriter {
	for _, n := range x.brokers {
		n.DelayDisk(8 * time.Millisecond) // so that many suspensions begin during a write
	}
	w := &sleepingWriter{node: x.world.AddNode("writer")}
	w.node.Boot(func(h host.Host) {
		own := &simBrokers{h: h, c: client.New(h, client.Options{Name: "writer", Brokers: x.listens, Timeout: time.Second})}
		known := false
		for size := 101; ; size++ {
			known = known || own.c.Refresh("t") == nil
			known = known && own.produceValue("t", 0, size) == nil
			if known {
				w.acknowledged = append(w.acknowledged, size)
			}
			h.Clock.Sleep(10 * time.Millisecond)
		}
	})
	return w
}

// check verifies that all replicas are in sync, and that the acknowledged records are there in order.
func (w *sleepingWriter) check(x *simBrokers, replicas int) error {
	if err := x.c.Refresh("t"); err != nil {
		return err
	}
	for i, p := range x.c.Topic("t").Partitions {
		if len(p.InSync) != replicas {
			return fmt.Errorf("partition %d: got the in-sync replicas %v, want %d", i, p.InSync, replicas)
		}
	}
	end, _, err := x.c.ListOffset("t", 0, -1)
	if err != nil {
		return err
	}
	records, err := x.c.ReadRange("t", 0, 0, end, false)
	if err != nil {
		return err
	}
	missing := w.acknowledged
	for _, r := range records {
		if len(missing) > 0 && len(r.Value) == missing[0] {
			missing = missing[1:]
		}
	}
	if len(missing) > 0 || len(w.acknowledged) < 100 {
		return fmt.Errorf("got %d of %d acknowledged records, want all of at least 100", len(w.acknowledged)-len(missing), len(w.acknowledged))
	}
	return nil
}
