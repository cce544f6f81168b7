package store_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/catalogtest"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
	"millrace/wal"
)

// creations proposes topics of one partition, on the given replicas.
func creations(topics int, replicas ...int32) (all []store.Proposal) {
	for n := range topics {
		c := catalogtest.Create(catalogtest.Name(n))
		c.Assignments = [][]int32{replicas}
		all = append(all, store.Proposal{Command: c})
	}
	return all
}

// mustChangeAll returns the topics of commands that must all succeed.
func mustChangeAll(s *store.Set, proposals []store.Proposal) (topics []*catalog.Topic, _ error) {
	for i, r := range s.ChangeAll(proposals, s.Moves.Host.Clock.Now().Add(time.Minute)) {
		if r.Error != wire.ErrNone {
			return nil, fmt.Errorf("command %d: got %v (%s), want success", i, r.Error, r.Message)
		}
		topics = append(topics, r.Topic)
	}
	return topics, nil
}

func walWrites(s *store.Set) (writes int64) {
	for _, n := range s.WAL().GroupSizes().Buckets {
		writes += n
	}
	return writes
}

// inTaskOf runs f on node i, and waits for it.
func inTaskOf(c *storetest.Cluster, i int, f func(*store.Set) error) error {
	done := host.NewFuture[error](c.Hosts[i].Tasks)
	c.Nodes[i].Go("test", func() { done.Set(f(c.Sets[i])) })
	return c.Wait(i, done)
}

// onThreeNodes runs a script on the controller in even seeds, and on another node in odd ones.
func onThreeNodes(
	seed uint64, options func(int, *store.Options), script func(*storetest.Cluster, *store.Set) error,
) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = options
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		return inTaskOf(c, (int(c.Sets[0].Controller())-1+int(seed%2))%3, func(s *store.Set) error {
			return script(c, s)
		})
	})
}

func TestTopicsCreatedTogetherShareWrites(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 4, 2) {
		if err := runBatchIsReady(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runBatchIsReady(seed uint64) error {
	const count = store.MaxBatchCommands + 50
	return onThreeNodes(seed, func(_ int, o *store.Options) {
		o.WAL = wal.Options{FileSize: 1 << 20}
	}, func(c *storetest.Cluster, s *store.Set) error {
		leader := c.Sets[s.Identity().Node%3]
		before := walWrites(s)
		topics, err := mustChangeAll(s, creations(count, leader.Identity().Node))
		if err != nil {
			return err
		}
		if !s.AwaitTopics(topics, storetest.Deadline(s.Moves.Host)) {
			return errors.New("got a timeout, want the topics to be ready")
		}
		if _, code := leader.Lookup(topics[count-1].ID, 0); code != wire.ErrNone {
			return fmt.Errorf("the last topic on its leader: got %v, want no error", code)
		}
		if got := walWrites(s) - before; got > count/4 {
			return fmt.Errorf("got %d WAL writes for %d topics, want at most %d", got, count, count/4)
		}
		return nil
	})
}

func TestABatchSurvivesAControllerFailover(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 8, 1) {
		if err := runBatchThroughFailover(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runBatchThroughFailover cuts the controller's power when it has applied a part of a batch. Half of the batch adds
// partitions, which the catalog rejects the second time.
func runBatchThroughFailover(seed uint64) error {
	return onThreeNodes(2*seed+1, nil, func(c *storetest.Cluster, s *store.Set) error {
		batch := creations(20, s.Identity().Node)
		if _, err := mustChangeAll(s, batch[:10]); err != nil {
			return err
		}
		for n := range 10 {
			batch[n].Command = catalog.CreatePartitions{Name: catalogtest.Name(n), Count: 2}
		}
		controller := int(s.Controller()) - 1
		var poll func()
		poll = func() {
			if t, _ := c.Sets[controller].UnpublishedCatalog().Topic(catalogtest.Name(0)); len(t.Partitions) == 2 {
				c.Crash(controller, sim.Power)
			} else {
				c.World.After(5*time.Microsecond, poll)
			}
		}
		poll()
		topics, err := mustChangeAll(s, batch)
		for n, t := range topics {
			if listed, ok := s.Catalog().Topic(catalogtest.Name(n)); !ok || listed.ID != t.ID || len(listed.Partitions) != 2-n/10 {
				return fmt.Errorf("topic %d: got %+v, want id %s and %d partitions", n, listed, t.ID, 2-n/10)
			}
		}
		return err
	})
}

func TestEachCommandOfABatchHasItsOwnResult(t *testing.T) {
	for seed := range uint64(4) {
		err := onThreeNodes(seed, nil, func(_ *storetest.Cluster, s *store.Set) error {
			batch := creations(4, 1)
			batch[1].Allowed = func(*catalog.Image) bool { return false }
			batch[2].Command = catalog.DeleteTopic{Name: "absent"}
			batch[3].Allowed = func(*catalog.Image) bool { return true }
			if got := len(s.NextBatch(batch)); got != len(batch) {
				return fmt.Errorf("got a batch of %d commands, want %d", got, len(batch))
			}
			want := []wire.ErrorCode{wire.ErrNone, catalog.AccessChanged, wire.ErrUnknownTopicOrPartition, wire.ErrNone}
			for i, r := range s.ChangeAll(batch, storetest.Deadline(s.Moves.Host)) {
				if _, exists := s.Catalog().Topic(catalogtest.Name(i)); r.Error != want[i] || exists != (r.Error == wire.ErrNone) {
					return fmt.Errorf("command %d: got %v and topic %v, want %v", i, r.Error, exists, want[i])
				}
			}
			return nil
		})
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
