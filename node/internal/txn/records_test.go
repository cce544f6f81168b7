package txn

import (
	"encoding/hex"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestRecordModel reads records as they were written, and refuses what was cut short.
func TestRecordModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		id := rapid.StringN(0, 50, 1000).Draw(t, "id")
		want := &record{producer: rapid.Int64Min(0).Draw(t, "producer"), epoch: rapid.Int16Min(0).Draw(t, "epoch"),
			lastEpoch: rapid.Int16Min(-1).Draw(t, "last epoch"), previous: rapid.Int64Min(-1).Draw(t, "previous"),
			next: rapid.Int64Min(-1).Draw(t, "next"), client: rapid.Int16Range(0, 2).Draw(t, "client"), timeout: rapid.Int32Min(1).Draw(t, "timeout"),
			state: State(rapid.IntRange(0, 5).Draw(t, "state")), updated: rapid.Int64Min(0).Draw(t, "updated"),
			startedMilli: rapid.Int64Min(-1).Draw(t, "started")}
		if want.state != Empty {
			for _, i := range rapid.SliceOfN(rapid.Int32Range(0, 99), 0, 9).Draw(t, "partitions") {
				want.partitions = append(want.partitions, Partition{[]string{"x", "y"}[i%2], i})
			}
			slices.SortFunc(want.partitions, compare)
			want.partitions = slices.Compact(want.partitions)
		}
		r, err := want.encode(id)
		if err != nil {
			t.Fatal(err)
		}
		got, ok, err := decodeKey(r.Key)
		if err != nil || !ok || got != id {
			t.Fatalf("%q comes back as %q %v %v", id, got, ok, err)
		}
		if got, err := decodeValue(r.Value); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%+v comes back as %+v, %v", want, got, err)
		}
		if _, err := decodeValue(r.Value[:rapid.IntRange(0, len(r.Value)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("a record that was cut short is taken")
		}
	})
}

// TestRecordsOfKafka reads both versions of a record as Kafka lays them out, and skips keys of other kinds.
func TestRecordsOfKafka(t *testing.T) {
	const fields = "0000000000000007" + "0003" + "0000ea60" + "01" // producer 7, epoch 3, 60 s, Ongoing
	const times = "0000000000000064" + "0000000000000032"
	for name, text := range map[string]string{
		"version 0": "0000" + fields + "00000001" + "000174" + "00000002" + "00000001" + "00000000" + times,
		"version 1": "0001" + fields + "02" + "0274" + "03" + "00000001" + "00000000" + "00" + times +
			"02" + "00080000000000000006" + "02020002", // tags: the producer id before, the client's version
	} {
		b, err := hex.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		r, err := decodeValue(b)
		want := &record{producer: 7, epoch: 3, lastEpoch: -1, previous: -1, next: -1, timeout: 60_000, state: Ongoing,
			partitions: []Partition{{"t", 0}, {"t", 1}}, updated: 100, startedMilli: 50}
		if name == "version 1" {
			want.previous, want.client = 6, 2
		}
		if err != nil || !reflect.DeepEqual(r, want) {
			t.Errorf("%s is read as %+v, %v", name, r, err)
		}
	}
	if _, ok, err := decodeKey([]byte{0, 9, 1}); ok || err != nil {
		t.Errorf("a key of another kind: %v %v", ok, err)
	}
	if _, err := decodeValue([]byte{0, 2}); err == nil {
		t.Error("a value of a newer version is taken")
	}
}
