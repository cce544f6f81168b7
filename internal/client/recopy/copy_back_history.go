package recopy

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/partition/history"
)

// comparedOffsets is how many offsets below a failover are compared, where no recorded history decides.
const comparedOffsets = 100

// checkRelation refuses a source that does not have this partition's records up to the failover. It adds a risk if neither
// the recorded histories nor the records show that.
func (b *copyBack) checkRelation(ctx context.Context, id admin.TopicPartition, f returnFacts) error {
	cut := f.cutover.end
	if cut == 0 {
		return nil
	}
	const hint = "nothing was changed: the source was restored or replaced since the failover"
	recorded := history.Compare(historyOf(ctx, b.here, id).Until(cut), historyOf(ctx, b.source, id))
	if recorded.Conflicts() {
		return refusef(hint, "%s:%d: the source has another history: %v", id.Topic, id.Partition, recorded)
	}
	if recorded.Common >= cut || f.there.start >= cut { // the latter leaves no record that the copies could be spliced to
		return nil
	}
	start := max(cut-comparedOffsets, f.here.start, f.there.start)
	ours, err := sampleOf(ctx, logRange{b.here, id.Topic, id.Partition, start, cut})
	if err != nil {
		return err
	}
	theirs, err := sampleOf(ctx, logRange{b.source, id.Topic, id.Partition, start, cut})
	if err != nil {
		return err
	}
	same, differs := compareSamples(ours, theirs)
	if differs >= 0 {
		return refusef(hint, "%s:%d: the source has another record at offset %d", id.Topic, id.Partition, differs)
	}
	if same == 0 {
		addOnce(&b.report.Risks, "%s:%d: no record is left that shows a common history with the source", id.Topic, id.Partition)
	}
	return nil
}

// historyOf returns a partition's recorded history. It is empty, and so no evidence, if the leader does not report one.
func historyOf(ctx context.Context, k admin.Client, id admin.TopicPartition) history.History {
	topics, err := k.Admin.ListTopics(ctx, id.Topic)
	p, exists := topics[id.Topic].Partitions[id.Partition]
	if err != nil || !exists || p.Leader < 0 {
		return history.History{}
	}
	query := adminapi.MirrorLogQuery{Topic: id.Topic, TopicID: [16]byte(topics[id.Topic].ID), Partition: id.Partition, LeaderEpoch: -1}
	r, err := admin.Call(ctx, k, p.Leader, adminapi.CallMirrorLogs, &adminapi.MirrorLogsRequest{Logs: []adminapi.MirrorLogQuery{query}, Confirm: true})
	if err != nil || len(r.Logs) != 1 || r.Logs[0].Error != 0 {
		return history.History{}
	}
	return r.Logs[0].History
}

// recordSample has the records of a range by offset, without the markers, which are alike in any history.
type recordSample map[int64]recordID

func sampleOf(ctx context.Context, x logRange) (recordSample, error) {
	s := recordSample{}
	return s, x.scan(ctx, func(records []*kgo.Record) error {
		for _, r := range records {
			if !r.Attrs.IsControl() {
				id := timedID(r)
				id.origin = max(id.origin, 0) // the oldest message format has no timestamp
				s[r.Offset] = id
			}
		}
		return nil
	})
}

// compareSamples returns the number of equal records, and the first offset at which they differ, or -1. An offset that one side
// lacks is neither, since each compacts at its own time.
func compareSamples(a, b recordSample) (same int, differs int64) {
	differs = -1
	for offset, ours := range a {
		theirs, has := b[offset]
		switch {
		case !has:
		case ours == theirs:
			same++
		case differs < 0 || offset < differs:
			differs = offset
		}
	}
	return same, differs
}
