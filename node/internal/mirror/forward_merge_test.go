package mirror

import (
	"fmt"
	"reflect"
	"testing"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/batch"
)

func queuedBatch(t *testing.T, h batch.Header, records ...batch.Record) *forwardedBatch {
	t.Helper()
	encoded, err := batch.Encode(nil, h, records, nil)
	if err != nil {
		t.Fatal(err)
	}
	b := new(forwardedBatch)
	b.Batch, err = batch.Validate(encoded, batch.Options{Version: 9, Compression: batch.Producer})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestMergingKeepsEveryRecord(t *testing.T) {
	for _, codec := range []batch.Codec{batch.None, batch.Gzip, batch.Snappy, batch.LZ4, batch.Zstd} {
		var parts []*forwardedBatch
		var want, got []batch.Record
		for i := range int64(4) {
			headers := []batch.RecordHeader{{Key: fmt.Append(nil, "h", i)}}
			records := []batch.Record{
				{Offset: 2 * i, Timestamp: 1000 - i, Key: fmt.Append(nil, i), Headers: headers},
				{Offset: 2*i + 1, Timestamp: i << 40, Value: []byte{}},
			}
			h := batch.Header{Attributes: int16(codec), ProducerID: batch.NoProducer}
			parts = append(parts, queuedBatch(t, h, records...))
			want = append(want, records...)
		}
		merged, err := mergeBatches(parts, batch.NewCoders())
		if err != nil {
			t.Fatal(err)
		}
		reader, err := batch.Read(merged.Bytes, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for r := (batch.Record{}); reader.Next(&r); r.Headers = nil {
			got = append(got, r)
		}
		if !reflect.DeepEqual(got, want) || merged.Codec() != codec {
			t.Errorf("got %+v with %v, want %+v with %v", got, merged.Codec(), want, codec)
		}
	}
}

func TestWhichBatchesShareARoundTrip(t *testing.T) {
	record := batch.Record{Value: make([]byte, 300)}
	plain := queuedBatch(t, batch.Header{ProducerID: batch.NoProducer}, record)
	zipped := queuedBatch(t, batch.Header{ProducerID: batch.NoProducer, Attributes: int16(batch.Gzip)}, record)
	var series []*forwardedBatch
	for sequence := range int32(8) {
		series = append(series, queuedBatch(t, batch.Header{ProducerID: 7, BaseSequence: sequence}, record))
	}
	now := host.Instant(2 * sequenceMemory)
	known := sequenceAfter(&series[0].Batch.Header, now)
	type batches = []*forwardedBatch
	for name, c := range map[string]struct {
		queued   batches
		accepted nextSequence
		want     int
	}{
		"up to the size limit":   {batches{plain, plain, plain, plain}, known, 3},
		"another codec":          {batches{plain, plain, zipped}, known, 2},
		"an idempotent follower": {batches{plain, series[1]}, known, 1},
		"an unknown producer":    {series, nextSequence{}, 1},
		"a known producer":       {series[1:], known, maxPipelined},
		"a forgotten producer":   {series[1:], sequenceAfter(&series[0].Batch.Header, 1), 1},
		"a gap":                  {batches{series[1], series[2], series[4]}, known, 2},
	} {
		if got := max(mergeable(c.queued, 1100), pipelinable(c.queued, c.accepted, now)); got != c.want {
			t.Errorf("%s: got %d batches, want %d", name, got, c.want)
		}
	}
}

func TestARejectedMergeIsSentAgainInParts(t *testing.T) {
	var all []*forwardedBatch
	for i := range int64(3) {
		all = append(all, queuedBatch(t, batch.Header{ProducerID: batch.NoProducer}, batch.Record{Timestamp: i}))
	}
	l := &lane{queued: all[2:]}
	_, err := l.answered([]*sourceWrite{{parts: all[:2]}}, []writeResult{{ErrorCode: wire.ErrMessageTooLarge}}, 0)
	if next := mergeable(l.queued, maxMergedBytes); err != nil || next != 1 || !reflect.DeepEqual(l.queued, all) {
		t.Errorf("got %v, %d of the queue %v to send next; want no error, and 1 of %v", err, next, l.queued, all)
	}
}
