package store

import (
	"testing"

	"millrace/node/host"
	"millrace/wal"
)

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
