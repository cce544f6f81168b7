package trial

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/partition/batch"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// At the end, the whole topic is read from each replica, and a linear scan is compared with the broker's transaction
// state:
//
//	T9   a marker ends one transaction, with the outcome that its producer was told, and has an effect
//	T10  a read_committed fetch lists exactly the aborted transactions that the consumer needs

// logScan reconstructs a partition's transactions by reading all of its batches in order.
type logScan struct {
	g       *txnWorkload
	log     *txnLog
	open    map[int64]*txnSpan     // open transactions, by producer id
	last    map[int64]markerEpochs // epochs of the latest marker, by producer id
	aborted []txnSpan
}

// txnSpan is the extent of a transaction in one partition, from its first offset to its marker.
type txnSpan struct {
	producer      int64
	epoch         int16
	first, marker int64
	txn           *txn
}

// markerEpochs holds the producer epoch and the coordinator epoch of a transaction marker.
type markerEpochs struct {
	epoch       int16
	coordinator int32
}

// checkLogs checks T9 and T10 on every replica of txnTopic on a live broker. The replicas must have caught up.
func (g *txnWorkload) checkLogs(when string) bool {
	c := g.t.newClient("walker "+when, ActorPlan{})
	defer c.Close()
	d := g.t.world.Draws("walker " + when)
	for _, b := range g.t.liveBrokers() {
		for _, l := range g.logs {
			if b.running == nil || b.running.HeldTo(wire.UUID(l.topic.id), l.index) < 0 {
				continue
			}
			r := &rawReader{g: g, c: c, addr: b.node.Name() + ":9092", log: l}
			err := r.check(d)
			// A compaction between the scan and the fetches can cause a false mismatch.
			for range 3 {
				if !g.t.exempt(checks.ExemptScanDuringCompaction, err != nil && g.plan.compacts()) {
					break
				}
				g.t.world.Note("oracle: %v on %s: %v", l, b.node.Name(), err)
				g.t.host.Clock.Sleep(time.Second)
				err = r.check(d)
			}
			if err != nil {
				g.t.violate(checks.T9, "%s: %v on %s: %w", when, l, b.node.Name(), err)
				return false
			}
		}
	}
	return true
}

// rawReader reads the batches of a partition from one node.
type rawReader struct {
	g    *txnWorkload
	c    *client.Client
	addr string
	log  *txnLog
}

// check scans the partition, and compares the result with read_committed fetches at four random offsets.
func (r *rawReader) check(d *sim.Draws) error {
	w, err := r.scan()
	for range 4 {
		if err == nil && r.log.high > 0 {
			err = r.compare(w, d.Below(r.log.high), d.Skewed(100, 100_000))
		}
	}
	return err
}

func (r *rawReader) fetch(from, maxBytes int64, committed bool) (*wire.FetchResponsePartitionData, error) {
	var got *wire.FetchResponsePartitionData
	err := r.c.Retry(r.g.t.host.Clock.Now().Add(convergenceTimeout), func() error {
		m := wire.NewFetchRequest()
		m.MaxWaitMs, m.MinBytes, m.MaxBytes, m.SessionEpoch = 100, 1, 8<<20, -1
		if committed {
			m.IsolationLevel = 1
		}
		p := wire.NewFetchRequestPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = r.log.index, from, int32(maxBytes)
		m.Topics = []wire.FetchRequestTopic{
			{Topic: txnTopic, TopicId: wire.UUID(r.log.topic.id), Partitions: []wire.FetchRequestPartition{p}},
		}
		answer, err := r.c.Do(r.addr, m)
		if err != nil {
			return err
		}
		f := answer.(*wire.FetchResponse)
		if f.ErrorCode != wire.ErrNone {
			return f.ErrorCode
		}
		if len(f.Responses) == 0 || len(f.Responses[0].Partitions) == 0 {
			return fmt.Errorf("fetch at %d: no response for the partition", from)
		}
		got = &f.Responses[0].Partitions[0]
		if got.ErrorCode != wire.ErrNone {
			return got.ErrorCode
		}
		if got.Records.Size() == 0 && from < r.log.high && r.g.t.tiers(&r.log.topic.plan) {
			return fmt.Errorf("fetch at %d: the records are not downloaded yet", from)
		}
		return nil
	})
	return got, err
}

// scan reads and checks all batches of the partition. No transaction may be left open.
func (r *rawReader) scan() (*logScan, error) {
	w := &logScan{g: r.g, log: r.log, open: make(map[int64]*txnSpan), last: make(map[int64]markerEpochs)}
	for next, end := int64(0), r.g.t.host.Clock.Now().Add(convergenceTimeout); next < r.log.high; {
		p, err := r.fetch(next, 1<<20, false)
		if err != nil {
			return nil, err
		}
		if next, err = eachBatch(p.Records.Bytes(), next, w.batch); err != nil {
			return nil, err
		}
		if r.g.plan.compacts() && len(p.Records.Bytes()) == 0 && p.HighWatermark >= r.log.high {
			break
		}
		if r.g.t.host.Clock.Now() > end {
			return nil, fmt.Errorf("only %d of %d offsets can be read", next, r.log.high)
		}
	}
	for _, s := range w.open { //host:ordered any open transaction is a failure
		return nil, checks.T11.Errorf("%v is open from offset %d on", s.txn, s.first)
	}
	return w, nil
}

