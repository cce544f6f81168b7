package recopy

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
)

// maxNamedKey is how many bytes of a key a risk shows.
const maxNamedKey = 64

// keyHistory is what a compacted partition shows of a key to which a restore gives a value.
type keyHistory struct {
	// old means that the lost value is older than delete.retention.ms, so that a later tombstone can be gone.
	old bool
	// seen means that the partition has a record of the key, and deleted that the latest is a tombstone from after the
	// histories diverged.
	seen, deleted bool
}

// removals is what a partition has lost since the histories diverged.
type removals struct{ byCompaction, byRetention bool }

// mayBeRevived reports whether the key was deleted after its lost value, or whether that is unknown.
func (k keyHistory) mayBeRevived(gone removals) bool {
	if k.seen {
		return k.deleted
	}
	return gone.byRetention || (gone.byCompaction && k.old)
}

// checkRevivals adds a risk if a restore gives values to keys that their compacted partition may have deleted since.
func (x *restore) checkRevivals(ctx context.Context, c *rangeCopy, partition logRange) error {
	if !c.into.compacted {
		return nil
	}
	keys := map[digest]keyHistory{}
	_, err := c.pending().eachCommitted(ctx, func(r *kgo.Record) {
		switch {
		case c.copyOf(r) == nil:
		case r.Value == nil:
			delete(keys, digestOf(r.Key))
		default:
			keys[digestOf(r.Key)] = keyHistory{old: time.Since(r.Timestamp).Milliseconds() >= c.into.tombstoneMillis}
		}
	})
	if err != nil || len(keys) == 0 {
		return err
	}
	newer := partition.from(max(c.Start, partition.start))
	remaining, err := newer.count(ctx)
	if err != nil {
		return err
	}
	gone := removals{byCompaction: remaining < newer.end-newer.start, byRetention: partition.start > c.Start}
	if !gone.byCompaction { // the older records matter only as evidence that no tombstone was removed
		partition = newer
	}
	_, err = partition.eachCommitted(ctx, func(r *kgo.Record) {
		key := digestOf(r.Key)
		if _, restored := keys[key]; restored {
			keys[key] = keyHistory{seen: true, deleted: r.Value == nil && r.Offset >= c.Start}
		}
	})
	if err != nil {
		return err
	}
	for key, history := range keys {
		if !history.mayBeRevived(gone) {
			delete(keys, key)
		}
	}
	return x.addRevivalRisk(ctx, c, keys)
}

// addRevivalRisk names the first of the keys.
func (x *restore) addRevivalRisk(ctx context.Context, c *rangeCopy, keys map[digest]keyHistory) error {
	if len(keys) == 0 {
		return nil
	}
	named := false
	_, err := c.pending().eachCommitted(ctx, func(r *kgo.Record) {
		if _, revived := keys[digestOf(r.Key)]; revived && !named {
			named = true
			addOnce(&x.report.Risks, "%s:%d: the records of %s revive %s that may have been deleted since, such as %q",
				c.Topic, c.Partition, c.read.topic, human.Count(len(keys), "key"), r.Key[:min(len(r.Key), maxNamedKey)])
		}
	})
	return err
}
