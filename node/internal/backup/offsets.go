package backup

import (
	"bytes"
	"maps"
	"slices"

	"millrace/node/group"
	"millrace/node/internal/core"
	"millrace/partition/batch"
)

// offsetLimits has, by topic and partition, the restored ends that committed offsets may exceed.
//
// A partial backup has an offline partition's older records, but the offsets of its own time. A group that kept such an
// offset would skip the records that are written after the restore.
type offsetLimits map[string]map[int32]int64

func limitsOf(topics []*storedTopic) (limits offsetLimits) {
	for _, t := range topics {
		for index, p := range t.plans {
			if t.stored(int32(index)).Failure == "" {
				continue
			}
			if limits == nil {
				limits = offsetLimits{}
			}
			if limits[t.Name] == nil {
				limits[t.Name] = map[int32]int64{}
			}
			limits[t.Name][int32(index)] = p.End
		}
	}
	return limits
}

// exceededBy returns the limit that an offset exceeds, if there is one.
func (l offsetLimits) exceededBy(o group.OffsetRecord) (int64, bool) {
	limit, ok := l[o.Topic][o.Partition]
	return limit, ok && o.Offset > limit
}

// apply returns batches of the offsets topic in which no commit exceeds its limit.
func (l offsetLimits) apply(batches []byte, coders *batch.Coders) (out []byte, err error) {
	err = batch.Batches(batches, func(h *batch.Header, one []byte) error {
		records, changed, err := l.applyToBatch(h, one, coders)
		if err != nil {
			return err
		}
		if !changed {
			out = append(out, one...)
			return nil
		}
		// Compaction may have left gaps between the offsets, so each record gets a batch of its own.
		for _, r := range records {
			single := *h
			single.BaseOffset = r.Offset
			if out, err = batch.Encode(out, single, []batch.Record{r}, coders); err != nil {
				return err
			}
		}
		return nil
	})
	return out, err
}

func (l offsetLimits) applyToBatch(h *batch.Header, one []byte, coders *batch.Coders) (records []batch.Record, changed bool, err error) {
	if h.Control() {
		return nil, false, nil
	}
	if err := readBatch(one, coders, func(r *batch.Record) {
		kept := batch.Record{
			Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value),
		}
		for _, h := range r.Headers { // one names the group's creator
			kept.Headers = append(kept.Headers, batch.RecordHeader{Key: bytes.Clone(h.Key), Value: bytes.Clone(h.Value)})
		}
		records = append(records, kept)
	}); err != nil {
		return nil, false, err
	}
	for i, r := range records {
		stored := group.Record{Key: r.Key, Value: r.Value}
		o, isOffset := group.ReadOffset(stored)
		limit, exceeded := l.exceededBy(o)
		if !isOffset || !exceeded {
			continue
		}
		if records[i].Value, err = group.ValueWithOffset(stored, limit); err != nil {
			return nil, false, err
		}
		changed = true
	}
	return records, changed, nil
}

// findRewoundGroups adds to the report the groups whose last commit the restore lowers.
func (r *restoration) findRewoundGroups() error {
	offsets := r.m.topic(core.OffsetsTopic)
	if offsets == nil || len(r.limits) == 0 {
		return nil
	}
	for _, p := range offsets.plans {
		ahead := map[*PartitionReport]map[string]bool{}
		var reports []*PartitionReport
		if err := r.retry(func() error {
			return r.eachRecord(p, func(record *batch.Record) {
				o, isOffset := group.ReadOffset(group.Record{Key: record.Key, Value: record.Value})
				if _, limited := r.limits[o.Topic][o.Partition]; !isOffset || !limited {
					return
				}
				report := &r.m.topic(o.Topic).reports[o.Partition]
				if ahead[report] == nil {
					ahead[report], reports = map[string]bool{}, append(reports, report)
				}
				delete(ahead[report], o.Group)
				if _, exceeded := r.limits.exceededBy(o); exceeded {
					ahead[report][o.Group] = true
				}
			})
		}); err != nil {
			return err
		}
		for _, report := range reports {
			report.RewoundGroups = append(report.RewoundGroups, slices.Sorted(maps.Keys(ahead[report]))...)
		}
	}
	return nil
}
