package trial

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition/batch"
	"millrace/sim/internal/checks"
)

// awaitDiskUsage waits until the brokers' files hold only what the configs imply (R2).
func (w *resting) awaitDiskUsage() bool {
	t := w.t
	for deadline := t.host.Clock.Now().Add(restTimeout); ; t.host.Clock.Sleep(time.Second) {
		err := w.checkDiskUsage()
		if err == nil {
			return true
		}
		if t.host.Clock.Now() > deadline {
			t.violate(checks.R2, "rest: disk usage after %v: %w", restTimeout, err)
			return false
		}
	}
}

func (w *resting) checkDiskUsage() error {
	replicas := 0
	for _, b := range w.t.liveBrokers() {
		records, hosted, err := w.closedRecords(b)
		if err != nil {
			return err
		}
		if hosted {
			replicas++
			err = w.checkLiveKeys(records)
		}
		if err == nil {
			err = w.checkExpired(b)
		}
		if err == nil {
			err = w.checkOrphans(b)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", b.node.Name(), err)
		}
	}
	if replicas == 0 {
		return fmt.Errorf("no broker has segments of %s", restCompacted)
	}
	return nil
}

// checkCompacted returns nil once no replica of the compacted topic has two records with one key.
func (w *resting) checkCompacted() error {
	for _, b := range w.t.liveBrokers() {
		records, _, err := w.closedRecords(b)
		if err != nil {
			return err
		}
		seen := map[string]bool{}
		for _, r := range records {
			if seen[string(r.Key)] {
				return fmt.Errorf("%s has two records of %s", b.node.Name(), r.Key)
			}
			seen[string(r.Key)] = true
		}
	}
	return nil
}

// checkLiveKeys compares the closed segments of a replica with the keys that were not deleted. A tombstone may stay
// while a replica is lost or incomplete, because that one may still have the value.
func (w *resting) checkLiveKeys(records []batch.Record) error {
	_, moving := w.t.oracle.shards.newest().Moves.Get(catalog.PartitionID{Topic: catalog.ID(w.compacted.id)})
	waitsForSpace := moving && w.plan.NearlyFull
	keepsTombstones := w.t.exempt(checks.ExemptKeptTombstone, w.t.hasFailedBroker() || waitsForSpace)
	var got []string
	for _, r := range records {
		switch {
		case string(r.Key) == closingKey:
		case r.Value != nil:
			got = append(got, string(r.Key))
		case !keepsTombstones:
			return fmt.Errorf("%s still has the tombstone of %s", restCompacted, r.Key)
		}
	}
	slices.Sort(got)
	if want := slices.Sorted(maps.Keys(w.live)); !slices.Equal(got, want) {
		return fmt.Errorf("%s has the keys %v, want %v", restCompacted, got, want)
	}
	return nil
}

// closedRecords returns the records in the closed segments of a broker's replica of the compacted topic. A record occurs
// once for each file that has it. The last file can be closed too: a reassignment closes the active segment.
func (w *resting) closedRecords(b *broker) (all []batch.Record, hosted bool, err error) {
	names := w.segmentFiles(b, w.compacted)
	for _, name := range names {
		if segmentBaseOffset(name) >= w.closedBelow {
			continue
		}
		found := map[int64]batch.Record{}
		if err := readRecords(b.node.Contents(name), w.t.coders, found); err != nil {
			return nil, true, fmt.Errorf("%s: %s: %w", b.node.Name(), name, err)
		}
		for _, offset := range slices.Sorted(maps.Keys(found)) {
			all = append(all, found[offset])
		}
	}
	return all, len(names) > 0, nil
}

func (w *resting) checkExpired(b *broker) error {
	for _, name := range w.segmentFiles(b, w.expiring) {
		if size := len(b.node.Contents(name)); size > 0 {
			return fmt.Errorf("%s still has %d bytes in %s", restExpiring, size, name)
		}
	}
	return nil
}

// segmentFiles returns the segment files of a topic's only partition, by base offset.
func (w *resting) segmentFiles(b *broker, topic *topicState) []string {
	dir := w.t.oracle.shards.directoryOf(topic.id, 0) + "/"
	return slices.DeleteFunc(b.node.Files(), func(name string) bool { return !strings.Contains(name, dir) || !isSegment(name) })
}

// checkOrphans compares the segment files of all topics with the size of the broker's logs. A file may be padded to a
// block. The check is skipped if files may be recycled.
func (w *resting) checkOrphans(b *broker) error {
	recycles := slices.ContainsFunc(w.t.plan.brokers(), func(p *BrokerPlan) bool { return p.SpareBytes > 0 })
	if w.t.exempt(checks.ExemptReusedFiles, recycles) {
		return nil
	}
	shards := w.t.oracle.shards
	if w.t.exempt(checks.ExemptMoveToLostBroker, shards.movesToLostBroker(b)) ||
		w.t.exempt(checks.ExemptAbandonedShard, shards.hostsAbandonedShard(b)) {
		return nil
	}
	logs, err := b.gauge("millrace_segment_bytes")
	if err != nil {
		return err
	}
	files := 0
	for _, name := range b.node.Files() {
		if isSegment(name) {
			files += max(len(b.node.Contents(name))-host.Align, 0)
		}
	}
	if files > int(logs) {
		return fmt.Errorf("its segment files have at least %d bytes, and its logs %d", files, int(logs))
	}
	return nil
}

// gauge returns a metric without labels.
func (b *broker) gauge(name string) (value float64, err error) {
	err = b.call("harness: metrics", func(running *node.Broker) error {
		metrics := running.Metrics()
		i := slices.IndexFunc(metrics, func(m node.Metric) bool { return m.Name == name })
		value = metrics[i].Samples[0].Value
		return nil
	})
	return value, err
}

// dirtyBytes returns how much the live brokers have left to compact.
func (w *resting) dirtyBytes() (sum float64) {
	for _, b := range w.t.liveBrokers() {
		if dirty, err := b.gauge("millrace_compaction_dirty_bytes"); err == nil {
			sum += dirty
		}
	}
	return sum
}
