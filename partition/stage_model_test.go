package partition_test

import (
	"bytes"
	"errors"
	"fmt"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

// staging is the model's state for staged batches.
type staging struct {
	staged []entry
	at     []int64 // file position of each staged batch
	// synced are the parts of segments that the write-ahead log refers to.
	synced []syncedRange
	// replaced counts how often the staged batches were discarded. durableEnd is the end offset of the durable
	// checkpoint.
	replaced   int
	durableEnd int64
}

// syncedRange is a part of a staged batch that must survive crashes until a durable checkpoint covers it.
type syncedRange struct {
	file  string
	at    int64
	bytes []byte
	until int64 // the offset after the batch
}

// next returns the batch to append: usually the first staged one, if there is any.
func (m *model) next(h host.Host, l *partition.Log) entry {
	if len(m.staged) == 0 {
		return m.newBatch(h)
	}
	if m.d.Chance(0.1) { // a new leader's batch replaces the staged ones, which the WAL has dropped
		if m.d.Chance(0.5) {
			l.ClearStaged()
		}
		m.staging = staging{replaced: m.replaced + 1, durableEnd: m.durableEnd}
		return m.newBatch(h)
	}
	e := m.staged[0]
	m.staged, m.at = m.staged[1:], m.at[1:]
	return e
}

// stage stages up to five batches, and sometimes syncs them.
func (m *model) stage(l *partition.Log) {
	for range m.d.Between(1, 5) {
		base := m.end
		if n := len(m.staged); n > 0 {
			base = m.staged[n-1].batch.next
		}
		n := int(m.d.Skewed(1, 30))
		b := &written{base: base, next: base + int64(n), epoch: m.epoch, wall: 1}
		var records []batch.Record
		for i := range n {
			b.times = append(b.times, 5000)
			records = append(records, batch.Record{Timestamp: 5000,
				Value: bytes.Repeat([]byte{byte(base) + byte(i)}, int(m.d.Skewed(1, 3000)))})
		}
		header := batch.Header{BaseOffset: base, LeaderEpoch: b.epoch, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
		b.bytes, _ = batch.Encode(nil, header, records, nil)
		at, ok := l.Stage(b.bytes)
		if !ok {
			if len(m.staged) == 0 {
				m.fail("a batch at %d cannot be staged", base)
			}
			return // a roll or restart has cleared the log's staged batches; they will be appended normally
		}
		m.staged, m.at = append(m.staged, entry{batch: b}), append(m.at, at)
	}
	if !l.SegmentListed() || m.d.Chance(0.3) {
		return
	}
	var all []syncedRange
	life, replaced := m.crashes, m.replaced
	to := l.SyncStaged(func(err error) {
		if err != nil && !errors.Is(err, partition.ErrDropped) {
			m.fail("SyncStaged: %w", err)
		}
		if err == nil && life == m.crashes && replaced == m.replaced {
			m.synced = append(m.synced, all...)
			m.settle(m.durableEnd)
		}
	})
	for i, e := range m.staged { // only blocks entirely within one batch: its neighbours may be replaced
		from, b := (m.at[i]+host.Align-1)&^(host.Align-1), e.batch.bytes
		if end := min((m.at[i]+int64(len(b)))&^(host.Align-1), to); from < end {
			all = append(all, syncedRange{l.SegmentFile(), from, b[from-m.at[i] : end-m.at[i]], e.batch.next})
		}
	}
}

// settle discards the synced ranges that a durable checkpoint ending at end covers.
func (m *model) settle(end int64) {
	m.durableEnd = end
	var left []syncedRange
	for _, f := range m.synced {
		if f.until > end {
			left = append(left, f)
		}
	}
	m.synced = left
}

// checkSynced verifies after a crash that the synced ranges are intact, and lists their files in Options.ReferencedByWAL.
func (m *model) checkSynced(h host.Host) error {
	m.options.ReferencedByWAL = map[string]int64{} // m.staged survives the crash, as WAL entries would
	for _, f := range m.synced {
		m.options.ReferencedByWAL[f.file] = max(m.options.ReferencedByWAL[f.file], f.at+int64(len(f.bytes)))
		file, err := h.Disk.Open(f.file, host.Mode{ReadOnly: true})
		if err != nil {
			return err
		}
		b := make([]byte, len(f.bytes))
		_, err = file.ReadAt(b, f.at)
		file.Close()
		if err != nil || !bytes.Equal(b, f.bytes) {
			return fmt.Errorf("what was staged in %s at %d (%d bytes, up to offset %d) is not there: %v",
				f.file, f.at, len(b), f.until, err)
		}
	}
	return nil
}
