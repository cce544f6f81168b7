package store

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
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
	err := onThreeNodes(1, nil, func(_ *clusterWorld, s *Set) error {
		create := catalog.CreateTopic{ID: catalog.ID{1}, Name: "t", Partitions: 1, Replication: 1}
		if _, err := mustChangeAll(s, []Proposal{{Command: create}}); err != nil {
			return err
		}
		create.ID = catalog.ID{2}
		_, err := mustChangeAll(s, []Proposal{{Command: catalog.DeleteTopic{Name: "t"}}, {Command: create}})
		return err
	})
	if err != nil {
		t.Error(err)
	}
}

// loseCreationResponse forwards a CreateTopic, and drops the controller's response. With deleted, another client
// deletes the topic before the forwarding node reaches the controller again.
func loseCreationResponse(seed uint64, deleted bool) error {
	c := newClusterWorld(seed, 3, clusterLimit)
	return c.drive(func(h host.Host) error {
		if err := c.up(h, 0, 1, 2); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		controller := int(c.sets[0].Controller()) - 1
		forwarder := (controller + 1) % 3
		exists := func() bool {
			_, ok := c.sets[controller].Catalog().Topic("t")
			return ok
		}
		c.world.Cut(c.nodes[controller], c.nodes[forwarder])
		var got catalog.Result
		done := host.NewFuture[error](c.hosts[forwarder].Tasks)
		c.nodes[forwarder].Go("create", func() {
			create := catalog.CreateTopic{ID: catalog.ID{1}, Name: "t", Partitions: 1, Replication: 1}
			got = c.sets[forwarder].Change(create, deadline(c.hosts[forwarder]))
			done.Set(nil)
		})
		if err := until(h, time.Second, "the topic exists", exists); err != nil {
			return err
		}
		want := wire.ErrNone
		if deleted {
			want = wire.ErrRequestTimedOut
			r, err := c.change(h, controller, catalog.DeleteTopic{Name: "t"})
			if err != nil || r.Error != wire.ErrNone {
				return fmt.Errorf("delete: got %v and %w, want success", r.Error, err)
			}
		}
		c.world.ResetAll(c.nodes[controller], c.nodes[forwarder])
		c.world.Heal(c.nodes[controller], c.nodes[forwarder])
		if err := c.wait(forwarder, done); err != nil {
			return err
		}
		if got.Error != want || exists() == deleted {
			return fmt.Errorf("got %v and a topic: %v, want %v and %v", got.Error, exists(), want, !deleted)
		}
		return nil
	})
}
