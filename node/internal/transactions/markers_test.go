package transactions

import (
	"errors"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
	"millrace/sim"
)

// TestMarkersWaitForTheCatalog checks that a coordinator with stale metadata does not consider a new topic deleted.
func TestMarkersWaitForTheCatalog(t *testing.T) {
	if err := sendWithStaleCatalog(1); err != nil {
		t.Error(err)
	}
}

// ahead is a cluster whose latest metadata is newer than the broker's.
type ahead struct {
	core.ClusterState
	image *catalog.Image
}

func (a ahead) ReadCatalog(host.Instant) (*catalog.Image, wire.ErrorCode) {
	return a.image, wire.ErrNone
}

// sendWithStaleCatalog sends a marker to a topic that only the latest metadata has, and to one that does not exist.
func sendWithStaleCatalog(seed uint64) error {
	w := sim.New(seed, sim.Options{Limit: time.Minute})
	defer w.Close()
	run := func(h host.Host) error {
		b, err := core.Start(h, core.Config{Listen: "n:9092"}, func(*core.Broker) []core.Feature { return nil })
		if err != nil {
			return err
		}
		image := b.Store.Catalog()
		latest, result := catalog.Apply(image, image.Index+1, catalog.CreateTopic{ID: catalog.ID{1}, Name: "fresh", Partitions: 1, Replication: 1})
		if result.Error != wire.ErrNone {
			return result.Error
		}
		b.Cluster.ClusterState = ahead{b.Store, latest}
		s := &delivery{Service: New(b, nil)}
		if s.sendMarker(txn.Mark{}, txn.Partition{Topic: "fresh"}) {
			return errors.New("a topic that is missing from stale metadata is considered deleted")
		}
		if !s.sendMarker(txn.Mark{}, txn.Partition{Topic: "deleted"}) {
			return errors.New("a deleted topic blocks a transaction")
		}
		return nil
	}
	w.AddNode("n").Boot(func(h host.Host) {
		if err := run(h); err != nil {
			w.Fail(err)
		}
		w.Stop()
	})
	return w.Run()
}
