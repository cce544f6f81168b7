package partition_test

import (
	"bytes"
	"cmp"
	"slices"
	"testing"

	"millrace/partition"
	"millrace/partition/batch"
)

// kafkaBatches are two transactions as Apache Kafka stores them after a compaction: with gaps, and with an abort marker
// that does not name its first offset. Producer 7 has aborted offsets 2 to 6; producer 8 is open from offset 9 on.
func kafkaBatches(t *testing.T) []byte {
	t.Helper()
	data := func(offset, producer int64) ([]byte, error) {
		return batch.Encode(nil, batch.Header{BaseOffset: offset, LeaderEpoch: 3, ProducerID: producer,
			Attributes: batch.TransactionalBit},
			[]batch.Record{{Timestamp: 1, Key: []byte("k"), Value: []byte("v")}}, nil)
	}
	aborted, a := data(2, 7)
	marker, b := batch.EncodeMarker(nil, batch.Header{BaseOffset: 6, LeaderEpoch: 3, ProducerID: 7},
		batch.EndMarker{First: -1}, 1)
	open, c := data(9, 8)
	if err := cmp.Or(a, b, c); err != nil {
		t.Fatal(err)
	}
	return slices.Concat(aborted, marker, open)
}

func importedLog(t *testing.T, s *partition.Shared) *partition.Log {
	t.Helper()
	l, err := partition.Create(s, "p", partition.ID{Index: 1}, 65536) // above the batches' epoch
	if err == nil {
		err = l.Import(kafkaBatches(t), 10, 0, false, 1)
	}
	if err != nil {
		t.Fatal(err)
	}
	l.Roll()
	l.Publish()
	return l
}

func wantImported(t *testing.T, when string, l *partition.Log) {
	t.Helper()
	var got []byte
	err := l.Scan(0, 10, func(b []byte, _ []partition.AbortedTransaction) error {
		got = append(got, b...)
		return nil
	})
	if err != nil || !bytes.Equal(got, kafkaBatches(t)) {
		t.Errorf("%s: got %d bytes, %v, want the %d imported ones", when, len(got), err, len(kafkaBatches(t)))
	}
	v := l.View()
	if aborted := v.Aborted(0, 10); len(aborted) != 1 || aborted[0].ProducerID != 7 || aborted[0].First != 2 ||
		v.LastStable != 9 {
		t.Errorf("%s: got aborted %+v and last stable offset %d, want producer 7 from offset 2 on, and 9",
			when, aborted, v.LastStable)
	}
}

func TestImportKeepsKafkasMarkersEpochsAndGaps(t *testing.T) {
	_, s, _ := onMachine(t, partition.Options{})
	l := importedLog(t, s)
	wantImported(t, "at first", l)
	checkpoint := completeCheckpoint(t, l)
	l.Close()
	l, err := partition.Open(s, "p", checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	wantImported(t, "after a restart", l)

	sent := l.Manifest()
	m, err := partition.DecodeManifest(sent.Encode(nil))
	if err != nil {
		t.Fatal(err)
	}
	replica, err := partition.Install(s, s.FindLeftovers("replica"), m)
	if err != nil {
		t.Fatal(err)
	}
	defer replica.Close()
	fill := replica.StartFill(replica.Wanted()[0])
	fill.Source(partition.SegmentInfo{Sparse: true})
	_, err = fill.Write(kafkaBatches(t))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := fill.Finish(); err != nil || !replica.Take(fill) {
		t.Fatalf("filling a replica: got %v, want it taken", err)
	}
	completeCheckpoint(t, replica)
	wantImported(t, "on a new replica", replica)
}

func TestTruncationReopensTransactions(t *testing.T) {
	_, s, _ := onMachine(t, partition.Options{})
	l := importedLog(t, s)
	defer l.Close()
	for end, stable := range map[int64]int64{3: 2, 7: 7, 10: 9} {
		plan, err := l.PlanTruncation(end)
		if err != nil {
			t.Fatal(err)
		}
		m := l.Manifest()
		if err := m.Truncate(plan); err != nil || m.End != end || m.LastStable != stable {
			t.Errorf("at offset %d: got end %d, last stable offset %d, %v, want %d and %d",
				end, m.End, m.LastStable, err, end, stable)
		}
	}
}
