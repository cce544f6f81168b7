package store_test

import (
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

// TestFullDiskIsAnnouncedAgain checks that a peer which missed the announcement of a full disk still learns of it, although
// the full broker leads nothing and so has no leader to announce.
func TestFullDiskIsAnnouncedAgain(t *testing.T) {
	for seed := range uint64(5) {
		if err := runMissedFullDisk(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func runMissedFullDisk(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	c.Options = func(_ int, o *store.Options) { o.WAL.MaxBytes, o.ReserveHigh, o.ReserveLow = 1<<20, 4<<20, 2<<20 }
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		peer, full := c.Sets[0], 1
		if controller, _ := peer.Leader(0); controller.Node == c.Sets[full].Identity().Node {
			full = 2
		}
		id := c.Sets[full].Identity().Node
		knows := func() bool { return peer.KnowsFull(id) }
		c.Nodes[full].SetCapacity(c.Nodes[full].Used() + 3<<20)
		if err := storetest.Until(h, 30*time.Second, "the first announcement of the full disk", knows); err != nil {
			return err
		}
		// This resets the peer to its state after a reconnect during which it ignored the announcement.
		peer.HearEmptyReport(id)
		h.Clock.Sleep(time.Second)
		return storetest.Until(h, 30*time.Second, "a repeated announcement of the full disk", knows)
	})
}
