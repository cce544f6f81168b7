package store

import (
	"fmt"
	"testing"

	"millrace/node/host"
	"millrace/wal"
)

func TestFoundersWriteConcurrently(t *testing.T) {
	if err := runFoundersWALWrites(1); err != nil {
		t.Error(err)
	}
}

func runFoundersWALWrites(seed uint64) error {
	for _, x := range []struct{ configured, want int }{{0, 2}, {8, 8}} {
		c := newClusterWorld(seed, 3, clusterLimit)
		c.options = func(_ int, o *Options) { o.WAL.MaxInFlight = x.configured }
		err := c.drive(func(h host.Host) error {
			if err := c.up(h, 0, 1, 2); err != nil {
				return err
			}
			for i, s := range c.sets {
				if got := s.wal.MaxInFlight(); got != x.want {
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

type sizedDisk struct {
	host.Disk
	total int64
}

func (d sizedDisk) Usage() (host.Usage, error) { return host.Usage{Total: d.total, Free: d.total}, nil }

func TestWALGrowsOnLargeDisks(t *testing.T) {
	for _, c := range []struct{ disk, wanted, configured, want int64 }{
		{4 << 40, 512 << 20, 0, 0},
		{4 << 40, 8 << 30, 0, 8 << 30},
		{256 << 30, 8 << 30, 0, 2 << 30},
		{64 << 30, 8 << 30, 0, 0},
		{4 << 40, 8 << 30, 512 << 20, 512 << 20},
	} {
		o := Options{WantedWALBytes: c.wanted, WAL: wal.Options{MaxBytes: c.configured}}
		if err := o.growLog(sizedDisk{total: c.disk}, grownLogShare); err != nil || o.WAL.MaxBytes != c.want {
			t.Errorf("%+v: got the limit %d and the error %v, want %d", c, o.WAL.MaxBytes, err, c.want)
		}
	}
}
