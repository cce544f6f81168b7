package mirror

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/batch"
)

func differsAt(offset int64) error {
	return fmt.Errorf("the source has other records at offset %d, so it is not the same topic: delete it here to copy the source's, or fail it over to keep it", offset)
}

// start makes a cursor ready, or starts a truncation. checked says that the source will compare the last epoch in each fetch.
func (f *fetcher) start(c *cursor, checked bool) error {
	v := c.log.View()
	c.end, c.position, c.lastEpoch = v.End, v.End, -1
	if v.End > v.LogStart {
		c.lastEpoch = v.EpochOf(v.End - 1)
	}
	if c.ready = !c.doubt && (v.End == 0 || checked && v.Import.Matched); c.ready {
		return nil
	}
	starts, err := f.client.Offsets(source.Earliest, c.from)
	if err != nil {
		return err
	}
	common, err := f.commonEnd(c, v)
	if err == nil && common > max(starts[0], v.LogStart) {
		err = f.compareBatch(c, common-1)
	}
	switch x := f.broker.Store.Catalog().Importing(c.log.ID().Topic); {
	case err != nil:
		return err
	case common == v.End:
		c.ready, c.doubt, c.position = true, false, max(v.End, starts[0])
		return nil
	case x == nil || !x.MayTruncate || v.Import.Matched:
		return fmt.Errorf("the source was truncated, and lacks offsets %d to %d: `millrace mirror resume %s` sets them aside and continues", common, v.End-1, f.name)
	}
	result, a := host.NewFuture[error](f.broker.Host.Tasks), c.assignment
	c.truncation = result
	f.update(c.log.ID(), func(p *progress) { p.note = noteTruncating })
	f.group.Go("mirror.truncate", func() {
		f.truncating.Acquire()
		result.Set(f.truncate(a, common))
		f.truncating.Release()
	})
	return nil
}

// commonEnd returns the offset up to which a log agrees with its source: the earlier end of the last leader epoch that both have.
func (f *fetcher) commonEnd(c *cursor, v *partition.View) (int64, error) {
	end, limit := v.End, int32(math.MaxInt32)
	for _, own := range slices.Backward(v.Epochs) {
		if own.Epoch <= limit && own.Start < end {
			found, sourceEnd, err := f.client.EpochEnd(c.from, own.Epoch)
			if err != nil || found == own.Epoch && sourceEnd >= 0 {
				return min(end, sourceEnd), err
			}
			if found >= 0 {
				limit = found
			}
		}
		end = own.Start
	}
	ends, err := f.client.Offsets(source.Latest, c.from)
	if err != nil {
		return 0, err
	}
	return min(end, ends[0]), nil
}

// compareBatch checks that both sides have the same batch at an offset. Epochs alone do not tell unrelated topics apart.
func (f *fetcher) compareBatch(c *cursor, offset int64) error {
	here, _, err := c.log.ReadBatch(offset)
	if err != nil {
		return err
	}
	there, err := f.client.Read(c.from, offset, 1)
	if err != nil {
		return err
	}
	ours, err := batch.Parse(here)
	theirs, missing := batch.Parse(there)
	if err != nil || missing != nil || ours.BaseOffset > offset || theirs.BaseOffset > offset { // compaction has removed it
		return nil
	}
	if !sameBatch(here, there[:theirs.Size()], true) {
		return differsAt(offset)
	}
	return nil
}

// sameBatch reports whether two valid batches are the same. With compacted, each may lack records that the other has.
func sameBatch(a, b []byte, compacted bool) bool {
	const afterEpoch = 16
	x, _ := batch.Parse(a)
	y, _ := batch.Parse(b)
	switch {
	case x.BaseOffset != y.BaseOffset || x.LastOffsetDelta != y.LastOffsetDelta || x.ProducerID != y.ProducerID:
		return false
	case bytes.Equal(a[afterEpoch:], b[afterEpoch:]):
		return true
	case !compacted:
		return false
	}
	left, err := batch.Read(a, batch.NewCoders(), 0)
	right, invalid := batch.Read(b, batch.NewCoders(), 0)
	if err != nil || invalid != nil {
		return false
	}
	sameHeader := func(a, b batch.RecordHeader) bool { return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) }
	for l, r := (batch.Record{}), (batch.Record{Offset: -1}); left.Next(&l); {
		for r.Offset < l.Offset {
			if !right.Next(&r) {
				return right.Err() == nil
			}
		}
		if l.Offset == r.Offset && !(bytes.Equal(l.Key, r.Key) && bytes.Equal(l.Value, r.Value) && l.Timestamp == r.Timestamp && slices.EqualFunc(l.Headers, r.Headers, sameHeader)) {
			return false
		}
	}
	return left.Err() == nil
}
