package harness

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/verdict"
	"millrace/net/wire"
	"millrace/partition/batch"
)

// appended is a batch that a broker has acknowledged.
type appended struct {
	first, end    int64
	at, firstSent verdict.Time
	client        string
}

// writeLog is the part of the recorder that knows when and by whom records were written.
type writeLog struct {
	batches map[verdict.Partition][]appended
	// rejected has the time at which a batch first failed, by its checksum.
	rejected       map[uint32]verdict.Time
	records, bytes int
}

func newWriteLog() writeLog {
	return writeLog{batches: map[verdict.Partition][]appended{}, rejected: map[uint32]verdict.Time{}}
}

func (r *recorder) produce(e faultrule.Exchange, q *wire.ProduceRequest) {
	offsets := map[verdict.Partition]int64{}
	if a, ok := e.Response.(*wire.ProduceResponse); ok {
		for _, t := range a.Responses {
			for _, p := range t.PartitionResponses {
				if p.ErrorCode == 0 {
					offsets[r.partition(t.Name, t.TopicId, p.Index)] = p.BaseOffset
				}
			}
		}
	}
	now, wrote := r.now(), false
	for _, t := range q.TopicData {
		for _, data := range t.PartitionData {
			header, err := batch.Parse(data.Records)
			if err != nil {
				continue
			}
			p := r.partition(t.Name, t.TopicId, data.Index)
			r.noteSettings(e, q, p.Topic, header)
			first, acknowledged := offsets[p]
			firstSent := cmp.Or(r.rejected[header.CRC], now)
			if !acknowledged && (q.Acks != 0 || e.Fault != "") {
				r.s.failedAt = now
				put(r.rejected, header.CRC, firstSent)
				continue
			}
			count := max(1, int(header.LastOffsetDelta)+1)
			if p.Topic != r.expect.From {
				r.repeat(e, request{produce, p.Topic})
			}
			// A heartbeat in another topic does not show that a program has recovered.
			if r.expect.IsOutput(p.Topic) {
				wrote, r.s.partition = true, p
				r.traceOutput(data.Records)
			}
			r.records, r.bytes = r.records+count, r.bytes+len(data.Records)
			r.s.overflow = r.records > verdict.MaxRecords || r.bytes > maxBytes
			if acknowledged && !r.s.overflow {
				r.batches[p] = append(r.batches[p], appended{first, first + int64(count), now, firstSent, r.clientName(e.ClientID)})
				r.arriveFrom(q.TransactionalId, p, first+int64(count))
			}
		}
	}
	if wrote {
		r.s.writes, r.s.progressAt, r.s.wroteAt = true, now, now
		add(&r.writes, now)
	}
}

// noteSettings records what a batch shows of its producer, whether or not it is appended.
func (r *recorder) noteSettings(e faultrule.Exchange, q *wire.ProduceRequest, topic string, header batch.Header) {
	if q.TransactionalId != nil && header.Transactional() {
		r.inTransaction(e, *q.TransactionalId, header.ProducerID, header.ProducerEpoch)
	}
	if !r.expect.IsOutput(topic) {
		return
	}
	r.s.unacknowledged = r.s.unacknowledged || q.Acks == 0
	r.s.transactionalOutput = r.s.transactionalOutput || header.Transactional()
	if q.Acks != -1 && r.habits.WeakWrite == nil {
		r.habits.WeakWrite = &verdict.WeakWrite{Client: e.ClientID, Topic: topic, Acks: q.Acks}
	}
}

// clientName returns a client id without keeping another copy of it.
func (r *recorder) clientName(id string) string {
	if c := r.clients[id]; c != nil {
		return c.ID
	}
	return ""
}

// date gives each record the time and the client of its batch. A record that no response covers has its own timestamp, within
// the limits of the run.
func (r *recorder) date(h *verdict.History) {
	for p, list := range r.batches {
		// An idempotent retry is acknowledged with the offset of the original.
		slices.SortStableFunc(list, func(a, b appended) int { return cmp.Compare(a.first, b.first) })
		r.batches[p] = slices.CompactFunc(list, func(a, b appended) bool { return a.first == b.first })
	}
	for i := range h.Records {
		record := &h.Records[i]
		list := r.batches[record.Partition]
		n := sort.Search(len(list), func(n int) bool { return list[n].end > record.Offset })
		if n < len(list) && list[n].first <= record.Offset {
			record.At, record.FirstSent, record.Client = list[n].at, list[n].firstSent, list[n].client
			continue
		}
		record.At = max(0, min(h.End, verdict.Time(time.UnixMilli(record.Timestamp).Sub(r.start))))
		if n > 0 {
			record.At = max(record.At, list[n-1].at)
		}
		record.FirstSent = record.At
	}
}
