package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim/client"
)

// TestListingWhileTopicsChange lists all topics while another client creates, grows and deletes some. No response may have an error:
// Kafka has none on a healthy cluster, and KafkaJS fails the whole listing for one partition.
func TestListingWhileTopicsChange(t *testing.T) {
	for seed := range seedsOf(4) {
		x := newSimBrokers(seed, time.Hour, 1+2*int(seed%2), node.Config{})
		if err := x.drive(10*time.Second, x.listWhileTopicsChange); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func (x *simBrokers) listWhileTopicsChange() error {
	if err := errors.Join(x.awaitBrokers(), x.createTopic("first", 1)); err != nil {
		return err
	}
	done := false
	x.h.Tasks.Go("changes", func() {
		c := client.New(x.h, client.Options{Name: "changes", Brokers: x.listens, Timeout: 10 * time.Second, Violated: x.world.Fail})
		defer c.Close()
		for i := range 5 {
			name := fmt.Sprint("t", i)
			if err := steps(func() error { return c.CreateTopic(name, 3) }, func() error { return c.CreatePartitions(name, 6) },
				func() error { return c.DeleteTopic(name) }); err != nil {
				x.world.Fail(err)
			}
		}
		done = true
	})
	for turn := 0; !done; turn++ {
		a, err := x.c.Do(x.listens[turn%len(x.listens)], &wire.MetadataRequest{})
		if err != nil {
			return err
		}
		for _, t := range a.(*wire.MetadataResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != wire.ErrNone {
					return fmt.Errorf("%s-%d is listed with %v, want no error", *t.Name, p.PartitionIndex, p.ErrorCode)
				}
			}
		}
	}
	return nil
}
