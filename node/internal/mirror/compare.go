package mirror

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"millrace/internal/adminapi"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/batch"
)

func differsAt(offset int64) error {
	return fmt.Errorf("the source has other records at offset %d, so it is not the same topic: delete it here to copy the source's, or fail it over to keep it", offset)
}

// start makes a cursor ready, or starts a task for it. checked says that the source will compare the last epoch in each fetch.
func (f *fetcher) start(c *cursor, checked bool) error {
	if c.gaps.outdated != nil {
		return c.gaps.outdated
	}
	v, id := c.log.View(), c.log.ID()
	c.end, c.position, c.lastEpoch = v.End, v.End, -1
	if v.End > v.LogStart {
		c.lastEpoch = v.EpochOf(v.End - 1)
	}
	trusted := checked && v.Import.Matched
	c.ready = !c.doubt && (v.End == 0 || trusted)
	if c.ready {
		return nil
	}
	mayTruncate := f.broker.Store.Catalog().ImportOf(id.Topic).MayTruncate && !v.Import.Matched
	d, err := findDivergence(f.client, c.from, id.Topic, &outline{v.LogStart, v.End, v.Epochs}, mayTruncate)
	if err == nil && d.common > max(d.sourceStart, v.LogStart) {
		err = f.compareBatch(c, d.common-1)
	}
	switch {
	case err != nil:
		return err
	case d.common < v.End && !mayTruncate:
		return fmt.Errorf(truncatedText+", and lacks offsets %d to %d: `millrace mirror resume %s` sets them aside and continues", d.common, v.End-1, f.name)
	case d.common < v.End:
		f.startTask(c, noteTruncating, func() error { return f.truncate(c.assignment, d.common) })
	case mayTruncate && !c.gaps.compared && v.End > v.LogStart && (f.config(c).Compact || f.wasOutdated(id)):
		f.checkState(c, true)
	default:
		c.ready, c.doubt, c.position, c.noEpochs = true, false, max(v.End, d.sourceStart), d.noEpochs
	}
	return nil
}

// wasOutdated reports whether a partition has been paused for a missed tombstone or marker.
func (f *fetcher) wasOutdated(id partition.ID) (was bool) {
	f.update(id, func(p *progress) { was = p.outdated })
	return was
}

// startTask runs slow work for a cursor. The fetcher leaves the cursor's gapGuard to it meanwhile.
func (f *fetcher) startTask(c *cursor, note string, run func() error) {
	result := host.NewFuture[error](f.broker.Host.Tasks)
	c.ready, c.task = false, result
	f.update(c.log.ID(), func(p *progress) { p.note = note })
	f.group.Go("mirror.partition", func() {
		f.slowTasks.Acquire()
		result.Set(run())
		f.slowTasks.Release()
	})
}

// divergence says that a log agrees with its source below common.
type divergence struct {
	common, sourceStart int64
	noEpochs            bool
}

// findDivergence compares a log with its source. diverged means that the log may have taken writes of its own.
func findDivergence(client *source.Client, from source.Partition, topic catalog.ID, log *outline, diverged bool) (d divergence, _ error) {
	if err := d.compareEpochs(client, from, log); err != nil {
		return d, err
	}
	starts, err := client.Offsets(source.Earliest, from)
	if err != nil {
		return d, err
	}
	d.sourceStart = starts[0]
	if !diverged || d.common > d.sourceStart || d.common <= log.Start {
		return d, nil
	}
	// The source has deleted the epochs that would show the divergence. Only the record of its failover can.
	h, err := adminapi.CallMirrorHistory.Invoke(client.SendAdmin, &adminapi.MirrorHistoryRequest{Topics: []string{from.Topic}})
	copied := log.Start
	if err != nil && !unavailable(err) {
		return d, err
	} else if err == nil && h.Topics[from.Topic].Cutover.Source == topic {
		copied = max(copied, offsetAt(h.Topics[from.Topic].Cutover.Ends, from.Index))
	}
	d.common = min(d.common, copied)
	return d, nil
}

// compareEpochs sets common to the earlier end of the last leader epoch that both sides have.
func (d *divergence) compareEpochs(client *source.Client, from source.Partition, log *outline) error {
	end, limit := log.End, int32(math.MaxInt32)
	for _, own := range slices.Backward(log.Epochs) {
		if own.Epoch <= limit && own.Start < end {
			found, sourceEnd, err := client.EpochEnd(from, own.Epoch)
			shared := found == own.Epoch && sourceEnd >= 0
			if err != nil || shared {
				d.common = min(end, sourceEnd)
				return err
			}
			if found >= 0 {
				limit = found
			} else if own.Epoch == 0 {
				d.noEpochs = true
				break
			}
		}
		end = own.Start
	}
	ends, err := client.Offsets(source.Latest, from)
	if err == nil {
		d.common = min(end, ends[0])
	}
	return err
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
	for l, r := (batch.Record{}), (batch.Record{Offset: -1}); left.Next(&l); {
		for r.Offset < l.Offset {
			if !right.Next(&r) {
				return right.Err() == nil
			}
		}
		if l.Offset == r.Offset && !sameRecord(&l, &r) {
			return false
		}
	}
	return left.Err() == nil
}

func sameRecord(a, b *batch.Record) bool {
	sameHeader := func(a, b batch.RecordHeader) bool { return bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) }
	return a.Timestamp == b.Timestamp && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) &&
		slices.EqualFunc(a.Headers, b.Headers, sameHeader)
}
