package backup

import (
	"slices"

	"millrace/partition/batch"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// comparedBlocks is how many of an extent's blocks are compared with another log where no history is recorded.
const comparedBlocks = 4

// batchID identifies a batch in a log. Its checksum covers the records, their timestamps and the producer.
type batchID struct {
	first, last int64
	leaderEpoch int32
	checksum    uint32
}

// sample is the batches of a log that have any of the offsets from <= offset < to.
type sample struct {
	from, to int64
	batches  []batchID
}

// sampleBefore returns an empty sample for the last blocks of an extent below an offset.
func sampleBefore(e *remote.Extent, x *remote.Index, to int64) sample {
	s := sample{from: e.Start, to: to}
	if skipped := x.Find(to-1) - comparedBlocks; skipped >= 0 {
		s.from = x.Blocks[skipped].End
	}
	return s
}

func (s *sample) add(batches []byte) error {
	return batch.Batches(batches, func(h *batch.Header, _ []byte) error {
		if h.LastOffset() >= s.from && h.BaseOffset < s.to {
			s.batches = append(s.batches, batchID{h.BaseOffset, h.LastOffset(), h.LeaderEpoch, h.CRC})
		}
		return nil
	})
}

func (s *sample) read(r remote.Reader, dir string, e *remote.Extent, x *remote.Index) error {
	return r.Stream(dir, e, blocksOf(x, s.from, s.to), func(k remote.Chunk) error { return s.add(k.Buffer.Bytes()) })
}

// compare relates two samples of the same offsets.
func (s *sample) compare(other *sample) fit {
	switch {
	case !slices.Equal(s.batches, other.batches):
		return fitDiffers
	case len(s.batches) == 0:
		return fitUnknown
	}
	return fitContinues
}

// compareWithBackup relates a log to the backup: by their recorded histories, or else by their last common records.
func (p *planner) compareWithBackup(l *tieredLog) (fit, error) {
	stored := &p.job.Stored
	switch c := history.Compare(l.history, stored.history()); {
	case c.Conflicts():
		return fitDiffers, nil
	case c.Agrees(), stored.Start == stored.End:
		return fitContinues, nil
	}
	end := min(stored.End, endOf(l.extents))
	f, err := p.compareRecords(containing(p.saved, end-1), containing(l.extents, end-1), end)
	if remote.Unreadable(err) {
		f, err = fitUnknown, nil
	}
	if f == fitUnknown && endOf(l.extents) <= stored.End && !p.Expired {
		f = fitContinues // none of its records are used
	}
	return f, err
}

// compareRecords compares the last batches that two extents have below an offset. Either may be nil.
func (p *planner) compareRecords(a, b *candidate, end int64) (fit, error) {
	if a == nil || b == nil {
		return fitUnknown, nil
	}
	if a.Area == b.Area && a.Extent.Upload == b.Extent.Upload {
		return fitContinues, nil
	}
	pair, from := []*candidate{a, b}, int64(0)
	for _, c := range pair {
		if err := p.readIndex(c); err != nil {
			return fitUnknown, err
		}
		from = max(from, sampleBefore(&c.Extent, c.index, end).from)
	}
	samples := []sample{{from: from, to: end}, {from: from, to: end}}
	for i, c := range pair {
		if err := samples[i].read(p.reader(c.InTier), p.dir(c.Area), &c.Extent, c.index); err != nil {
			return fitUnknown, err
		}
	}
	return samples[0].compare(&samples[1]), nil
}
