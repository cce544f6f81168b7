package partition

import (
	"bytes"
	"errors"
	"slices"

	"millrace/partition/batch"
	"millrace/partition/explain"
)

const (
	// maxExplainBytes limits how many bytes Explain searches for a later record with the same key.
	maxExplainBytes = 256 << 20
	// maxExplainKeyBytes limits the length of Explanation.Key.
	maxExplainKeyBytes = 128
)

// Explain describes one offset. c is nil if the topic is not compacted. Any task may call it. For a compacted topic it
// reads up to 256 MiB after the offset, in search of a later record with the same key.
func (l *Log) Explain(offset int64, c *CompactionConfig, wall int64) (explain.Explanation, error) {
	v := l.view.Load()
	e := explain.Explanation{Offset: offset, LogStart: v.LogStart, End: v.End, Cleaned: v.Cleaned(), Superseded: -1, Timestamp: -1}
	if c != nil {
		d := v.CompactionBacklog(*c, wall)
		e.Compaction = &explain.Compaction{Dirty: d.Dirty, Total: d.Dirty + d.Clean, Ratio: d.Ratio(),
			MinRatio: c.MinDirtyRatio, Due: d.Due, To: d.To, Held: d.Held, DeleteRetentionMs: c.DeleteRetentionMs}
	}
	switch {
	case v.Dropped:
		return e, ErrDropped
	case offset < v.LogStart:
		e.State = "below"
		return e, nil
	case offset >= v.End:
		e.State = "beyond"
		return e, nil
	}
	if offset < v.LocalStart {
		x := v.Remote.From(offset)[0]
		e.Segment = &explain.Segment{Base: x.Start, End: x.End, Bytes: x.Bytes, MaxTimestamp: x.MaxTimestamp, Remote: true}
		return e, l.explainBatch(&e)
	}
	i := v.segmentAt(offset)
	info := v.segment(i).info
	if info.Base > offset {
		e.State = "missing"
		return e, nil
	}
	e.Segment = &explain.Segment{Base: info.Base, End: info.End, Bytes: info.Bytes, Generation: info.Generation,
		Active: i == len(v.rolled), Compacted: info.Sparse, MaxTimestamp: info.MaxTimestamp}
	return e, l.explainBatch(&e)
}

// explainBatch reads the batch at e.Offset and sets the state, batch and record fields of e.
func (l *Log) explainBatch(e *explain.Explanation) error {
	e.State = "removed"
	raw, h, _, err := l.batchAt(e.Offset)
	if errors.Is(err, ErrMissing) {
		e.State = "missing"
		return nil
	}
	if err != nil || raw == nil {
		return err
	}
	e.Batch = &explain.Batch{Base: h.BaseOffset, Last: h.LastOffset(), Records: h.Count, Bytes: h.Size(),
		Codec: h.Codec().String(), LeaderEpoch: h.LeaderEpoch, ProducerID: h.ProducerID}
	if horizon, ok := h.Horizon(); ok {
		e.Batch.DeleteHorizon = horizon
	}
	coders := l.shared.coders.Get()
	defer l.shared.coders.Put(coders)
	records, err := batch.Read(raw, coders, 0)
	if err != nil {
		return err
	}
	var r batch.Record
	var key []byte
	for records.Next(&r) {
		if r.Offset != e.Offset {
			continue
		}
		e.State = "there"
		if h.Control() {
			e.State = "marker"
		}
		key = bytes.Clone(r.Key)
		e.Timestamp = r.Timestamp
		e.Key = key[:min(len(key), maxExplainKeyBytes)]
		e.Tombstone = r.Value == nil
		e.ValueSize = len(r.Value)
	}
	if e.State != "there" || records.Err() != nil {
		return records.Err()
	}
	if err := l.explainTransaction(e, &h); err != nil {
		return err
	}
	if e.Aborted || key == nil || e.Compaction == nil {
		return nil
	}
	return l.findLater(e, key)
}

