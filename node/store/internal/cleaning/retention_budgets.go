package cleaning

import (
	"math"
	"time"

	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// namespaceCheckEvery is the longest time between two checks of the active segments while there is a namespace.
	namespaceCheckEvery = 5 * time.Second
	// rollParts is into how many segments the limits of a namespace divide a partition. Retention and compaction free
	// only closed segments, so about one part stays beyond them.
	rollParts = 8
	// minRollBytes keeps the unused part of a file's last block small.
	minRollBytes = 64 << 10
)

// EarlyRoll is the age and the size from which the leader may close an active segment for the limits of a namespace,
// whatever the topic's configs for segments are. Each is math.MaxInt64 if it does not apply.
type EarlyRoll struct{ AgeMs, Bytes int64 }

var noEarlyRoll = EarlyRoll{math.MaxInt64, math.MaxInt64}

// EarlyRollOf returns the rule for a topic, which need not exist.
func (r *Retention) EarlyRollOf(image *catalog.Image, t *catalog.Topic) EarlyRoll {
	return r.o.earlyRoll(image, t, map[string]int64{})
}

// earlyRoll is EarlyRollOf with a cache of the namespaces' numbers of partitions, by prefix.
func (o *Options) earlyRoll(image *catalog.Image, t *catalog.Topic, partitions map[string]int64) EarlyRoll {
	n := image.NamespaceOf(t.Name)
	if n == nil || (n.MaxBytes == 0 && n.MaxRetentionMs == 0) {
		return noEarlyRoll
	}
	settings := o.Settings(image, t)
	var share int64
	if settings.Compaction != nil && n.MaxBytes > 0 {
		if _, counted := partitions[n.Prefix]; !counted {
			partitions[n.Prefix] = max(image.PartitionsIn(n), 1)
		}
		share = n.MaxBytes / partitions[n.Prefix]
		if len(t.Partitions) > 0 {
			share /= int64(max(len(t.Partitions[0].Replicas), 1))
		}
	}
	return earlyRollUnder(n, &settings, share)
}

// mergeMs returns CompactOptions.MergeMs for a topic, so that compaction does not undo the rolls by age.
func (o *Options) mergeMs(id catalog.ID) int64 {
	image := o.Node.PeekCatalog()
	t, exists := image.TopicByID(id)
	if !exists {
		return 0
	}
	return max(o.earlyRoll(image, t, map[string]int64{}).AgeMs, 1)
}

// earlyRollUnder returns the rule for a topic's settings. share is the part of the budget for each of its replicas.
func earlyRollUnder(n *catalog.Namespace, settings *shard.Settings, share int64) EarlyRoll {
	roll := noEarlyRoll
	if settings.ReadOnly != "" { // the source of a mirror or restore decides
		return roll
	}
	if ms := settings.Retention.RetentionMs; ms >= 0 {
		roll.AgeMs = ms / rollParts
	}
	if n.MaxBytes == 0 {
		return roll
	}
	if bytes := settings.Retention.RetentionBytes; bytes >= 0 {
		roll.Bytes = bytes / rollParts
	}
	if settings.Compaction != nil {
		roll.Bytes = min(roll.Bytes, share/rollParts)
	}
	roll.Bytes = max(roll.Bytes, minRollBytes)
	return roll
}

// due reports whether to close the active segment of a log with some bytes, whose first batch is from oldestWall. The
// segments grow with the log, so that their number stays small while a hold keeps them all.
func (e EarlyRoll) due(active *partition.SegmentInfo, bytes, oldestWall, wall int64) bool {
	old := wall-active.FirstWall >= max(e.AgeMs, (wall-oldestWall)/rollParts)
	return old || active.Bytes >= max(e.Bytes, bytes/rollParts)
}

// rollInNamespaces closes the active segments that are due, of the partitions that this broker leads. With evenIfEarly
// it closes all in full namespaces: the budget refuses the write that would, so compaction could never free their
// space. It deletes nothing, and awaits no result: the next check repeats a roll that has failed.
func (r *Retention) rollInNamespaces(image *catalog.Image, evenIfEarly bool) {
	if image.Namespaces.Len() == 0 {
		return
	}
	wall := r.o.Host.Clock.Wall().UnixMilli()
	rules, partitions := map[catalog.ID]EarlyRoll{}, map[string]int64{}
	for _, local := range r.o.Shards.Load().All {
		if !local.Status().Serving {
			continue
		}
		for id, place := range local.Places() {
			t, exists := image.TopicByID(id.Topic)
			view := place.Log.View()
			_, active := view.SegmentsFrom(view.RolledEnd())
			if !exists || active.Bytes == 0 {
				continue
			}
			if _, known := rules[t.ID]; !known {
				rules[t.ID] = r.o.earlyRoll(image, t, partitions)
			}
			full := evenIfEarly && image.FullNamespaceOf(t.Name) != nil
			if full || rules[t.ID].due(&active, view.Bytes, view.OldestWall(), wall) {
				local.Roll(id)
			}
		}
	}
}

// needsSpace reports whether a namespace is so near its budget that retention must not wait for its periodic check.
func needsSpace(image *catalog.Image) bool {
	for _, n := range image.Namespaces.All {
		if image.BudgetOf(n) != catalog.BudgetFree {
			return true
		}
	}
	return false
}
