package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
)

// TestTransactionsOfTopicsThatAreNew commits transactions into topics that one broker has not heard of yet, and kills their
// coordinator right after its answer. Whoever takes over ends the transaction in each partition.
func TestTransactionsOfTopicsThatAreNew(t *testing.T) {
	for seed := range seedsOf(2) {
		if err := runFreshTopics(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

func runFreshTopics(seed uint64) error {
	x := &txnWorld{version: 2}
	x.simBrokers = newSimBrokers(seed, 40*time.Minute, 3, node.Config{Lanes: 2, WALFileBytes: 64 << 10, WALFirstBytes: 64 << 10, WALMaxBytes: 256 << 10,
		ReserveHigh: 1, ReserveLow: 1, CacheBytes: 64 << 10})
	x.d = x.world.Draws("fresh topics")
	return x.drive(2*time.Second, func() error {
		x.c.SetReplicas(3)
		for i := range 6 {
			if err := x.commitInto(fmt.Sprint("fresh-", i)); err != nil {
				return err
			}
		}
		return nil
	})
}

// commitInto makes a topic while the brokers beside the coordinator do not hear each other.
func (x *txnWorld) commitInto(topic string) error {
	c := client.New(x.h, client.Options{Name: topic, Brokers: x.listens, Timeout: 2 * time.Second, Violated: x.world.Fail})
	defer c.Close()
	p := client.NewTransactor(c, client.TransactorOptions{ID: topic, Library: client.JavaSecond, Timeout: time.Minute, Patience: time.Minute,
		Producer: client.ProducerOptions{Delivery: time.Minute, Done: func(*client.Batch) {}}})
	if err := x.eventually("begin", p.Init); err != nil {
		return err
	}
	var coordinator *sim.Node
	var others []*sim.Node
	if err := x.eventually("find the coordinator", func() error {
		addr, err := client.TransactionCoordinator(c, topic)
		coordinator, others = nil, nil
		for i, b := range x.brokers {
			if x.listens[i] == addr {
				coordinator = b
			} else {
				others = append(others, b)
			}
		}
		return err
	}); err != nil {
		return err
	}
	x.world.Cut(others[0], others[1])
	x.world.Cut(others[1], others[0])
	err := x.createTopic(topic, 3)
	if err == nil {
		err = c.Refresh(topic)
	}
	p.Begin()
	for i := range int32(3) {
		if err == nil {
			err = p.Send(&client.Batch{Topic: topic, Partition: i, Records: []client.Record{{Value: []byte("v"), Timestamp: x.h.Clock.Wall().UnixMilli()}}})
		}
	}
	if err == nil {
		err = p.Flush()
	}
	commits := err == nil
	if commits {
		coordinator.Arm(sim.CrashPoint{Point: sim.PointSend, Count: uint64(x.d.Between(1, 3)), How: sim.Kill})
		err = p.End(true)
		commits = err == nil
	}
	x.h.Clock.Sleep(time.Duration(x.d.Skewed(1, 2000)) * time.Millisecond)
	for i, b := range x.brokers {
		b.Disarm()
		if !b.Running() {
			x.boot(i)
		}
	}
	x.h.Clock.Sleep(time.Duration(x.d.Skewed(100, 5000)) * time.Millisecond)
	x.world.Heal(others[0], others[1])
	x.world.Heal(others[1], others[0])
	x.world.Note("%s: commits %v: %v", topic, commits, err)
	if err := x.createTopic(topic, 3); err != nil {
		return err
	}
	for i := range int32(3) {
		if values, err := x.read(topic, i); err != nil || (commits && len(values) != 1) {
			return fmt.Errorf("%s-%d has %q, committed: %v: %v", topic, i, values, commits, err)
		}
	}
	return nil
}
