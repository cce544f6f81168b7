package transactions

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
	"millrace/sim"
)

// TestOffsetsAfterTheirDeadlineAreRetriable lets the deadline pass before the shard responds, as during a pause.
// Clients retry a TxnOffsetCommit only after the errors of a coordinator.
func TestOffsetsAfterTheirDeadlineAreRetriable(t *testing.T) {
	for seed := range uint64(5) {
		if err := runLateOffsets(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runLateOffsets(seed uint64) error {
	w := sim.New(seed, sim.Options{Limit: time.Minute})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		if err := openAfterDeadline(h); err != nil {
			w.Fail(err)
		}
		w.Stop()
	})
	return w.Run()
}

func openAfterDeadline(h host.Host) error {
	b, err := core.Start(h, core.Config{Listen: "n:9092"}, func(*core.Broker) []core.Feature { return nil })
	if err != nil {
		return err
	}
	create := catalog.CreateTopic{Name: "t", Partitions: 1, Replication: 1}
	created := b.Topics.Create(b.InternalRequest(), create, h.Clock.Now().Add(10*time.Second))
	if created.Error != wire.ErrNone {
		return created.Error
	}
	at, code := b.Cluster.Lookup(created.Topic.ID, 0)
	if code != wire.ErrNone {
		return code
	}
	_, got := New(b, nil).openInPartition(at.Shard, at.ID, &txn.JoinRequest{}, true, h.Clock.Now())
	if got != wire.ErrNotCoordinator && got != wire.ErrCoordinatorNotAvailable {
		return fmt.Errorf("got %v, want NOT_COORDINATOR or COORDINATOR_NOT_AVAILABLE", got)
	}
	return nil
}
