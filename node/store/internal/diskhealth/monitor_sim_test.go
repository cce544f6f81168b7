package diskhealth_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

func TestStartOnAHungDiskIsReported(t *testing.T) {
	for _, hung := range []sim.DiskOperations{sim.DiskWrites, sim.DiskSyncs, sim.DiskNames} {
		if err := runHungStart(hung); err != nil {
			t.Errorf("hung %v: %v", hung, err)
		}
	}
}

func runHungStart(hung sim.DiskOperations) error {
	c := storetest.NewCluster(1, 1, storetest.Limit)
	var reason string
	c.Options = func(_ int, o *store.Options) {
		o.DataDir = "/data"
		o.Blocked = func(r string) { reason = r }
	}
	return c.Drive(func(h host.Host) error {
		c.Nodes[0].HangDisk(hung)
		c.Boot(0, nil)
		h.Clock.Sleep(15 * time.Second)
		if !strings.Contains(reason, "the disk is stalled or saturated: /data") {
			return fmt.Errorf("the start is blocked by %q, want the stalled disk", reason)
		}
		c.Nodes[0].HangDisk(0)
		return storetest.Until(h, time.Minute, "a start, and no reason", func() bool {
			return c.Sets[0] != nil && reason == ""
		})
	})
}

// readDelay is a diskwatch.Observer that delays reads.
type readDelay struct {
	clock host.Clock
	delay *time.Duration
}

func (d readDelay) Begin(op diskwatch.Operation) int {
	if op.Class == diskwatch.Read && *d.delay > 0 {
		d.clock.Sleep(*d.delay)
	}
	return 0
}

func (readDelay) End(int) {}

func TestSlowReadsDemote(t *testing.T) {
	for _, slow := range []int{1, 3} {
		for _, delay := range []time.Duration{100 * time.Millisecond, 400 * time.Millisecond, 2 * time.Second} {
			if err := runSlowReads(slow, delay); err != nil {
				t.Errorf("reads take %v on %d of 3 disks: %v", delay, slow, err)
			}
		}
	}
}

// runSlowReads delays the reads of so many of three disks. Only a single one may be demoted, until it has recovered.
func runSlowReads(slow int, delay time.Duration) error {
	c := storetest.NewCluster(1, 3, storetest.Limit)
	var current time.Duration
	c.Options = func(i int, _ *store.Options) {
		h := &c.Hosts[i]
		if i < slow {
			h.Disk = diskwatch.Wrap(h.Disk, readDelay{h.Clock, &current})
		}
	}
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, 0, 1, 2); err != nil {
			return err
		}
		current = delay
		h.Clock.Sleep(15 * time.Second)
		for i, s := range c.Sets {
			if got, want := s.Disk().Demoted, slow == 1 && i == 0; got != want {
				return fmt.Errorf("node %d: demoted is %v, want %v", i+1, got, want)
			}
		}
		current = 0
		return storetest.Until(h, time.Minute, "the demotion ends", func() bool { return !c.Sets[0].Disk().Demoted })
	})
}
