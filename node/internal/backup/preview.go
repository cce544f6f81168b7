package backup

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/partition"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// offsetRange is the offsets start <= offset < end.
type offsetRange struct{ start, end int64 }

// previewDeletion reports the records of a backup that no other listed backup in its bucket is known to have.
func (r *run) previewDeletion(q *adminapi.BackupPreviewRequest) error {
	k, v, err := r.holding(q.Number)
	if err != nil {
		return err
	}
	e, err := v.find(q.Number)
	if err != nil {
		return err
	}
	r.report.URL, r.report.Number = k.URL, q.Number
	return r.findSoleCopies(v, e)
}

func (r *run) findSoleCopies(v *inventory, e entry) error {
	m, err := v.read(e)
	if remote.Unreadable(err) {
		r.warn("it is unknown which records only backup %d has: %v", e.number, err)
		return nil
	}
	if err != nil {
		return err
	}
	r.report.Time = m.Time
	saved := map[partition.ID]*storedPartition{}
	m.eachStored(func(t *storedTopic, index int32) { saved[t.partition(index)] = &t.Stored[index] })
	shared := map[partition.ID][]offsetRange{}
	for _, o := range v.listed() {
		if o.number == e.number || slices.Contains(v.state.Damaged, o.number) {
			continue
		}
		other, err := v.read(o)
		if remote.Unreadable(err) {
			continue
		}
		if err != nil {
			return err
		}
		other.eachStored(func(t *storedTopic, index int32) {
			if p := saved[t.partition(index)]; p != nil {
				shared[t.partition(index)] = append(shared[t.partition(index)], p.sharedWith(&t.Stored[index])...)
			}
		})
	}
	m.eachStored(func(t *storedTopic, index int32) {
		p := &t.Stored[index]
		for _, sole := range subtract(offsetRange{p.Start, p.End}, shared[t.partition(index)]) {
			r.report.SoleCopies = append(r.report.SoleCopies, adminapi.BackupRange{Topic: t.Name, Partition: index, Start: sole.start, End: sole.end})
		}
	})
	return nil
}

// sharedWith returns ranges of the partition's records that another backup has too.
func (p *storedPartition) sharedWith(other *storedPartition) (ranges []offsetRange) {
	c := history.Compare(p.history(), other.history())
	compacted := other.LastEpoch < 0 // it may have lost records to later ones
	if !compacted || c.Relation == history.Same {
		ranges = append(ranges, offsetRange{other.Start, c.Common})
	}
	theirs := map[remote.Upload]bool{}
	for _, e := range other.extents() {
		theirs[e.Upload] = true
	}
	for _, e := range p.extents() {
		if theirs[e.Upload] {
			ranges = append(ranges, offsetRange{max(e.Start, other.Start), e.End})
		}
	}
	return ranges
}

// subtract returns the parts of a range that none of the others covers. It sorts those.
func subtract(r offsetRange, others []offsetRange) (rest []offsetRange) {
	slices.SortFunc(others, func(a, b offsetRange) int { return cmp.Compare(a.start, b.start) })
	for _, o := range others {
		if o.start >= o.end || o.start >= r.end {
			continue
		}
		if o.start > r.start {
			rest = append(rest, offsetRange{r.start, o.start})
		}
		r.start = max(r.start, o.end)
	}
	if r.start < r.end {
		rest = append(rest, r)
	}
	return rest
}
