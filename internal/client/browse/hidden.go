package browse

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/client/logread"
)

// Hidden says why consumers with read_committed do not get a record. It is empty if they do.
type Hidden string

// A record is HeldBack from the first offset of an open transaction on, whether it belongs to that or not.
const (
	Aborted  Hidden = "aborted"
	HeldBack Hidden = "held-back"
)

// Record is a record with what transactions mean for it.
type Record struct {
	*kgo.Record
	Hidden Hidden
}

// fetchClassifiable is fetch for the responses that classify needs. Only one for read_committed lists the aborted
// transactions, and only one for read_uncommitted has the records from an open transaction on.
func (s *source) fetchClassifiable(ctx context.Context, scans []*scan, recordBytes int64) map[int32]fetched {
	all := s.fetchWith(ctx, scans, recordBytes, true)
	held := slices.DeleteFunc(slices.Clone(scans), func(c *scan) bool { return !all[c.partition].blocked(c.next) })
	if s.Committed || len(held) == 0 {
		return all
	}
	rest := s.fetchWith(ctx, held, recordBytes, false)
	for _, c := range held {
		stable, f := all[c.partition].Data.LastStableOffset, rest[c.partition]
		if c.next >= stable || f.beginsFrom(stable) {
			f.heldBack = true
			all[c.partition] = f
		}
	}
	return all
}

// blocked reports whether an open transaction may be why a read_committed fetch from an offset has no records. That
// offset can precede the transaction, if compaction has removed what was between them.
func (f fetched) blocked(offset int64) bool {
	if !f.empty() || f.Data.LastStableOffset >= f.Data.HighWatermark {
		return false
	}
	return offset >= f.Data.LastStableOffset || f.Exhausted
}

// empty reports whether the leader has responded with neither records nor an error.
func (f fetched) empty() bool {
	return f.Data != nil && f.Data.ErrorCode == 0 && len(f.Data.RecordBatches) == 0
}

// beginsFrom reports whether there is a first batch, and its base offset is at least the given one.
func (f fetched) beginsFrom(offset int64) bool {
	const offsetBytes = 8
	if f.Data == nil || len(f.Data.RecordBatches) < offsetBytes {
		return false
	}
	return int64(binary.BigEndian.Uint64(f.Data.RecordBatches)) >= offset
}

// classify decodes a response of fetchClassifiable from an offset on, as source.records does.
func (s *source) classify(d *logread.Decoder, f fetched, offset int64) (records []Record, next int64, err error) {
	all, next, err := d.Decode(f.Data, logread.Selection{Topic: s.Topic, Offset: offset, Markers: true})
	// A producer's records are aborted from the first offset of a listed transaction up to its next marker.
	pending := slices.SortedFunc(slices.Values(f.Data.AbortedTransactions), compareFirstOffsets)
	aborting := map[int64]bool{}
	records = make([]Record, 0, len(all))
	for _, r := range all {
		for len(pending) > 0 && pending[0].FirstOffset <= r.Offset {
			aborting[pending[0].ProducerID], pending = true, pending[1:]
		}
		switch {
		case r.Attrs.IsControl():
			delete(aborting, r.ProducerID)
		case f.heldBack:
			records = append(records, Record{r, HeldBack})
		case !r.Attrs.IsTransactional() || !aborting[r.ProducerID]:
			records = append(records, Record{Record: r})
		case !s.Committed:
			records = append(records, Record{r, Aborted})
		}
	}
	return records, next, err
}

func compareFirstOffsets(a, b kmsg.FetchResponseTopicPartitionAbortedTransaction) int {
	return cmp.Compare(a.FirstOffset, b.FirstOffset)
}
