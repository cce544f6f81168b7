package shard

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

func goldenRecords() []record {
	id := partition.ID{Topic: [16]byte{1, 2, 3, 15: 16}, Index: 7}
	return []record{
		{
			kind: kindBatch, partition: id, roll: true, baseOffset: 1 << 40, count: 3, bytes: 1000, crc: 0xdeadbeef,
			producerID: 4711, producerEpoch: 2, baseSequence: 99, maxTimestamp: 1700000000000,
		},
		{kind: kindBatch, partition: id, count: 1, bytes: 61, producerID: -1, producerEpoch: -1, baseSequence: -1,
			maxTimestamp: -1},
		{kind: kindAdopt, partition: id, epoch: 5},
		{kind: kindDrop, partition: id},
		{kind: kindLogStart, partition: id, value: 12345},
		{kind: kindRoll, partition: id},
		{kind: kindExpire, value: 86400000},
		{kind: kindCommand, command: []byte("command")},
	}
}

// goldenMigrations returns sample migration records.
func goldenMigrations() []record {
	id := partition.ID{Topic: [16]byte{1, 2, 3, 15: 16}, Index: 7}
	return []record{
		{kind: kindExpect, partition: id, number: 1 << 33}, {kind: kindSeal, partition: id, number: 3},
		{kind: kindRelease, partition: id, number: 4},
		{kind: kindQueue, partition: id, number: 2, command: []byte("actions")},
		{kind: kindLeave, partition: id, number: 5}, {kind: kindSettle, partition: id, number: 6, value: -7},
		{kind: kindPrepare, partition: id, number: 7, last: true, command: []byte("manifest")},
		{kind: kindPrepare, partition: id, number: 7},
		{kind: kindCopy, partition: id, number: 8, baseOffset: 1 << 40, value: 1<<40 + 9, bytes: 1000},
		{kind: kindDrop, partition: id},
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

func encodeRecords(wall int64, records []record) []byte {
	b := beginEntry(nil, wall)
	for i := range records {
		b = records[i].put(b)
	}
	endEntry(b, len(records))
	return b
}

func decodeRecords(b []byte) (wall int64, records []record, err error) {
	e, err := readEntry(b)
	if err != nil {
		return 0, nil, err
	}
	for {
		var r record
		more, err := e.next(&r)
		if err != nil || !more {
			return e.wall, records, err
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
	b := append(beginEntry(nil, 1), newestKind+1, 0, 0, 0, headSize+8, 0, 0, 0)
	b = append(b, make([]byte, headSize)...)
	endEntry(b, 1)
	if _, _, err := decodeRecords(b); err == nil || errors.Is(err, errMalformed) ||
		!strings.Contains(err.Error(), "kind 31") {
		t.Errorf("unknown kind: got %v, want an error that names kind 31 and is not errMalformed", err)
	}
	b[entryHeaderSize+4] = 7
	if _, _, err := decodeRecords(b); !errors.Is(err, errMalformed) {
		t.Errorf("record shorter than its head: got %v, want errMalformed", err)
	}
}

func sameRecord(a, b record) bool {
	same := string(a.command) == string(b.command)
	a.command, b.command = nil, nil
	return same && a.kind == b.kind && a.partition == b.partition && a.roll == b.roll && a.baseOffset == b.baseOffset &&
		a.count == b.count && a.bytes == b.bytes && a.crc == b.crc && a.producerID == b.producerID &&
		a.producerEpoch == b.producerEpoch && a.baseSequence == b.baseSequence && a.maxTimestamp == b.maxTimestamp &&
		a.epoch == b.epoch && a.value == b.value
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
	if _, err := readEntry(b); err == nil || errors.Is(err, errMalformed) || !strings.Contains(err.Error(), "newer") {
		t.Errorf("got %v, want an error about a newer release", err)
	}
}
