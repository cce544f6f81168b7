package entry

import (
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"millrace/partition"
)

func goldenRecords() []Record {
	id := partition.ID{Topic: [16]byte{1, 2, 3, 15: 16}, Index: 7}
	return []Record{
		{
			Kind: KindBatch, Partition: id, Roll: true, BaseOffset: 1 << 40, Count: 3, Bytes: 1000, CRC: 0xdeadbeef,
			ProducerID: 4711, ProducerEpoch: 2, BaseSequence: 99, MaxTimestamp: 1700000000000,
		},
		{Kind: KindBatch, Partition: id, Count: 1, Bytes: 61, ProducerID: -1, ProducerEpoch: -1, BaseSequence: -1,
			MaxTimestamp: -1},
		{Kind: KindAdopt, Partition: id, Epoch: 5},
		{Kind: KindDrop, Partition: id},
		{Kind: KindLogStart, Partition: id, Value: 12345},
		{Kind: KindRoll, Partition: id},
		{Kind: KindExpire, Value: 86400000},
		{Kind: KindCommand, Body: []byte("command")},
	}
}

// goldenMigrations returns sample migration records.
func goldenMigrations() []Record {
	id := partition.ID{Topic: [16]byte{1, 2, 3, 15: 16}, Index: 7}
	return []Record{
		{Kind: KindExpect, Partition: id, Number: 1 << 33}, {Kind: KindSeal, Partition: id, Number: 3},
		{Kind: KindRelease, Partition: id, Number: 4},
		{Kind: KindQueue, Partition: id, Number: 2, Body: []byte("actions")},
		{Kind: KindLeave, Partition: id, Number: 5}, {Kind: KindSettle, Partition: id, Number: 6, Value: -7},
		{Kind: KindPrepare, Partition: id, Number: 7, Last: true, Body: []byte("manifest")},
		{Kind: KindPrepare, Partition: id, Number: 7},
		{Kind: KindCopy, Partition: id, Number: 8, BaseOffset: 1 << 40, Value: 1<<40 + 9, Bytes: 1000},
		{Kind: KindDrop, Partition: id},
	}
}

// TestEntriesOfMoves checks that migration records round-trip, and that truncated entries are rejected.
func TestEntriesOfMoves(t *testing.T) {
	b := encodeRecords(1, goldenMigrations())
	if _, records, err := decodeRecords(b); err != nil || !slices.EqualFunc(records, goldenMigrations(), sameRecord) {
		t.Errorf("got %+v, %v; want %+v", records, err, goldenMigrations())
	}
	for n := range b {
		if _, _, err := decodeRecords(b[:n]); err == nil {
			t.Errorf("decoding the first %d of %d bytes succeeded, want an error", n, len(b))
		}
	}
}

func encodeRecords(wall int64, records []Record) []byte {
	b := Begin(nil, wall)
	for i := range records {
		b = records[i].AppendTo(b)
	}
	End(b, len(records))
	return b
}

func decodeRecords(b []byte) (wall int64, records []Record, err error) {
	e, err := Read(b)
	if err != nil {
		return 0, nil, err
	}
	for {
		var r Record
		more, err := e.Next(&r)
		if err != nil || !more {
			return e.Wall, records, err
		}
		records = append(records, r)
	}
}

// TestEntryFormat compares the encoding with the golden file in testdata, because other releases must be able to read
// it.
func TestEntryFormat(t *testing.T) {
	const file = "testdata/entry.hex"
	b := encodeRecords(1234567890123, goldenRecords())
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got := hex.Dump(b); got != string(want) {
		t.Errorf("an entry is encoded as\n%swant\n%s", got, want)
	}
	wall, records, err := decodeRecords(b)
	if err != nil || wall != 1234567890123 || !slices.EqualFunc(records, goldenRecords(), sameRecord) {
		t.Errorf("got time %d, records %+v, %v; want 1234567890123, %+v", wall, records, err, goldenRecords())
	}
}

// TestKindsOfLaterReleases checks that an unknown kind with a valid head is reported as from a newer release, and one
// with an invalid length as malformed.
func TestKindsOfLaterReleases(t *testing.T) {
	b := append(Begin(nil, 1), newestKind+1, 0, 0, 0, headSize+8, 0, 0, 0)
	b = append(b, make([]byte, headSize)...)
	End(b, 1)
	if _, _, err := decodeRecords(b); err == nil || errors.Is(err, ErrMalformed) ||
		!strings.Contains(err.Error(), "kind 31") {
		t.Errorf("unknown kind: got %v, want an error that names kind 31 and is not ErrMalformed", err)
	}
	b[HeaderSize+4] = 7
	if _, _, err := decodeRecords(b); !errors.Is(err, ErrMalformed) {
		t.Errorf("record shorter than its head: got %v, want ErrMalformed", err)
	}
}

func sameRecord(a, b Record) bool {
	same := string(a.Body) == string(b.Body)
	a.Body, b.Body = nil, nil
	return same && a.Kind == b.Kind && a.Partition == b.Partition && a.Roll == b.Roll && a.BaseOffset == b.BaseOffset &&
		a.Count == b.Count && a.Bytes == b.Bytes && a.CRC == b.CRC && a.ProducerID == b.ProducerID &&
		a.ProducerEpoch == b.ProducerEpoch && a.BaseSequence == b.BaseSequence && a.MaxTimestamp == b.MaxTimestamp &&
		a.Epoch == b.Epoch && a.Value == b.Value
}

func TestEntryRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		records := rapid.SliceOf(rapid.SampledFrom(goldenRecords())).Draw(t, "records")
		b := encodeRecords(rapid.Int64().Draw(t, "wall"), records)
		_, got, err := decodeRecords(b)
		if err != nil || !slices.EqualFunc(got, records, sameRecord) {
			t.Fatalf("got %+v, %v; want %+v", got, err, records)
		}
		cut := rapid.IntRange(0, len(b)-1).Draw(t, "cut")
		if _, _, err := decodeRecords(b[:cut]); err == nil {
			t.Fatalf("decoding the first %d of %d bytes succeeded, want an error", cut, len(b))
		}
	})
}

func FuzzEntry(f *testing.F) {
	f.Add(encodeRecords(1, goldenRecords()))
	f.Fuzz(func(t *testing.T, b []byte) {
		wall, records, err := decodeRecords(b)
		if err != nil {
			return
		}
		if _, again, err := decodeRecords(encodeRecords(wall, records)); err != nil ||
			!slices.EqualFunc(again, records, sameRecord) {
			t.Fatalf("round trip: got %+v, %v; want %+v", again, err, records)
		}
	})
}

func TestNewerEntryIsRefused(t *testing.T) {
	b := encodeRecords(1, nil)
	b[0] = entryVersion + 1
	if _, err := Read(b); err == nil || errors.Is(err, ErrMalformed) || !strings.Contains(err.Error(), "newer") {
		t.Errorf("got %v, want an error about a newer release", err)
	}
}
