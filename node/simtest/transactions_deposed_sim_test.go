package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
)

// TestDeposedTransactionCoordinator cuts the coordinator of a transaction off from the other brokers, but not from its producer, and has it
// stand still until another one is elected.
func TestDeposedTransactionCoordinator(t *testing.T) {
	for seed := range seedsOf(4) {
		if err := runDeposedCoordinator(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runDeposedCoordinator has a transaction begin at the next coordinator, and then decided at the one before, which may not know
// yet that it was deposed.
func runDeposedCoordinator(seed uint64) error {
	x := newSimBrokers(seed, 20*time.Minute, 3, node.Config{Lanes: 1})
	return x.drive(10*time.Second, func() error {
		x.c.SetReplicas(3)
		if err := x.createTopic("t", 6); err != nil {
			return err
		}
		p := client.NewTransactor(x.c, client.TransactorOptions{ID: "id", Library: client.JavaSecond, Timeout: time.Minute, Patience: 20 * time.Second,
			Producer: client.ProducerOptions{Delivery: 20 * time.Second}})
		if err := p.Init(); err != nil {
			return err
		}
		commit := func(partition int32) error {
			p.Begin()
			b := &client.Batch{Topic: "t", Partition: partition, Records: []client.Record{{Value: []byte("v")}}}
			if err := errors.Join(p.Send(b), p.Flush()); err != nil {
				return fmt.Errorf("produce: %w", err)
			}
			return p.End(true)
		}
		if err := commit(0); err != nil {
			return err
		}
		coordinator := func(asked int) (int, error) {
			answer, err := x.c.Do(x.listens[asked], &wire.FindCoordinatorRequest{KeyType: 1, CoordinatorKeys: []string{"id"}})
			if err != nil {
				return -1, err
			}
			return int(answer.(*wire.FindCoordinatorResponse).Coordinators[0].NodeId) - 1, nil
		}
		at, err := coordinator(0)
		if err != nil {
			return err
		}
		elsewhere := int32(0)
		for x.c.Leader("t", elsewhere) == x.listens[at] {
			elsewhere++
		}
		eachWay := func(do func(from, to *sim.Node)) {
			for i, other := range x.brokers {
				if i != at {
					do(x.brokers[at], other)
					do(other, x.brokers[at])
				}
			}
		}
		x.h.Clock.Sleep(time.Second) // the first transaction has its markers
		eachWay(x.world.Cut)
		x.brokers[at].Pause(600 * time.Millisecond)
		x.h.Tasks.Go("heal", func() {
			x.h.Clock.Sleep(5 * time.Second)
			eachWay(x.world.Heal)
		})
		for next := at; next < 0 || next == at; x.h.Clock.Sleep(time.Millisecond) {
			if next, err = coordinator((at + 1) % 3); err != nil {
				return err
			}
		}
		return commit(elsewhere)
	})
}
