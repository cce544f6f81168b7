package mirror

import (
	"bytes"
	"math"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/internal/mirror/source"
	"millrace/partition/batch"
	"millrace/partition/history"
)

// comparison finds where a log and its source part. It uses their recorded histories as far as these go, then leader epochs,
// and then the batches themselves: a source that was restored repeats its epochs.
type comparison struct {
	client *source.Client
	from   source.Partition
	// topic, log and history describe this cluster's side.
	topic   catalog.ID
	log     outline
	history history.History
	// read returns its batch at an offset, or the next one. It is nil if this broker cannot read them.
	read func(offset int64) ([]byte, error)
	// written means that the log may have taken writes of its own.
	written bool
}

// divergence says that a log agrees with its source below common.
type divergence struct {
	common, sourceStart int64
	// shared means that a history or a batch has shown some offsets to be equal, and foreign that none can be.
	shared, foreign bool
	// compacted means that only one side still has the batch before common.
	compacted bool
	// expired means that the source has deleted all offsets below common that no history has shown to be equal.
	expired  bool
	noEpochs bool
}

// divergenceRange returns the lowest and the highest offset at which two histories can part, or the shorter one ends.
func divergenceRange(here, there history.History) (low, high int64) {
	c := history.Compare(here, there)
	if c.Conflicts() {
		return c.Common, c.Differs
	}
	return c.Common, min(here.End, there.End)
}

func (x *comparison) run() (d divergence, _ error) {
	logs, err := x.client.Histories(true, source.Position{Partition: x.from})
	if err != nil {
		return d, err
	}
	proved, limit := int64(0), x.log.End
	if logs != nil {
		if logs[0].Err != nil {
			return d, logs[0].Err
		}
		proved, limit = divergenceRange(x.history, logs[0].History)
		if proved == limit {
			return divergence{common: proved, sourceStart: logs[0].Start, shared: proved > 0, foreign: proved == 0}, nil
		}
	}
	if err := d.compareEpochs(x.client, x.from, &x.log); err != nil {
		return d, err
	}
	starts, err := x.client.Offsets(source.Earliest, x.from)
	if err != nil {
		return d, err
	}
	d.common = min(max(d.common, proved), limit)
	d.sourceStart, d.shared = starts[0], proved > 0
	return d, x.checkRecords(&d, max(proved, x.log.Start))
}

// checkRecords lowers d.common to where the records agree. The offsets below floor need no check.
func (x *comparison) checkRecords(d *divergence, floor int64) error {
	low := max(floor, d.sourceStart)
	switch {
	case d.common <= floor:
		d.foreign = d.common == 0
		return nil
	case d.common <= low && x.written:
		return x.limitToFailover(d, floor)
	case d.common <= low:
		d.expired = true
		return nil
	case x.read == nil:
		return nil
	}
	last, _, err := x.probe(d.common - 1)
	if err != nil || last != batchesDiffer {
		d.shared = d.shared || last == batchesEqual
		d.compacted = last == batchMissing
		return err
	}
	d.common, err = equalUntil(low, d.common-1, x.probe)
	if d.common > low {
		d.shared = true
	} else {
		d.common, d.foreign = floor, low == 0
	}
	return err
}

// limitToFailover is for a source that has deleted the records which would show the divergence. Only the record of its failover
// can, and without one the log counts as different from floor on.
func (x *comparison) limitToFailover(d *divergence, floor int64) error {
	h, err := adminapi.CallMirrorHistory.Invoke(x.client.SendAdmin, &adminapi.MirrorHistoryRequest{Topics: []string{x.from.Topic}})
	if err != nil && !source.Unavailable(err) {
		return err
	}
	if err == nil && h.Topics[x.from.Topic].Cutover.Source == x.topic {
		floor = max(floor, offsetAt(h.Topics[x.from.Topic].Cutover.Ends, x.from.Index))
	}
	d.common = min(d.common, floor)
	return nil
}

// equalUntil bisects the offsets in [low, high), and returns the end of the last batch that both sides have, or low. probe
// compares the batches at an offset, and returns the end of this side's.
func equalUntil(low, high int64, probe func(int64) (batchMatch, int64, error)) (int64, error) {
	for low < high {
		middle := low + (high-low)/2
		match, end, err := probe(middle)
		switch {
		case err != nil:
			return low, err
		case match == batchesEqual:
			low = end
		default: // a missing batch proves nothing, and the lower result only saves more records
			high = middle
		}
	}
	return low, nil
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

type batchMatch int8

const (
	// batchMissing means that compaction has removed the batch on at least one side.
	batchMissing batchMatch = iota
	batchesEqual
	batchesDiffer
)

// probe compares the batches at an offset, and returns the end of the local one.
func (x *comparison) probe(offset int64) (_ batchMatch, end int64, _ error) {
	here, err := x.read(offset)
	if err != nil {
		return batchMissing, 0, err
	}
	there, err := x.client.Read(x.from, offset, 1)
	if err != nil {
		return batchMissing, 0, err
	}
	h, _ := batch.Parse(here) // the end matters only for equal batches
	return compareBatches(offset, here, there), h.LastOffset() + 1, nil
}

// compareBatches compares the first batches that both sides have returned for an offset.
func compareBatches(offset int64, here, there []byte) batchMatch {
	ours, err := batch.Parse(here)
	theirs, missing := batch.Parse(there)
	switch {
	case err != nil || missing != nil || ours.BaseOffset > offset || theirs.BaseOffset > offset:
		return batchMissing
	case sameBatch(here, there[:theirs.Size()], true):
		return batchesEqual
	}
	return batchesDiffer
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
