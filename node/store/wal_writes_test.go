package store_test

import (
	"fmt"
	"testing"

	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

func TestFoundersWriteConcurrently(t *testing.T) {
	if err := runFoundersWALWrites(1); err != nil {
		t.Error(err)
	}
}

func runFoundersWALWrites(seed uint64) error {
	for _, x := range []struct{ configured, want int }{{0, 2}, {8, 8}} {
		c := storetest.NewCluster(seed, 3, storetest.Limit)
		c.Options = func(_ int, o *store.Options) { o.WAL.MaxInFlight = x.configured }
		err := c.Drive(func(h host.Host) error {
			if err := c.Up(h, 0, 1, 2); err != nil {
				return err
			}
			for i, s := range c.Sets {
				if got := s.WAL().MaxInFlight(); got != x.want {
					return fmt.Errorf("node %d allows %d WAL writes in flight, want %d", i+1, got, x.want)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
