package trial

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The names of the two final reads. They are part of client ids, so changing them changes trace hashes.
const (
	atTheEnd     = "at the end"
	afterRestart = "after a stop and another start"
)

// beforeRestore names a third read, which the tiering workload makes of the plan's topics after its last writes.
const beforeRestore = "before the restore"

// verifyCluster waits for the cluster to recover, reads all data, shuts the brokers down gracefully in random order,
// compares the replicas' files, and reads all data again after a restart.
func (t *trial) verifyCluster() {
	d := t.world.Draws("finale")
	if len(t.brokers) > 1 && !t.liveness() {
		return
	}
	if !t.enter(phaseStable) {
		return
	}
	t.healed = true
	if !t.readEverything(atTheEnd) || !t.enter(phaseHealed) {
		return
	}
	t.finalMetadata = t.oracle.shards.image
	if len(t.brokers) > 1 && !t.awaitReplicas() {
		return
	}
	if !t.awaitNothingSetAside() || !t.enter(phaseReplicated) {
		return
	}
	list := t.liveBrokers()
	for i := range list {
		j := i + int(d.Below(int64(len(list)-i)))
		list[i], list[j] = list[j], list[i]
	}
	if !t.stopAll(list) {
		return
	}
	// A broker may have found WAL corruption while stopping.
	list = slices.DeleteFunc(list, func(b *broker) bool { return b.lost != "" })
	if len(list) > 1 && !t.compareReplicas() {
		return
	}
	if !t.enter(phaseStopped) {
		return
	}
	for _, b := range list {
		b.node.Crash(sim.Pick(d, sim.Kill, sim.Power))
	}
	for _, b := range list {
		b.boot()
	}
	if t.readEverything(afterRestart) {
		t.enter(phaseRestarted)
	}
}

// awaitNothingSetAside waits until no broker has a set-aside copy (E6). One may exist for a moment without any recovery.
func (t *trial) awaitNothingSetAside() bool {
	findCopy := func() error {
		for _, b := range t.liveBrokers() {
			for _, name := range b.node.Files() {
				if isSetAside(name) {
					return fmt.Errorf("%s has %s", b.node.Name(), name)
				}
			}
		}
		return nil
	}
	return findCopy() == nil || t.eventually(checks.E6, "a copy stays set aside", findCopy)
}

// checkDeletedTopics checks that no deleted topic has reappeared in the metadata.
func (t *trial) checkDeletedTopics(c *client.Client, when string, deadline host.Instant) {
	for _, name := range slices.Sorted(maps.Keys(t.names.deleted)) {
		if !t.names.deleted[name] {
			continue
		}
		err := c.Retry(deadline, func() error {
			err := c.Refresh(name)
			switch {
			case client.IsCode(err, wire.ErrUnknownTopicOrPartition):
				return nil
			case err == nil:
				t.violate(checks.D15Topics, "%s: the deleted topic %s is in the metadata", when, name)
			}
			return err
		})
		if err != nil {
			t.violate(checks.D18, "%s: metadata of the deleted topic %s: %w", when, name, err)
		}
	}
}

// readEverything reads each partition from start to end with a new client and runs the final checks on it. It then has
// the workloads read back their own data, unless when is beforeRestore.
func (t *trial) readEverything(when string) bool {
	c := t.newClient("reader "+when, ActorPlan{})
	defer c.Close()
	f := client.NewFetcher(c, client.FetchOptions{
		MaxWait: 10 * time.Millisecond, MinBytes: 1, MaxBytes: 8 << 20, PartitionMaxBytes: 1 << 20,
	})
	r := &reader{clientID: 99, client: c, fetcher: f}
	deadline := t.host.Clock.Now().Add(progressTimeout)
	starts, ends := make(map[*partitionLog]int64), make(map[*partitionLog]int64)
	for _, l := range t.partitions() {
		err := c.Retry(deadline, func() error {
			b := t.oracle.bounds(l)
			start, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Earliest)
			if err != nil {
				return err
			}
			end, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Latest)
			if err != nil {
				return err
			}
			t.oracle.observeWatermarks(l, b, end, start, true, "ListOffsets "+when)
			starts[l], ends[l] = start, end
			return nil
		})
		if err != nil {
			t.violate(checks.D18, "%v: %s: list offsets: %w", l, when, err)
			return false
		}
	}
	t.checkDeletedTopics(c, when, deadline)
	r.readAll(t.partitions())
	for {
		left := 0
		for _, x := range r.cursors {
			if x.position.Offset < ends[x.log] {
				left++
			}
		}
		if left == 0 {
			break
		}
		if t.host.Clock.Now() > deadline {
			t.violate(checks.D18, "%s: %d partitions cannot be read to their end", when, left)
			return false
		}
		t.poll(r) // the loop retries errors until the deadline
	}
	for _, x := range r.cursors {
		start := max(starts[x.log], x.log.start)
		t.oracle.checkLog(x.log, start, x.position.Offset)
		t.oracle.recordFinal(x.log, start, x.position.Offset)
		if err := t.checkEpochs(c, x.log); err != nil {
			t.violate(checks.D18, "%v: %s: where epochs ended: %w", x.log, when, err)
			return false
		}
	}
	return when == beforeRestore || all(t.workloads, func(w workload) bool { return w.readBack(when) })
}

// checkEpochs sends OffsetForLeaderEpoch for each epoch with an observed record. The result must satisfy: last offset
// of the epoch < end offset <= first offset of the next epoch. Epochs whose records were all deleted are skipped.
func (t *trial) checkEpochs(c *client.Client, l *partitionLog) error {
	deadline := t.host.Clock.Now().Add(progressTimeout)
	first, last := make(map[int32]int64), make(map[int32]int64)
	for offset, r := range l.records { //host:ordered smallest and largest per epoch, whatever the order
		if r.epoch < 0 || offset < l.start {
			continue
		}
		last[r.epoch] = max(last[r.epoch], offset)
		if have, ok := first[r.epoch]; !ok || offset < have {
			first[r.epoch] = offset
		}
	}
	epochs := slices.Sorted(maps.Keys(last))
	for i, epoch := range epochs {
		err := c.Retry(deadline, func() error {
			found, end, err := c.EpochEnd(l.topic.plan.Name, l.index, epoch)
			if err != nil {
				return err
			}
			t.world.Note("oracle: %v: epoch %d: %d ended at %d", l, epoch, found, end)
			if end == math.MaxInt64 {
				return errors.New("the broker knows no leader and no truncation")
			}
			start, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Earliest)
			if err != nil || start > last[epoch] {
				return err // retry on an error; if the epoch's records were deleted, the broker need not know the epoch
			}
			if found != epoch || end <= last[epoch] || (i+1 < len(epochs) && end > first[epochs[i+1]]) {
				t.violate(checks.D1Epoch, "%v: epoch %d, whose last record is at %d: the broker reports that epoch %d ended at %d",
					l, epoch, last[epoch], found, end)
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
