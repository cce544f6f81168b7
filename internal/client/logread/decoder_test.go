package logread

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/format/schema"
	"millrace/partition/batch"
)

// batchAt returns a batch with so many copies of a record.
func batchAt(t *testing.T, offset int64, codec batch.Codec, count int, record batch.Record) []byte {
	t.Helper()
	h := batch.Header{Attributes: int16(codec), ProducerID: batch.NoProducer}
	b, err := batch.Encode(nil, h, slices.Repeat([]batch.Record{record}, count), nil)
	if err != nil {
		t.Fatal(err)
	}
	binary.BigEndian.PutUint64(b, uint64(offset))
	return b
}

func zeros(n int) batch.Record { return batch.Record{Value: make([]byte, n)} }

func decodeAt(d *Decoder, batches []byte, offset int64) ([]*kgo.Record, int64, error) {
	return d.Decode(&kmsg.FetchResponseTopicPartition{RecordBatches: batches}, Selection{Offset: offset})
}

// steps decodes a response up to an offset as successive fetches would, and returns the records of each step.
func steps(t *testing.T, batches []byte, end int64) (counts []int) {
	t.Helper()
	for offset := int64(0); offset < end; {
		d := NewDecoder(t.Context(), nil, DecompressedBytes)
		records, next, err := decodeAt(d, batches, offset)
		d.Release()
		if err != nil || len(records) == 0 || next != offset+int64(len(records)) || records[0].Offset != offset {
			t.Fatalf("from %d: got %d records up to %d, and %v; want some without a gap", offset, len(records), next, err)
		}
		counts, offset = append(counts, len(records)), next
	}
	return counts
}

func TestRecordSizes(t *testing.T) {
	record, header := unsafe.Sizeof(kgo.Record{})+unsafe.Sizeof(new(kgo.Record)), unsafe.Sizeof(kgo.RecordHeader{})
	if record > recordBytes || header > headerBytes {
		t.Errorf("got %d and %d bytes, want at most %d and %d", record, header, recordBytes, headerBytes)
	}
}

func TestDecompressionStopsAtTheLimit(t *testing.T) {
	var batches []byte
	for i := range int64(10) {
		batches = append(batches, batchAt(t, i, batch.Zstd, 1, zeros(1<<20))...)
	}
	if got, want := steps(t, batches, 10), []int{8, 2}; !slices.Equal(got, want) {
		t.Errorf("without a memory limit: got %v records, want %v", got, want)
	}
	defer schema.AddBroker(256 << 20)()
	if got, want := steps(t, batches, 10), []int{8, 2}; !slices.Equal(got, want) {
		t.Errorf("under a memory limit: got %v records, want %v", got, want)
	}
}

func TestBatchOfVeryManyRecordsIsSliced(t *testing.T) {
	const count, perStep = 200_000, maxParsedBytes / recordBytes
	for _, codec := range []batch.Codec{batch.None, batch.Zstd} {
		batches := append(batchAt(t, 0, codec, count, batch.Record{}), batchAt(t, count, codec, 1, batch.Record{})...)
		if got, want := steps(t, batches, count+1), []int{perStep, count - perStep, 1}; !slices.Equal(got, want) {
			t.Errorf("%v: got %v records, want %v", codec, got, want)
		}
	}
}

func TestHeadersCountUnderAMemoryLimit(t *testing.T) {
	defer schema.AddBroker(64 << 20)()
	headers := func(n int) batch.Record { return batch.Record{Headers: make([]batch.RecordHeader, n)} }
	if got, want := steps(t, batchAt(t, 0, batch.Zstd, 3, headers(300_000)), 3), []int{2, 1}; !slices.Equal(got, want) {
		t.Errorf("got %v records, want %v", got, want)
	}
	d, tooMany := NewDecoder(t.Context(), nil, DecompressedBytes), batchAt(t, 0, batch.Zstd, 1, headers(1<<20))
	defer d.Release()
	if records, _, err := decodeAt(d, tooMany, 0); err == nil || len(records) > 0 {
		t.Errorf("a million headers: got %d records and %v, want an error", len(records), err)
	}
	d.Release()
	if _, err := d.Decompress(tooMany[batch.HeaderSize:], kgo.CodecZstd); err == nil {
		t.Error("a million headers in a consumer: got no error, want one")
	}
}

func TestOnlyLargeBatchesWaitForMemory(t *testing.T) {
	defer schema.AddBroker(64 << 20)()
	large := batchAt(t, 0, batch.Zstd, 1, zeros(8<<20))
	holder := NewDecoder(t.Context(), nil, DecompressedBytes)
	if _, _, err := decodeAt(holder, large, 0); err != nil {
		t.Fatal(err)
	}
	ordinary := slices.Concat(batchAt(t, 0, batch.LZ4, 1, zeros(1<<20)), batchAt(t, 1, batch.LZ4, 1, zeros(1<<20)))
	if got, want := steps(t, ordinary, 2), []int{1, 1}; !slices.Equal(got, want) {
		t.Errorf("ordinary batches beside a large one: got %v records, want %v", got, want)
	}
	if got := steps(t, batchAt(t, 0, batch.None, 20_000, batch.Record{}), 20_000); len(got) < 2 {
		t.Errorf("small records beside a large batch: got %v records, want several steps", got)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	d := NewDecoder(ended, nil, DecompressedBytes)
	defer d.Release()
	if _, next, err := decodeAt(d, large, 0); !errors.Is(err, schema.ErrBusy) || next != 0 {
		t.Errorf("a second large batch: got offset %d and %v, want ErrBusy", next, err)
	}
	holder.Release()
	if _, next, err := decodeAt(d, large, 0); err != nil || next != 1 {
		t.Errorf("after the release: got offset %d and %v, want the record", next, err)
	}
}

func TestCorruptBatchFailsAfterTheRecordsBeforeIt(t *testing.T) {
	for _, count := range []int{1, 200_000} {
		corrupt := batchAt(t, 1, batch.None, count, batch.Record{})
		corrupt[len(corrupt)-2]++
		batches, d := append(batchAt(t, 0, batch.Gzip, 1, zeros(10)), corrupt...), NewDecoder(t.Context(), nil, 1<<20)
		records, next, _ := decodeAt(d, batches, 0)
		d.Release()
		if _, _, err := decodeAt(d, batches, next); len(records) != 1 || next != 1 || err == nil {
			t.Errorf("%d records: got %d up to offset %d, and then %v; want one, and an error", count, len(records), next, err)
		}
	}
}
