package backup

import (
	"fmt"
	"slices"
	"testing"

	"millrace/net/wire"
	"millrace/node/group"
	"millrace/partition/batch"
)

func commitRecord(t *testing.T, partition int32, offset int64) batch.Record {
	t.Helper()
	key, err := wire.AppendRecord([]byte{0, 1}, &wire.OffsetCommitKey{Group: "billing", Topic: "orders", Partition: partition}, 0)
	if err != nil {
		t.Fatal(err)
	}
	if offset < 0 {
		return batch.Record{Key: key}
	}
	value, err := wire.AppendRecord([]byte{0, 4}, &wire.OffsetCommitValue{Offset: offset, LeaderEpoch: 3}, 4)
	if err != nil {
		t.Fatal(err)
	}
	return batch.Record{Key: key, Value: value}
}

func TestOffsetLimits(t *testing.T) {
	records := []batch.Record{commitRecord(t, 0, 200), commitRecord(t, 1, 200), commitRecord(t, 0, 99), commitRecord(t, 0, -1)}
	records[2].Headers = []batch.RecordHeader{{Key: []byte("creator"), Value: []byte("User:alice")}}
	header := batch.Header{BaseOffset: 10, Attributes: batch.TransactionalBit, ProducerID: 7}
	batches, err := batch.Encode(nil, header, records, nil)
	if err == nil {
		batches, err = offsetLimits{"orders": {0: 100}}.apply(batches, batch.NewCoders())
	}
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	if err := batch.Batches(batches, func(h *batch.Header, one []byte) error {
		if !h.Transactional() || h.ProducerID != header.ProducerID {
			t.Errorf("got the header %+v, want the transaction of producer %d", h, header.ProducerID)
		}
		return readBatch(one, nil, func(r *batch.Record) {
			o, _ := group.ReadOffset(group.Record{Key: r.Key, Value: r.Value})
			got = append(got, fmt.Sprintf("%d: partition %d at %d", r.Offset, o.Partition, o.Offset))
			for _, h := range r.Headers {
				got = append(got, fmt.Sprintf("%s=%s", h.Key, h.Value))
			}
		})
	}); err != nil {
		t.Fatal(err)
	}
	want := []string{
		"10: partition 0 at 100", "11: partition 1 at 200", "12: partition 0 at 99", "creator=User:alice",
		"13: partition 0 at -1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
