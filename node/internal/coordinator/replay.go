package coordinator

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	partitionlog "millrace/partition"
	"millrace/partition/batch"
)

// applier is the part of a machine that a replay feeds.
type applier interface {
	Apply(h *batch.Header, r *batch.Record) error
}

// replay applies a whole partition. A machine that it has failed for knows what is not so.
func replay(m applier, log *partitionlog.Log) error {
	stable := log.View().LastStable
	e := &ender{applier: m, open: map[int64]openTransaction{}}
	if err := replayAll(e, log); err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(e.open)) {
		if e.open[id].first < stable {
			if err := e.abort(id); err != nil {
				return err
			}
		}
	}
	return nil
}

// ender aborts transactions whose markers were among records discarded as corrupt. Otherwise their offsets
// would never take effect and would block others, or would take effect with the producer's next transaction.
type ender struct {
	applier
	open map[int64]openTransaction // by producer
}

type openTransaction struct {
	first int64
	epoch int16
}

func (e *ender) Apply(h *batch.Header, r *batch.Record) error {
	was, open := e.open[h.ProducerID]
	switch {
	case h.Control():
		delete(e.open, h.ProducerID)
	case !h.Transactional():
	case open && was.epoch != h.ProducerEpoch:
		if err := e.abort(h.ProducerID); err != nil {
			return err
		}
		fallthrough
	case !open:
		e.open[h.ProducerID] = openTransaction{r.Offset, h.ProducerEpoch}
	}
	return e.applier.Apply(h, r)
}

// abort applies the marker that an aborted transaction has.
func (e *ender) abort(producer int64) error {
	h := batch.Header{ProducerID: producer, ProducerEpoch: e.open[producer].epoch, Attributes: batch.TransactionalBit | batch.ControlBit}
	return e.applier.Apply(&h, &batch.Record{Key: []byte{0, 0, 0, 0}})
}

func replayAll(m applier, log *partitionlog.Log) error {
	view := log.View()
	coders := batch.NewCoders()
	from := view.LogStart
	return log.Replay(from, func(batches []byte) error {
		return replayBatches(m, bytes.Clone(batches), from, coders) // machines keep parts of records
	})
}

// replayBatches applies the records of whole batches, from an offset on.
func replayBatches(m applier, all []byte, from int64, coders *batch.Coders) error {
	for len(all) > 0 {
		h, err := batch.Parse(all)
		if err == nil && h.Size() > len(all) {
			err = errors.New("truncated batch")
		}
		if err != nil {
			return err
		}
		records, err := batch.Read(all[:h.Size()], coders, 0)
		if err != nil {
			return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
		var r batch.Record
		for records.Next(&r) {
			if r.Offset < from {
				continue
			}
			if err := m.Apply(&h, &r); err != nil {
				return fmt.Errorf("record at offset %d: %w", r.Offset, err)
			}
		}
		if err := records.Err(); err != nil {
			return fmt.Errorf("batch at offset %d: %w", h.BaseOffset, err)
		}
		all = all[h.Size():]
	}
	return nil
}
