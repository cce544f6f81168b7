package mirror

import (
	"strings"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/history"
)

// writtenBy returns a history with one offset for each letter, which names its writer. A dot is an unknown one.
func writtenBy(letters string) history.History {
	var spans []history.Span
	for offset, letter := range letters {
		if letter == '.' {
			letter = 0
		}
		spans = append(spans, history.Span{ID: history.ID(letter), Start: int64(offset)})
	}
	return history.Of(history.Extend(nil, spans), int64(len(letters)))
}

func TestDivergenceRange(t *testing.T) {
	for _, c := range []struct {
		here, there string
		low, high   int64
	}{
		{"aab", "aabbc", 3, 3},
		{"aabb", "aa", 2, 2},
		{"aabb", "aacc", 2, 2},
		{"aa", "bb", 0, 0},
		{"aa", "", 0, 0},
		{"....", "aabbc", 0, 4},
		{"aa..b", "aaccc", 2, 4},
	} {
		if low, high := divergenceRange(writtenBy(c.here), writtenBy(c.there)); low != c.low || high != c.high {
			t.Errorf("%q and %q: got offsets %d to %d, want %d to %d", c.here, c.there, low, high, c.low, c.high)
		}
	}
}

func TestHistoryFrom(t *testing.T) {
	for from, want := range map[int64]string{-1: "aabbc", 0: "aabbc", 3: "...bc", 5: ".....", 9: "....."} {
		got := historyFrom(writtenBy("aabbc"), from)
		if string(got.Encode(nil)) != string(writtenBy(want).Encode(nil)) {
			t.Errorf("from %d: got %+v, want %q", from, got, want)
		}
	}
}

func TestEqualUntil(t *testing.T) {
	// A letter is an offset in batches of two: equal, different, or missing on one side.
	matches := map[byte]batchMatch{'=': batchesEqual, 'x': batchesDiffer, '?': batchMissing}
	for log, want := range map[string]int64{"======xx": 6, "==xxxxxx": 2, "xxxx": 0, "====": 4, "==??xx": 2, "": 0} {
		got, err := equalUntil(0, int64(len(log)), func(offset int64) (batchMatch, int64, error) {
			return matches[log[offset]], offset/2*2 + 2, nil
		})
		if got != want || err != nil {
			t.Errorf("%q: got %d and %v, want %d", log, got, err, want)
		}
	}
}

func TestCompareBatches(t *testing.T) {
	encode := func(base int64, values ...string) []byte {
		var records []batch.Record
		for _, v := range values {
			records = append(records, batch.Record{Value: []byte(v)})
		}
		b, err := batch.Encode(nil, batch.Header{BaseOffset: base}, records, nil)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	for name, c := range map[string]struct {
		there []byte
		want  batchMatch
	}{
		"the same":           {encode(4, "a", "b"), batchesEqual},
		"followed by more":   {append(encode(4, "a", "b"), encode(6, "c")...), batchesEqual},
		"another value":      {encode(4, "a", "x"), batchesDiffer},
		"other boundaries":   {encode(5, "b"), batchesDiffer},
		"compacted away":     {encode(6, "c"), batchMissing},
		"nothing after that": {nil, batchMissing},
	} {
		if got := compareBatches(5, encode(4, "a", "b"), c.there); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestResumeIsAdvisedOnlyIfRecordsRemain(t *testing.T) {
	for _, c := range []struct {
		start, common, end int64
		want               bool
	}{{0, 5, 9, true}, {0, 0, 9, false}, {5, 3, 9, false}, {9, 3, 9, true}} {
		text := divergedError("m", c.start, c.common, c.end).Error()
		if strings.Contains(text, "resume") != c.want || !strings.HasPrefix(text, "the source was truncated") {
			t.Errorf("%+v: got %q", c, text)
		}
	}
}

func TestOnlyALaterFetchConfirmsAPartition(t *testing.T) {
	const dialed = host.Instant(time.Minute)
	early, late, never := partition.ID{Index: 0}, partition.ID{Index: 1}, partition.ID{Index: 2}
	g := gathered{
		partitions: map[partition.ID]*PartitionStatus{early: {Matched: true}, late: {Matched: true}, never: {Matched: true}},
		confirmed:  map[partition.ID]host.Instant{early: dialed - 1, late: dialed},
	}
	count := g.unmatchBefore(dialed)
	got := [3]bool{g.partitions[early].Matched, g.partitions[late].Matched, g.partitions[never].Matched}
	if want := [3]bool{false, true, false}; got != want || count != 2 {
		t.Errorf("got matched %v and %d changes, want %v and 2", got, count, want)
	}
}
