package partition_test

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/sim"
)

// txnModel plays transactions of a few producers against a log, and reads it as consumers with read_committed do.
type txnModel struct {
	h      host.Host
	d      *sim.Draws
	shared *partition.Shared
	l      *partition.Log
	config partition.CompactionConfig

	written []txnBatch
	end     int64
	start   int64
	open    map[int64]int64 // first offsets, by producer
	next    map[int64]int32 // sequence numbers
	// state is the durable checkpoint, which covers written[:covered].
	state     partition.Checkpoint
	covered   int
	compacted bool
	copies    int
}

// txnBatch is a batch with one key, or a marker.
type txnBatch struct {
	base     int64
	bytes    []byte
	roll     bool
	producer int64 // -1: outside of transactions
	key      string
	decided  bool
	commit   bool
}

func (m *txnModel) append(b txnBatch) error {
	b.base, b.roll = m.end, m.d.Between(0, 9) == 0
	m.written = append(m.written, b)
	m.end++
	return m.l.Append(partition.Batch{Bytes: b.bytes, Roll: b.roll, Wall: int64(b.base)})
}

// produce appends one record, which is transactional if producer >= 0.
func (m *txnModel) produce(producer int64) error {
	h := batch.Header{BaseOffset: m.end, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1}
	if producer >= 0 {
		h.ProducerID, h.ProducerEpoch, h.BaseSequence, h.Attributes = producer, 0, m.next[producer], batch.TransactionalBit
		m.next[producer]++
		if _, open := m.open[producer]; !open {
			m.open[producer] = m.end
		}
	}
	key := fmt.Sprint("k", m.d.Between(0, 5))
	b, err := batch.Encode(nil, h, []batch.Record{{Key: []byte(key), Value: []byte{byte(m.end)}, Timestamp: 1}}, nil)
	if err != nil {
		return err
	}
	return m.append(txnBatch{bytes: b, producer: producer, key: key, decided: producer < 0, commit: producer < 0})
}

// mark appends a marker, which ends the producer's transaction if one is open.
func (m *txnModel) mark(producer int64, commit bool) error {
	marker := batch.EndMarker{Commit: commit, First: -1}
	if first, open := m.open[producer]; open {
		marker.First = first
	}
	delete(m.open, producer)
	for i := range m.written {
		if b := &m.written[i]; b.producer == producer && !b.decided {
			b.decided, b.commit = true, commit
		}
	}
	b, err := batch.EncodeMarker(nil, batch.Header{BaseOffset: m.end, ProducerID: producer}, marker, 1)
	if err != nil {
		return err
	}
	return m.append(txnBatch{bytes: b, producer: -1, decided: true})
}

func (m *txnModel) stable() int64 {
	stable := m.end
	for _, first := range m.open {
		stable = min(stable, first)
	}
	return max(stable, m.start)
}

// step performs one random operation.
func (m *txnModel) step() error {
	producer := m.d.Between(1, 4)
	switch m.d.Between(0, 39) {
	case 0, 1:
		return m.checkpoint()
	case 2:
		return m.reopen()
	case 3, 4:
		return m.compact()
	case 5:
		if m.d.Between(0, 3) == 0 {
			m.start = m.d.Between(m.start, m.end)
		}
		return m.l.SetLogStart(m.start)
	case 6, 7, 8, 9, 10, 11, 12:
		return m.mark(producer, m.d.Between(0, 1) == 0)
	case 13, 14, 15, 16, 17:
		return m.produce(-1)
	case 18:
		return m.copy()
	}
	return m.produce(producer)
}

func (m *txnModel) checkpoint() error {
	m.l.Publish()
	c, err := m.l.Checkpoint()
	if err == nil {
		err = m.h.Disk.SyncAll()
	}
	if err != nil {
		return err
	}
	if m.state, err = partition.DecodeCheckpoint(c.Encode(nil, level.Newest)); err != nil {
		return err
	}
	m.covered = len(m.written)
	m.l.Checkpointed()
	return nil
}

func (m *txnModel) share() {
	m.shared = partition.NewShared(m.h, partition.Options{LargestChunk: 4096, CacheBytes: 1, IndexInterval: 1})
}

// reopen goes back to the last checkpoint and applies again what came after it.
func (m *txnModel) reopen() (err error) {
	m.l.Close()
	m.shared.Close()
	m.share()
	if m.l, err = partition.Open(m.shared, "p", m.state); err != nil {
		return err
	}
	for _, b := range m.written[m.covered:] {
		if err := m.l.Append(partition.Batch{Bytes: b.bytes, Roll: b.roll, Wall: b.base}); err != nil {
			return err
		}
	}
	return m.l.SetLogStart(m.start)
}

