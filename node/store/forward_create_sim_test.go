package store_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

func TestCreationSucceedsDespiteALostResponse(t *testing.T) {
	for seed := range uint64(2) {
		if err := loseCreationResponse(seed, false); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func TestCreationIsNotRepeatedAfterADeletion(t *testing.T) {
	for seed := range uint64(2) {
		if err := loseCreationResponse(seed, true); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// TestCreationSucceedsAfterAnUnseenDeletion encodes a creation before the deletion of its name is applied.
func TestCreationSucceedsAfterAnUnseenDeletion(t *testing.T) {
	err := onThreeNodes(1, nil, func(_ *storetest.Cluster, s *store.Set) error {
		create := catalog.CreateTopic{ID: catalog.ID{1}, Name: "t", Partitions: 1, Replication: 1}
		if _, err := mustChangeAll(s, []store.Proposal{{Command: create}}); err != nil {
			return err
		}
		create.ID = catalog.ID{2}
		_, err := mustChangeAll(s, []store.Proposal{{Command: catalog.DeleteTopic{Name: "t"}}, {Command: create}})
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// loseCreationResponse forwards a CreateTopic, and drops the controller's response. With deleted, another client
// deletes the topic before the forwarding node reaches the controller again.
func loseCreationResponse(seed uint64, deleted bool) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		controller := int(c.Sets[0].Controller()) - 1
		forwarder := (controller + 1) % 3
		exists := func() bool {
			_, ok := c.Sets[controller].Catalog().Topic("t")
			return ok
		}
		c.World.Cut(c.Nodes[controller], c.Nodes[forwarder])
		var got catalog.Result
		done := host.NewFuture[error](c.Hosts[forwarder].Tasks)
		c.Nodes[forwarder].Go("create", func() {
			create := catalog.CreateTopic{ID: catalog.ID{1}, Name: "t", Partitions: 1, Replication: 1}
			got = c.Sets[forwarder].Change(create, storetest.Deadline(c.Hosts[forwarder]))
			done.Set(nil)
		})
		if err := storetest.Until(h, time.Second, "the topic exists", exists); err != nil {
			return err
		}
		want := wire.ErrNone
		if deleted {
			want = wire.ErrRequestTimedOut
			r, err := c.Change(h, controller, catalog.DeleteTopic{Name: "t"})
			if err != nil || r.Error != wire.ErrNone {
				return fmt.Errorf("delete: got %v and %w, want success", r.Error, err)
			}
		}
		c.World.ResetAll(c.Nodes[controller], c.Nodes[forwarder])
		c.World.Heal(c.Nodes[controller], c.Nodes[forwarder])
		if err := c.Wait(forwarder, done); err != nil {
			return err
		}
		if got.Error != want || exists() == deleted {
			return fmt.Errorf("got %v and a topic: %v, want %v and %v", got.Error, exists(), want, !deleted)
		}
		return nil
	})
}
