package shard

import (
	"slices"

	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// SurveyCopy is the offset range [Start, End) of a copy or import record.
type SurveyCopy struct{ Start, End int64 }

// addMigration applies a migration or import record to the survey at position i, which is negative if the partition has
// none yet.
func (k *shardSurvey) addMigration(s wal.RecoveredShard, i int, r *entry.Record) {
	if r.Kind == entry.KindPrepare {
		to := entry.Prepared(r)
		m, _ := partition.DecodeManifest(r.Body) //nolint:errcheck // a survey tolerates corrupt records
		switch {
		case i < 0:
			k.surveys = append(k.surveys, &Survey{
				Shard: s.ID, Partition: r.Partition, Passage: to,
				Directory: entry.DirectoryName(r.Partition.String(), r.Number),
				Fence:     k.fence, Start: m.LogStart,
			})
		case k.surveys[i].Passage == Passage{Stage: Incoming, Number: r.Number}:
			k.surveys[i].Passage, k.surveys[i].Start = to, max(k.surveys[i].Start, m.LogStart)
		}
		return
	}
	if i < 0 {
		return
	}
	x := k.surveys[i]
	if r.Kind == entry.KindImport {
		step, _ := entry.DecodeImport(r) //nolint:errcheck // a survey tolerates corrupt records
		x.EpochBase = max(x.EpochBase, step.Base)
		if step.To > x.End {
			x.Copies = append(x.Copies, SurveyCopy{step.From, step.To})
		}
		return
	}
	if r.Kind == entry.KindCopy {
		if x.Passage == (Passage{Stage: Incoming, Number: r.Number}) && r.Value > x.End {
			x.Copies = append(x.Copies, SurveyCopy{r.BaseOffset, r.Value})
		}
		return
	}
	to, applies := x.Passage.After(r)
	switch {
	case !applies:
		return
	case r.Kind == entry.KindLeave:
		k.surveys = slices.Delete(k.surveys, i, i+1)
		return
	case r.Kind == entry.KindSettle:
		x.EpochBase = int32(r.Value)
	}
	x.Passage = to
}