func (m *txnModel) compact() error {
	if err := m.checkpoint(); err != nil {
		return err
	}
	m.h.Clock.Sleep(100 * time.Millisecond)
	run := m.l.BeginCompaction(m.config, m.h.Clock.Wall().UnixMilli())
	if run == nil {
		return nil
	}
	if err := run.Run(partition.CompactOptions{MapBytes: 1 << 16, Safe: math.MaxInt64,
		Pace: func(int) bool { return true }}); err != nil {
		return err
	}
	m.compacted = true
	m.l.TakeCompaction(run)
	return m.checkpoint()
}

// copy builds a new replica from the log's manifest and files, and checks it.
func (m *txnModel) copy() error {
	if err := m.checkpoint(); err != nil {
		return err
	}
	m.copies++
	to, err := partition.Install(m.shared, m.shared.FindLeftovers(fmt.Sprint("copy-", m.copies)), m.l.Manifest())
	if err != nil {
		return err
	}
	defer to.Close()
	if err := fillFrom(to, m.l, 300); err != nil {
		return err
	}
	if _, err := to.Checkpoint(); err != nil {
		return err
	}
	to.Checkpointed()
	return m.check(to)
}

// check compares what consumers see with what was committed.
func (m *txnModel) check(l *partition.Log) error {
	l.Publish()
	v := l.View()
	if v.LastStable != m.stable() || v.End != m.end {
		return fmt.Errorf("got last stable offset %d and end %d, want %d and %d", v.LastStable, v.End, m.stable(), m.end)
	}
	from := m.d.Between(v.LogStart, v.End)
	want, last := map[int64]string{}, map[string]int64{}
	for _, b := range m.written {
		if b.base >= from && b.base < v.LastStable && b.key != "" && b.commit {
			want[b.base], last[b.key] = b.key, b.base
		}
	}
	for name, filter := range map[string]filter{"java": java, "librdkafka": librdkafka} {
		got, err := m.consume(l, from, filter)
		if err != nil {
			return err
		}
		if !m.compacted && !maps.Equal(got, want) {
			return fmt.Errorf("%s: got %v from offset %d on, want %v", name, got, from, want)
		}
		for offset, key := range got {
			if want[offset] != key {
				return fmt.Errorf("%s sees offset %d with %s, which was not committed", name, offset, key)
			}
		}
		for key, offset := range last {
			if got[offset] != key {
				return fmt.Errorf("%s does not see the last record of %s at offset %d, only %v", name, key, offset, got)
			}
		}
	}
	return nil
}

// filter models how a client library handles a read_committed fetch response. It calls see for each batch that it
// delivers.
type filter func(b []byte, aborted []partition.AbortedTransaction, see func(h *batch.Header, one []byte)) error

func (m *txnModel) consume(l *partition.Log, from int64, f filter) (map[int64]string, error) {
	seen := map[int64]string{}
	for offset := from; offset < l.View().LastStable; {
		r, err := l.ReadCommitted(offset, int(m.d.Skewed(1, 2000)), true)
		if err != nil {
			return nil, fmt.Errorf("read offset %d: %w", offset, err)
		}
		b, err := gather(r.Parts)
		aborted := r.View.Aborted(offset, r.Next)
		next := r.Next
		r.Release()
		if err == nil {
			err = f(b, aborted, func(h *batch.Header, one []byte) {
				_ = batch.Keys(one, batch.NewCoders(), func(k batch.Keyed) bool {
					if k.Offset >= from {
						seen[k.Offset] = string(k.Key)
					}
					return true
				})
			})
		}
		if err != nil {
			return nil, err
		}
		if next <= offset {
			return nil, fmt.Errorf("read at offset %d made no progress, want batches up to %d", offset, l.View().LastStable)
		}
		offset = next
	}
	return seen, nil
}

// java models the Java client, which ignores a producer from an aborted transaction's first offset until its next abort
// marker.
func java(b []byte, aborted []partition.AbortedTransaction, see func(h *batch.Header, one []byte)) error {
	waiting := slices.Clone(aborted)
	slices.SortFunc(waiting, func(a, b partition.AbortedTransaction) int { return int(a.First - b.First) })
	ignored := map[int64]bool{}
	return batch.Batches(b, func(h *batch.Header, one []byte) error {
		for len(waiting) > 0 && waiting[0].First <= h.LastOffset() {
			ignored[waiting[0].ProducerID] = true
			waiting = waiting[1:]
		}
		switch {
		case h.Control():
			if m, ok := batch.Marker(one, batch.NewCoders()); ok && !m.Commit {
				delete(ignored, h.ProducerID)
			}
		case !h.Transactional() || !ignored[h.ProducerID]:
			see(h, one)
		}
		return nil
	})
}

