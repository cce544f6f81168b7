package store_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/sim"
)

// followerOf returns the index of a node that is not the active controller.
func followerOf(c *storetest.Cluster) int { return int(c.Sets[0].Controller()) % len(c.Nodes) }

func TestShortAbsenceDiscardsNoReplica(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), 2, 1) {
		if err := storetest.WithPairs(seed, 3, shortAndLongAbsences); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// shortAbsences has a broker fenced by a disk stall and by a restart, which must not cost its replicas.
func shortAbsences(f *storetest.FencedWorld, h host.Host) error {
	victim := followerOf(f.Cluster)
	f.Nodes[victim].HangDisk(storetest.WritesAndSyncs)
	h.Clock.Sleep(5 * time.Second)
	f.Nodes[victim].HangDisk(0)
	h.Clock.Sleep(3 * time.Second)
	if n := f.Logged(storetest.LogFenceDisk); n != 1 {
		return fmt.Errorf("the stalled broker was fenced %d times, want once", n)
	}
	if err := shutDown(f.Cluster, h, victim); err != nil {
		return err
	}
	h.Clock.Sleep(3 * time.Second)
	return errors.Join(f.Up(h, victim), f.NeverLogged(storetest.LogRescue))
}

// shortAndLongAbsences adds a long stall. With grants, not even that costs a replica.
func shortAndLongAbsences(f *storetest.FencedWorld, h host.Host) error {
	victim := followerOf(f.Cluster)
	if err := shortAbsences(f, h); err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	f.Nodes[victim].HangDisk(storetest.WritesAndSyncs)
	defer f.Nodes[victim].HangDisk(0)
	h.Clock.Sleep(storetest.LongerThanASession + 2*time.Second)
	had := len(f.Written[victim])
	err := storetest.Until(h, time.Second, "writes during a long stall", func() bool {
		return len(f.Written[victim]) > had
	})
	return errors.Join(err, f.NeverLogged(storetest.LogRescue))
}

func TestSharedPauseFencesNoBroker(t *testing.T) {
	if err := runSharedPause(1); err != nil {
		t.Error(err)
	}
}

// runSharedPause suspends all processes, as a hypervisor does. The controller resumes first.
func runSharedPause(seed uint64) error {
	return storetest.WithPairs(seed, 3, func(f *storetest.FencedWorld, h host.Host) error {
		for _, n := range f.Nodes {
			if n == f.Nodes[f.Sets[0].Controller()-1] {
				n.Pause(storetest.LongerThanASession)
			} else {
				n.Pause(storetest.LongerThanASession + 100*time.Millisecond)
			}
		}
		h.Clock.Sleep(storetest.LongerThanASession + 3*time.Second)
		return f.NeverLogged(storetest.LogFenceSession, storetest.LogRescue)
	})
}

func TestFenceInAHungWALLapses(t *testing.T) {
	if err := runLateFence(1); err != nil {
		t.Error(err)
	}
}

// runLateFence lets a session expire while the other disks hang, and resumes the broker before the disks.
func runLateFence(seed uint64) error {
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, indexesOf(c)...); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		victim, controller := followerOf(c), c.Sets[c.Sets[0].Controller()-1]
		hang := func(operations sim.DiskOperations) {
			for _, n := range c.Nodes {
				n.HangDisk(operations)
			}
		}
		c.Nodes[victim].Pause(10 * time.Second)
		h.Clock.Sleep(7 * time.Second)
		hang(storetest.WritesAndSyncs)
		h.Clock.Sleep(6 * time.Second)
		if n := c.Logged(storetest.LogFenceSession); n != 1 {
			return fmt.Errorf("got %d proposals to fence, want 1", n)
		}
		hang(0)
		fenced := time.Duration(0)
		for range 300 {
			h.Clock.Sleep(10 * time.Millisecond)
			if b, _ := controller.Catalog().Broker(int32(victim + 1)); b.Fenced {
				fenced += 10 * time.Millisecond
			}
		}
		if fenced > 100*time.Millisecond {
			return fmt.Errorf("the broker was fenced for %v after its return, want at most 100ms", fenced)
		}
		return nil
	})
}

func TestLateConsumerDemotesOneBroker(t *testing.T) {
	if err := runLateConsumer(1); err != nil {
		t.Error(err)
	}
}

// runLateConsumer saturates the disk of a partition's current leader with reads. Afterwards another disk turns slow
// without readers, which must still be noticed.
func runLateConsumer(seed uint64) error {
	const latency = 200 * time.Millisecond
	c := storetest.NewCluster(seed, 3, storetest.Limit)
	return c.Drive(func(h host.Host) error {
		if err := c.Up(h, indexesOf(c)...); err != nil {
			return err
		}
		topic, err := (&growingCluster{Cluster: c}).topic(h, c.Sets[0], "t", 3)
		if err != nil {
			return err
		}
		for end := h.Clock.Now().Add(50 * time.Second); h.Clock.Now() < end; {
			leader, _, _, ok := c.Sets[0].PartitionLeader(storetest.Newest(c.Sets[0], topic), 0)
			if !ok {
				h.Clock.Sleep(latency)
				continue
			}
			n, tracker := c.Nodes[leader-1], c.Sets[leader-1].DiskTracker()
			n.DelayDisk(latency)
			read := tracker.Begin(diskwatch.Operation{Class: diskwatch.Read, Verb: "read"})
			h.Clock.Sleep(latency)
			tracker.End(read)
			n.DelayDisk(0)
		}
		if n := c.Logged(storetest.LogSlowDemotion); n != 1 {
			return fmt.Errorf("got %d demotions, want 1", n)
		}
		other := slices.IndexFunc(c.Nodes, func(n *sim.Node) bool { return n.Said(storetest.LogSlowDemotion) == 0 })
		c.Nodes[other].DelayDisk(latency)
		return storetest.Until(h, time.Minute, "a slow disk is demoted", func() bool {
			return c.Sets[other].Disk().Demoted
		})
	})
}