// explainTransaction sets the fields of e that say why read_committed consumers do not get a record of the batch.
func (l *Log) explainTransaction(e *explain.Explanation, h *batch.Header) error {
	return l.awaitRemote(func() error {
		r, err := l.Read(e.Offset, 1, true)
		if err != nil {
			return err
		}
		defer r.Release()
		e.Aborted = inAborted(r.Aborted(e.Offset), h)
		if !e.Aborted && e.Offset >= r.View.LastStable {
			e.OpenTransaction = new(r.View.LastStable)
		}
		return nil
	})
}

// inAborted reports whether a batch of records belongs to one of the aborted transactions.
func inAborted(aborted []AbortedTransaction, h *batch.Header) bool {
	return h.Transactional() && slices.ContainsFunc(aborted, func(a AbortedTransaction) bool {
		return a.ProducerID == h.ProducerID && a.First <= h.BaseOffset && h.BaseOffset < a.Marker
	})
}

// ReadBatch returns a copy of the batch that holds an offset, or else of the next one, with its checksum verified, and
// the offset after it. The batch is empty if there is none. It waits up to 30 seconds for the object store. The errors
// are those of Read.
func (l *Log) ReadBatch(offset int64) (b []byte, next int64, err error) {
	b, _, next, err = l.batchAt(offset)
	return b, next, err
}

// batchAt implements ReadBatch, and also returns the parsed header. It waits for remote records.
func (l *Log) batchAt(offset int64) ([]byte, batch.Header, int64, error) {
	var r *Range
	err := l.awaitRemote(func() (err error) {
		r, err = l.Read(offset, 1, true)
		return err
	})
	if err != nil {
		return nil, batch.Header{}, 0, err
	}
	defer r.Release()
	b, err := r.bytes(l)
	if err != nil || len(b) == 0 {
		return nil, batch.Header{}, r.Next, err
	}
	h, err := batch.Parse(b)
	return b, h, r.Next, err
}

// appendTo appends the range's bytes to out, reading file parts from disk.
func (r *Range) appendTo(out []byte) ([]byte, error) {
	out = slices.Grow(out, r.Bytes)
	for _, p := range r.Parts {
		if p.File == nil {
			out = append(out, p.Bytes...)
			continue
		}
		at := len(out)
		out = out[:at+int(p.Len)]
		if n, err := p.File.ReadAt(out[at:], p.Off); n < int(p.Len) {
			return nil, errors.Join(err, ErrCorrupt)
		}
	}
	return out, nil
}

// bytes returns a copy of the range. It verifies the CRCs of local batches, because the broker itself will decode them.
func (r *Range) bytes(l *Log) ([]byte, error) {
	out, err := r.appendTo(nil)
	if err != nil || r.block != nil {
		return out, err
	}
	err = batch.Batches(out, func(_ *batch.Header, raw []byte) error { return batch.CheckCRC(raw) })
	if err != nil {
		err = errors.Join(err, ErrCorrupt)
		l.reportCorrupt(r.View, r.View.segmentAt(r.Next-1), err)
	}
	return out, err
}

// findLater sets e.Superseded to the next offset after e.Offset with the given key, and e.Searched to where it stopped.
// It passes over aborted records, as compaction does.
func (l *Log) findLater(e *explain.Explanation, key []byte) error {
	coders := l.shared.coders.Get()
	defer l.shared.coders.Put(coders)
	e.Searched = e.Offset + 1
	for read := 0; e.Superseded < 0 && e.Searched < e.End && read < maxExplainBytes; {
		r, err := l.Read(e.Searched, compactStep, true)
		if err != nil {
			return err
		}
		b, err := r.bytes(l)
		next, aborted := r.Next, r.Aborted(e.Searched)
		r.Release()
		if err != nil {
			return err
		}
		read += len(b)
		l.shared.host.Tasks.Compute("explain", len(b), func() {
			err = batch.Batches(b, func(h *batch.Header, raw []byte) error {
				if h.Control() || e.Superseded >= 0 || inAborted(aborted, h) {
					return nil
				}
				return batch.Keys(raw, coders, func(k batch.Keyed) bool {
					if k.Offset > e.Offset && k.Key != nil && bytes.Equal(k.Key, key) {
						e.Superseded = k.Offset
					}
					return e.Superseded < 0
				})
			})
		})
		if err != nil || next <= e.Searched {
			return err
		}
		e.Searched = next
	}
	return nil
}
