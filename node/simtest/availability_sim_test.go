package simtest_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
)

// within repeats an attempt until it works, and fails when that takes longer than limit of virtual time.
func (x *simBrokers) within(limit time.Duration, what string, attempt func() error) error {
	for end := x.h.Clock.Now().Add(limit); ; x.h.Clock.Sleep(100 * time.Millisecond) {
		err := attempt()
		if late := x.h.Clock.Now() > end; late {
			return fmt.Errorf("%s: not within %v: %v", what, limit, err)
		} else if err == nil {
			return nil
		}
	}
}

// writesEverywhere checks that every partition of "t" takes a record within limit, by the metadata of any broker.
func (x *simBrokers) writesEverywhere(limit time.Duration) error {
	next := int32(0)
	return x.within(limit, "produce", func() error {
		if x.c.Refresh("t") != nil { // then the next broker is asked
			_ = x.c.Refresh("t")
		}
		for ; int(next) < len(x.brokers); next++ {
			if err := x.produceValue("t", next, 100); err != nil {
				return fmt.Errorf("partition %d: %w", next, err)
			}
		}
		return nil
	})
}

// prepare makes the topic "t", with a partition led by each broker.
func (x *simBrokers) prepare(replicas int16) error {
	x.c.SetReplicas(replicas)
	if err := x.createTopic("t", int32(len(x.brokers))); err != nil {
		return err
	}
	x.h.Clock.Sleep(2 * time.Second)
	return x.writesEverywhere(time.Minute)
}

func (x *simBrokers) cut(a, b int) {
	x.world.Cut(x.brokers[a], x.brokers[b])
	x.world.Cut(x.brokers[b], x.brokers[a])
}

// TestAnyBrokerMayDie kills each broker in turn, and so every role: leader and follower of a partition, and leader of the metadata.
// A survivor that restarts has led without saying that it no longer does.
func TestAnyBrokerMayDie(t *testing.T) {
	for _, c := range []struct {
		nodes    int
		replicas int16
		restart  bool
	}{{3, 2, false}, {3, 2, true}, {3, 3, false}, {5, 2, false}, {5, 4, false}, {5, 5, false}} {
		for victim := range int(min(seedsOf(5), uint64(c.nodes))) {
			x := newSimBrokers(uint64(victim), 10*time.Minute, c.nodes, node.Config{Lanes: 1})
			if err := x.drive(time.Second, func() error {
				if err := x.prepare(c.replicas); err != nil {
					return err
				}
				x.brokers[victim].Crash(sim.Kill)
				survivor := (victim + 2) % c.nodes
				if c.restart {
					x.brokers[survivor].Crash(sim.Kill)
					x.boot(survivor)
				}
				if c.replicas > 2 {
					return x.writesEverywhere(time.Second)
				}
				return x.writesEverywhere(14 * time.Second) // the session timeout is 9 s
			}); err != nil {
				t.Errorf("%+v, broker %d dies: %v", c, victim+1, err)
			}
		}
	}
}

// TestIsolatedBrokerSendsClientsAway has clients that would keep asking the broker that is cut off.
func TestIsolatedBrokerSendsClientsAway(t *testing.T) {
	for victim := range seedsOf(3) {
		if err := askIsolated(victim); err != nil {
			t.Errorf("broker %d: %v", victim+1, err)
		}
	}
}

func askIsolated(victim uint64) error {
	x := newSimBrokers(victim, 10*time.Minute, 3, node.Config{Lanes: 1})
	return x.drive(5*time.Second, func() error {
		if err := errors.Join(x.prepare(3), x.eventually("coordinator", func() error {
			_, err := x.c.Coordinator("g")
			return err
		})); err != nil {
			return err
		}
		x.h.Clock.Sleep(time.Second)
		x.cut(int(victim), int(victim+1)%3)
		x.cut(int(victim), int(victim+2)%3)
		x.h.Clock.Sleep(2 * time.Second)
		here := x.listens[victim]
		connect := func(brokers ...string) {
			x.c.Close()
			x.c = client.New(x.h, client.Options{Name: "c", Brokers: brokers, Roams: true})
		}
		for name, ask := range [...]func() error{
			func() error { return x.produceValue("t", 0, 100) },
			func() error {
				code, err := x.c.FetchFrom(here, "t", 0, 1)
				return errors.Join(err, code.Err())
			},
		} {
			connect(here)
			if err := x.readsAll(0, 1, here); err != nil {
				return fmt.Errorf("client %d: a read without a majority: %w", name, err)
			}
			err := x.within(3*time.Second, "a refusal", func() error {
				if err := ask(); !errors.Is(err, wire.ErrNotLeaderOrFollower) {
					return fmt.Errorf("got %v, want NOT_LEADER_OR_FOLLOWER", err)
				}
				return nil
			})
			if err = errors.Join(err, x.c.Refresh("t")); err != nil {
				return fmt.Errorf("client %d: %w", name, err)
			}
			if got := x.c.Leader("t", 0); got == here || !slices.Contains(x.listens, got) {
				return fmt.Errorf("client %d is sent to %q, want another broker", name, got)
			}
		}
		connect(here, x.listens[(victim+1)%3])
		return x.within(3*time.Second, "a coordinator", func() error {
			_ = x.c.Refresh("t") // which asks another broker once the connection is closed
			_, err := x.c.Coordinator("g")
			return err
		})
	})
}
