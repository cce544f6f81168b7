package partition_test

import (
	"bytes"
	"errors"
	"fmt"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

// staging is what the model knows of batches behind the end of the log.
type staging struct {
	ahead []entry
	at    []int64 // their positions
	// firm are the parts of segments that the write-ahead log refers to.
	firm []firm
	// replaced counts how often others took the place of staged ones. held is the end of the durable checkpoint.
	replaced int
	held     int64
}

// firm is a part of a segment that must survive until a durable checkpoint has it.
type firm struct {
	file  string
	at    int64
	bytes []byte
	until int64 // the offset behind it
}

// next is the batch to be appended: mostly the one that was staged.
func (m *model) next(h host.Host, l *partition.Log) entry {
	if len(m.ahead) == 0 {
		return m.newBatch(h)
	}
	if m.d.Chance(0.1) { // another leader's takes its place, and the write-ahead log has forgotten the staged ones
		if m.d.Chance(0.5) {
			l.ClearStaged()
		}
		m.staging = staging{replaced: m.replaced + 1, held: m.held}
		return m.newBatch(h)
	}
	e := m.ahead[0]
	m.ahead, m.at = m.ahead[1:], m.at[1:]
	return e
}

// stage stages some batches, and has them made durable now and then.
func (m *model) stage(l *partition.Log) {
	for range m.d.Between(1, 5) {
		base := m.end
		if n := len(m.ahead); n > 0 {
			base = m.ahead[n-1].batch.next
		}
		n := int(m.d.Skewed(1, 30))
		b := &written{base: base, next: base + int64(n), epoch: m.epoch, wall: 1}
		var records []batch.Record
		for i := range n {
			b.times = append(b.times, 5000)
			records = append(records, batch.Record{Timestamp: 5000, Value: bytes.Repeat([]byte{byte(base) + byte(i)}, int(m.d.Skewed(1, 3000)))})
		}
		header := batch.Header{BaseOffset: base, LeaderEpoch: b.epoch, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
		b.bytes, _ = batch.Encode(nil, header, records, nil)
		at, ok := l.Stage(b.bytes)
		if !ok {
			if len(m.ahead) == 0 {
				m.fail("a batch at %d cannot be staged", base)
			}
			return // a new segment has begun: those that were staged are appended like others
		}
		m.ahead, m.at = append(m.ahead, entry{batch: b}), append(m.at, at)
	}
	if !l.SegmentListed() || m.d.Chance(0.3) {
		return
	}
	var all []firm
	life, replaced := m.crashes, m.replaced
	to := l.SyncStaged(func(err error) {
		if err != nil && !errors.Is(err, partition.ErrDropped) {
			m.fail("firm: %w", err)
		}
		if err == nil && life == m.crashes && replaced == m.replaced {
			m.firm = append(m.firm, all...)
			m.settle(m.held)
		}
	})
	for i, e := range m.ahead { // whole blocks of one batch: others may come to nothing, or begin a segment
		from, b := (m.at[i]+host.Align-1)&^(host.Align-1), e.batch.bytes
		if end := min((m.at[i]+int64(len(b)))&^(host.Align-1), to); from < end {
			all = append(all, firm{l.SegmentFile(), from, b[from-m.at[i] : end-m.at[i]], e.batch.next})
		}
	}
}

// settle forgets what a durable checkpoint has.
func (m *model) settle(end int64) {
	m.held = end
	var left []firm
	for _, f := range m.firm {
		if f.until > end {
			left = append(left, f)
		}
	}
	m.firm = left
}

// lookFirm checks what the write-ahead log refers to after a crash, and has it kept.
func (m *model) lookFirm(h host.Host) error {
	m.options.Needed = map[string]bool{} // what was staged is in the write-ahead log, and is appended or replaced as before
	for _, f := range m.firm {
		m.options.Needed[f.file] = true
		file, err := h.Disk.Open(f.file, host.Mode{ReadOnly: true})
		if err != nil {
			return err
		}
		b := make([]byte, len(f.bytes))
		_, err = file.ReadAt(b, f.at)
		file.Close()
		if err != nil || !bytes.Equal(b, f.bytes) {
			return fmt.Errorf("what was staged in %s at %d (%d bytes, up to offset %d) is not there: %v", f.file, f.at, len(b), f.until, err)
		}
	}
	return nil
}