// eachBatch calls take for each complete batch in b. It returns the offset after the last one, or next if there is
// none.
func eachBatch(b []byte, next int64, take func(h *batch.Header, one []byte) error) (int64, error) {
	for len(b) >= batch.HeaderSize {
		size := int(binary.BigEndian.Uint32(b[8:])) + batch.Overhead
		if size > len(b) {
			break // a fetch response may end with a partial batch
		}
		h, err := batch.Parse(b[:size])
		if err == nil {
			err = take(&h, b[:size])
		}
		if err != nil {
			return next, fmt.Errorf("offset %d: %w", h.BaseOffset, err)
		}
		b, next = b[size:], h.LastOffset()+1
	}
	return next, nil
}

// batch processes the next batch of the scan. A data batch must start or continue its producer's open transaction.
func (w *logScan) batch(h *batch.Header, one []byte) error {
	if h.Control() {
		return w.marker(h, one)
	}
	m, offset := w.first(one)
	compacts := w.g.plan.compacts()
	if compacts && h.Count == 0 {
		return nil // compaction keeps an empty batch to preserve the producer's sequence number
	}
	if m == nil || m.log != w.log {
		return fmt.Errorf("a batch of producer %d/%d that was never sent there", h.ProducerID, h.ProducerEpoch)
	}
	w.g.placeRecord(m, offset, "on a replica")
	s := w.open[h.ProducerID]
	if s == nil {
		s = &txnSpan{producer: h.ProducerID, epoch: h.ProducerEpoch, first: h.BaseOffset, txn: m.txn}
		w.open[h.ProducerID] = s
	}
	if s.txn != m.txn || s.epoch != h.ProducerEpoch || s.epoch < w.last[h.ProducerID].epoch {
		return fmt.Errorf("a batch of %v with epoch %d, while %v is open with epoch %d, and the last marker had %d",
			m.txn, h.ProducerEpoch, s.txn, s.epoch, w.last[h.ProducerID].epoch)
	}
	return nil
}

// first returns the first record of a batch and its offset. The record is nil if it is unreadable or was never sent.
func (w *logScan) first(one []byte) (*txnRecord, int64) {
	var r batch.Record
	if records, err := batch.Read(one, w.g.t.coders, 0); err != nil || !records.Next(&r) {
		return nil, -1
	}
	return w.g.findRecord(r.Value), r.Offset
}

// marker checks a commit or abort marker against the transaction that it ends (T9).
func (w *logScan) marker(h *batch.Header, one []byte) error {
	compacts := w.g.plan.compacts()
	if compacts && h.Count == 0 {
		return nil // compaction keeps an empty marker to preserve the producer's epoch
	}
	m, ok := batch.Marker(one, w.g.t.coders)
	if !ok {
		return fmt.Errorf("a control batch that is not a marker")
	}
	s, before := w.open[h.ProducerID], w.last[h.ProducerID]
	now := markerEpochs{h.ProducerEpoch, m.CoordinatorEpoch}
	_, known := w.last[h.ProducerID]
	w.last[h.ProducerID] = now
	delete(w.open, h.ProducerID)
	switch {
	case known && (now.epoch < before.epoch || now.coordinator < before.coordinator):
		return fmt.Errorf("a marker of producer %d with %+v behind one with %+v", h.ProducerID, now, before)
	case s == nil && compacts && m.First >= 0: // compaction has removed all records of the transaction
		s = &txnSpan{producer: h.ProducerID, first: m.First}
	case s == nil && (m.First >= 0 || (known && now == before)):
		return fmt.Errorf("a marker of producer %d/%d that ends nothing, and says that it does from offset %d on",
			h.ProducerID, h.ProducerEpoch, m.First)
	case s == nil:
		return nil // the marker ends no transaction here and only raises an epoch
	case (m.First != s.first && !(compacts && m.First >= 0 && m.First < s.first)) || h.ProducerEpoch < s.epoch:
		return fmt.Errorf("the marker of %v has epoch %d instead of %d, and names offset %d instead of %d",
			s.txn, h.ProducerEpoch, s.epoch, m.First, s.first)
	case m.Commit && (!s.txn.commitRequested || s.txn.fenced || s.txn.outcome == aborted),
		!m.Commit && s.txn.outcome == committed:
		return fmt.Errorf("the marker of %v says commit %v; commit requested: %v, with an old epoch: %v",
			s.txn, m.Commit, s.txn.commitRequested, s.txn.fenced)
	}
	s.first, s.marker = m.First, h.BaseOffset
	if !m.Commit {
		w.aborted = append(w.aborted, *s)
	}
	return nil
}

// compare makes a read_committed fetch, and checks that it lists exactly the aborted transactions that overlap the
// returned offsets (T10).
func (r *rawReader) compare(w *logScan, from, maxBytes int64) error {
	p, err := r.fetch(from, maxBytes, true)
	if err != nil {
		return err
	}
	if r.g.plan.compacts() {
		return r.compareCompacted(w, p, from)
	}
	end, err := eachBatch(p.Records.Bytes(), from, func(*batch.Header, []byte) error { return nil })
	if err != nil {
		return err
	}
	var want, got []wire.FetchResponseAbortedTransaction
	for _, s := range w.aborted {
		if s.first < end && s.marker >= from {
			want = append(want, wire.FetchResponseAbortedTransaction{ProducerId: s.producer, FirstOffset: s.first})
		}
	}
	got = slices.Clone(p.AbortedTransactions)
	for _, list := range [][]wire.FetchResponseAbortedTransaction{want, got} {
		slices.SortFunc(list, func(a, b wire.FetchResponseAbortedTransaction) int {
			return cmp.Compare(a.FirstOffset, b.FirstOffset)
		})
	}
	if !slices.Equal(got, want) {
		return checks.T10.Errorf("a read of %d to %d lists the aborted transactions %v, want %v", from, end, got, want)
	}
	if len(want) > 0 {
		r.g.reached["aborted transactions compared with a plain walk"]++
	}
	return nil
}
