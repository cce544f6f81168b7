package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/node/host"
	"millrace/sim"
)

const (
	writesAndSyncs = sim.DiskWrites | sim.DiskSyncs

	logRescue          = "shards lost their quorum; recovering their partitions from the remaining replicas"
	logWithdrawal      = "refusing clients until the disk responds and the cluster metadata is current"
	logFenceDisk       = "fencing broker: its disk is stalled or its metadata is stale"
	logFenceSession    = "fencing broker: no heartbeat within the session timeout"
	logSlowDemotion    = "the disk is much slower than those of the other brokers; giving up leadership"
	longerThanASession = 12 * time.Second
)

// logged counts the lines with a message on all nodes.
func (c *clusterWorld) logged(message string) (n int) {
	for _, node := range c.nodes {
		n += node.Said(message)
	}
	return n
}

// neverLogged returns an error if a node has logged one of the messages.
func (c *clusterWorld) neverLogged(messages ...string) (err error) {
	for _, message := range messages {
		if n := c.logged(message); n > 0 {
			err = errors.Join(err, fmt.Errorf("got %q %d times, want never", message, n))
		}
	}
	return err
}

// follower returns the index of a node that is not the active controller.
func (c *clusterWorld) follower() int { return int(c.sets[0].Controller()) % len(c.nodes) }

// withPairs runs a script under load on shards of two replicas, once the controller is entitled to recover shards.
func withPairs(seed uint64, nodes int, script func(*fencedWorld, host.Host) error) error {
	return newFencedWorld(seed, nodes).onPairs(script)
}

func (f *fencedWorld) onPairs(script func(*fencedWorld, host.Host) error) error {
	return f.drive(func(h host.Host) error {
		if err := f.begin(h, []int32{1, 2}, []int32{2, 3}, []int32{3, 1}); err != nil {
			return err
		}
		h.Clock.Sleep(longerThanASession)
		if err := script(f, h); err != nil {
			return err
		}
		return f.end(h)
	})
}

func TestShortAbsenceDiscardsNoReplica(t *testing.T) {
	for seed := range seedCount(2, 1) {
		if err := withPairs(seed, 3, (*fencedWorld).shortAndLongAbsences); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// shortAbsences has a broker fenced by a disk stall and by a restart, which must not cost its replicas.
func (f *fencedWorld) shortAbsences(h host.Host) error {
	victim := f.follower()
	f.nodes[victim].HangDisk(writesAndSyncs)
	h.Clock.Sleep(5 * time.Second)
	f.nodes[victim].HangDisk(0)
	h.Clock.Sleep(3 * time.Second)
	if n := f.logged(logFenceDisk); n != 1 {
		return fmt.Errorf("the stalled broker was fenced %d times, want once", n)
	}
	if err := f.shutDown(h, victim); err != nil {
		return err
	}
	h.Clock.Sleep(3 * time.Second)
	return errors.Join(f.up(h, victim), f.neverLogged(logRescue))
}

// shortAndLongAbsences adds a long stall. With grants, not even that costs a replica.
func (f *fencedWorld) shortAndLongAbsences(h host.Host) error {
	victim := f.follower()
	if err := f.shortAbsences(h); err != nil {
		return err
	}
	h.Clock.Sleep(time.Second)
	f.nodes[victim].HangDisk(writesAndSyncs)
	defer f.nodes[victim].HangDisk(0)
	h.Clock.Sleep(longerThanASession + 2*time.Second)
	had := len(f.written[victim])
	err := until(h, time.Second, "writes during a long stall", func() bool { return len(f.written[victim]) > had })
	return errors.Join(err, f.neverLogged(logRescue))
}

func TestSharedStallFencesNoBroker(t *testing.T) {
	for seed := range seedCount(4, 1) {
		if err := runSharedStall(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

// runSharedStall hangs all disks. They neither stop nor resume in the same instant.
func runSharedStall(seed uint64) error {
	return withPairs(seed, 3+2*int(seed%2), func(f *fencedWorld, h host.Host) error {
		for _, hang := range []sim.DiskOperations{writesAndSyncs, 0} {
			for i := range f.nodes {
				f.nodes[(i+int(seed))%len(f.nodes)].HangDisk(hang)
				h.Clock.Sleep(250 * time.Millisecond)
			}
			h.Clock.Sleep(longerThanASession + 2*time.Second)
		}
		return f.neverLogged(logWithdrawal, logFenceDisk, logFenceSession, logSlowDemotion, logRescue)
	})
}

func TestSharedPauseFencesNoBroker(t *testing.T) {
	if err := runSharedPause(1); err != nil {
		t.Error(err)
	}
}

// runSharedPause suspends all processes, as a hypervisor does. The controller resumes first.
func runSharedPause(seed uint64) error {
	return withPairs(seed, 3, func(f *fencedWorld, h host.Host) error {
		for _, n := range f.nodes {
			if n == f.nodes[f.sets[0].Controller()-1] {
				n.Pause(longerThanASession)
			} else {
				n.Pause(longerThanASession + 100*time.Millisecond)
			}
		}
		h.Clock.Sleep(longerThanASession + 3*time.Second)
		return f.neverLogged(logFenceSession, logRescue)
	})
}

func TestFenceInAHungWALLapses(t *testing.T) {
	if err := runLateFence(1); err != nil {
		t.Error(err)
	}
}

// runLateFence lets a session expire while the other disks hang, and resumes the broker before the disks.
func runLateFence(seed uint64) error {
	c := newClusterWorld(seed, 3, clusterLimit)
	return c.drive(func(h host.Host) error {
		if err := c.up(h, c.indexes()...); err != nil {
			return err
		}
		h.Clock.Sleep(time.Second)
		victim, controller := c.follower(), c.sets[c.sets[0].Controller()-1]
		hang := func(operations sim.DiskOperations) {
			for _, n := range c.nodes {
				n.HangDisk(operations)
			}
		}
		c.nodes[victim].Pause(10 * time.Second)
		h.Clock.Sleep(7 * time.Second)
		hang(writesAndSyncs)
		h.Clock.Sleep(6 * time.Second)
		if n := c.logged(logFenceSession); n != 1 {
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
	c := newClusterWorld(seed, 3, clusterLimit)
	return c.drive(func(h host.Host) error {
		if err := c.up(h, c.indexes()...); err != nil {
			return err
		}
		topic, err := (&growingCluster{clusterWorld: c}).topic(h, c.sets[0], "t", 3)
		if err != nil {
			return err
		}
		for end := h.Clock.Now().Add(50 * time.Second); h.Clock.Now() < end; {
			leader, _, _, ok := c.sets[0].PartitionLeader(newest(c.sets[0], topic), 0)
			if !ok {
				h.Clock.Sleep(latency)
				continue
			}
			n, tracker := c.nodes[leader-1], c.sets[leader-1].disk.Tracker()
			n.DelayDisk(latency)
			read := tracker.Begin(diskwatch.Operation{Class: diskwatch.Read, Verb: "read"})
			h.Clock.Sleep(latency)
			tracker.End(read)
			n.DelayDisk(0)
		}
		if n := c.logged(logSlowDemotion); n != 1 {
			return fmt.Errorf("got %d demotions, want 1", n)
		}
		other := slices.IndexFunc(c.nodes, func(n *sim.Node) bool { return n.Said(logSlowDemotion) == 0 })
		c.nodes[other].DelayDisk(latency)
		return until(h, time.Minute, "a slow disk is demoted", func() bool { return c.sets[other].Disk().Demoted })
	})
}