// librdkafka models that client, which queues the first offsets of each producer's aborted transactions, and removes
// one at each abort marker.
func librdkafka(b []byte, aborted []partition.AbortedTransaction, see func(h *batch.Header, one []byte)) error {
	firsts := map[int64][]int64{}
	for _, a := range aborted {
		firsts[a.ProducerID] = append(firsts[a.ProducerID], a.First)
	}
	for _, list := range firsts {
		slices.Sort(list)
	}
	return batch.Batches(b, func(h *batch.Header, one []byte) error {
		list := firsts[h.ProducerID]
		switch {
		case h.Control():
			if m, ok := batch.Marker(one, batch.NewCoders()); ok && !m.Commit && len(list) > 0 && list[0] <= h.BaseOffset {
				firsts[h.ProducerID] = list[1:]
			}
		case !h.Transactional() || len(list) == 0 || h.BaseOffset < list[0]:
			see(h, one)
		}
		return nil
	})
}

func runTransactions(seed uint64, steps int) error {
	w := sim.New(seed, sim.Options{SkipInvariants: skipInvariants})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		m := &txnModel{h: h, d: w.Draws("transactions"), open: map[int64]int64{}, next: map[int64]int32{},
			config: partition.CompactionConfig{DeleteRetentionMs: 50, SegmentBytes: 1000}}
		m.share()
		var err error
		if m.l, err = partition.Create(m.shared, "p", smallID, 0); err == nil {
			err = m.checkpoint()
		}
		for i := 0; i < steps && err == nil; i++ {
			if err = m.step(); err != nil {
				break
			}
			checkInvariants(w, m.l)
			if m.d.Between(0, 3) == 0 {
				err = m.check(m.l)
			}
		}
		if err != nil {
			w.Fail(err)
		}
	})
	return w.Run()
}

// TestTransactionsModel: consumers with read_committed see what was committed, all of it and nothing else, wherever
// they begin, after recovery, compaction and on a replica that was filled.
func TestTransactionsModel(t *testing.T) {
	seeds := uint64(60)
	if testing.Short() {
		seeds = 10
	}
	for seed := range seeds {
		if err := runTransactions(seed, 200); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// Like TestAHoleHidesMarkers, but the read starts in a vacant segment and advances to a transactional one before the
// hole.
func TestAHoleHidesMarkersAfterAGap(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		x.config.SegmentBytes = 1
		var failed error
		do := func(_ int64, err error) { failed = errors.Join(failed, err) }
		do(x.put(batch.NoProducer, 0, false, "k", "old"))
		do(x.put(9, batch.TransactionalBit, true, "k", "newer"))
		do(x.markerIn(9, true, false))
		do(x.put(7, batch.TransactionalBit, false, "other", "aborted"))
		do(x.markerIn(7, false, true))
		do(x.put(batch.NoProducer, 0, true, "end", "end"))
		if failed != nil {
			return failed
		}
		if err := x.compactClosed(math.MaxInt64); err != nil {
			return err
		}
		if left, err := x.left(); err != nil || left[0] != "" {
			return fmt.Errorf("got records %v, %w, want offset 0 compacted away", left, err)
		}
		if !x.l.MarkDamaged(4, 0) {
			return errors.New("there is no segment with the marker")
		}
		if r, err := x.l.ReadCommitted(0, 1000, true); !errors.Is(err, partition.ErrMissing) {
			return fmt.Errorf("ReadCommitted(0) = %+v, %w, want ErrMissing", r, err)
		}
		return nil
	})
}

// ReadCommitted returns ErrMissing for transactional records before a hole, which may hide their marker.
func TestAHoleHidesMarkers(t *testing.T) {
	withTransactions(t, func(x *transactionLog) error {
		_, err := x.put(7, batch.TransactionalBit, false, "k", "aborted")
		if err == nil {
			_, err = x.markerIn(7, false, true)
		}
		if err == nil {
			_, err = x.put(batch.NoProducer, 0, true, "k", "later")
		}
		if err == nil {
			x.l.Publish()
			err = x.checkpoint()
		}
		if err != nil {
			return err
		}
		if !x.l.MarkDamaged(1, 0) {
			return errors.New("there is no segment with the marker")
		}
		if _, err := x.l.ReadCommitted(0, 1000, true); !errors.Is(err, partition.ErrMissing) {
			return fmt.Errorf("ReadCommitted(0): got %w, want ErrMissing", err)
		}
		for _, offset := range []int64{0, 2} {
			read := x.l.Read
			if offset == 2 {
				read = x.l.ReadCommitted
			}
			r, err := read(offset, 1000, true)
			if err != nil {
				return err
			}
			r.Release()
		}
		return nil
	})
}
