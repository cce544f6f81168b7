package history

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// written returns the history of a log that has one offset for each letter. Equal letters are one leadership, and a dot
// is an offset without a recorded writer.
func written(letters string) History {
	var spans []Span
	for offset, letter := range letters {
		id := ID(letter)
		if letter == '.' {
			id = NoID
		}
		spans = Extend(spans, []Span{{ID: id, Start: int64(offset)}})
	}
	return Of(spans, int64(len(letters)))
}

func TestCompare(t *testing.T) {
	for _, c := range []struct {
		name, a, b string
		want       Comparison
	}{
		{"both empty", "", "", Comparison{Same, 0, 0}},
		{"an empty log precedes any", "", "aa", Comparison{Ancestor, 0, 0}},
		{"equal", "aab", "aab", Comparison{Same, 3, 0}},
		{"within a leadership", "aab", "aabbc", Comparison{Ancestor, 3, 0}},
		{"a snapshot taken during a leadership", "aaaa", "aabb", Comparison{Diverged, 2, 2}},
		{"two runs of a stopped cluster", "aabb", "aaccc", Comparison{Diverged, 2, 2}},
		{"another cluster", "aa", "bbb", Comparison{Unrelated, 0, 0}},
		{"nothing recorded", "..", "...", Comparison{Unknown, 0, 0}},
		{"one side recorded", "..", "aaa", Comparison{Unknown, 0, 0}},
		{"a later ID vouches for what precedes it", "..a", "..aa", Comparison{Ancestor, 3, 0}},
		{"a copy that began to record later", "...a", "aaaa", Comparison{Same, 4, 0}},
		{"the end is not recorded", "aa..", "aabb", Comparison{Unknown, 2, 0}},
		{"diverged after unrecorded offsets", "..a", "..b", Comparison{Diverged, 0, 2}},
		{"diverged among forgotten spans", "a..c", "abbd", Comparison{Diverged, 1, 3}},
	} {
		if got := Compare(written(c.a), written(c.b)); got != c.want {
			t.Errorf("%s: %q against %q: got %#v, want %#v", c.name, c.a, c.b, got, c.want)
		}
		reverse := c.want
		if reverse.Relation == Ancestor {
			reverse.Relation = Descendant
		}
		if got := Compare(written(c.b), written(c.a)); got != reverse {
			t.Errorf("%s: %q against %q: got %#v, want %#v", c.name, c.b, c.a, got, reverse)
		}
	}
}

func TestBetween(t *testing.T) {
	h := written("..aabb")
	for _, c := range []struct {
		start, end int64
		want       []Span
	}{
		{0, 6, []Span{{NoID, 0}, {'a', 2}, {'b', 4}}},
		{3, 4, []Span{{'a', 3}}},
		{4, 9, []Span{{'b', 4}, {NoID, 6}}},
		{6, 9, []Span{{NoID, 6}}},
	} {
		if got := h.Between(c.start, c.end); !slices.Equal(got, c.want) {
			t.Errorf("offsets %d to %d: got %v, want %v", c.start, c.end, got, c.want)
		}
	}
}

func TestLimitKeepsTheFirstAndTheNewest(t *testing.T) {
	const n = 3 * MaxSpans
	var spans []Span
	for i := range int64(n) {
		spans = Extend(spans, []Span{{ID: ID(i + 1), Start: i}})
	}
	h := Of(spans, n)
	if len(spans) != MaxSpans {
		t.Errorf("got %d spans, want %d", len(spans), MaxSpans)
	}
	oldestKept := int64(n - MaxSpans + 2)
	for offset, want := range map[int64]ID{0: 1, 1: NoID, oldestKept - 1: NoID, oldestKept: ID(oldestKept + 1), n - 1: n} {
		if got := h.At(offset); got != want {
			t.Errorf("offset %d: got ID %d, want %d", offset, got, want)
		}
	}
}

// modelLog has a unique number for each record that was ever written.
type modelLog struct {
	records []int
	spans   []Span
}

func (l modelLog) history() History { return Of(l.spans, int64(len(l.records))) }

func commonPrefix(a, b []int) int64 {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return int64(n)
}

// Logs are copied, truncated and written to, with and without IDs. No comparison may claim more than their records show.
func TestComparisonsAreTrue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		logs, next := []modelLog{{}}, 0
		for range rapid.IntRange(1, 12).Draw(t, "copies") {
			from := logs[rapid.IntRange(0, len(logs)-1).Draw(t, "from")]
			end := rapid.IntRange(0, len(from.records)).Draw(t, "end")
			l := modelLog{records: slices.Clone(from.records[:end])}
			if end > 0 {
				l.spans = Extend(nil, from.history().Between(0, int64(end)))
			}
			for range rapid.SampledFrom([]int{0, 1, 2, MaxSpans}).Draw(t, "leaderships") {
				id := ID(next + 1)
				if rapid.IntRange(0, 5).Draw(t, "recorded") == 0 {
					id = NoID
				}
				l.spans = Extend(l.spans, []Span{{ID: id, Start: int64(len(l.records))}})
				l.records = append(l.records, next, next+1)
				next += 2
			}
			logs = append(logs, l)
		}
		for _, a := range logs {
			for _, b := range logs {
				checkComparison(t, Compare(a.history(), b.history()), a, b)
				checkComparison(t, Compare(a.history().Last(), b.history()), a, b)
			}
		}
	})
}

func checkComparison(t *rapid.T, c Comparison, a, b modelLog) {
	common := commonPrefix(a.records, b.records)
	agree := common == int64(min(len(a.records), len(b.records)))
	switch {
	case c.Common > common:
		t.Fatalf("got %d common offsets, want at most %d", c.Common, common)
	case c.Agrees() && !agree:
		t.Fatalf("got %v, want a conflict at offset %d", c, common)
	case c.Conflicts() && (agree || c.Differs < common):
		t.Fatalf("got %v, want no difference below offset %d", c, common)
	}
}

func TestEncoding(t *testing.T) {
	for _, letters := range []string{"", "...", "a", "..aab..c"} {
		want := written(letters)
		text, err := json.Marshal(want)
		if err != nil {
			t.Fatal(err)
		}
		var got History
		if err := json.Unmarshal(text, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q as %s: got %v, %v, want %v", letters, text, got, err, want)
		}
		whole := want.Encode(nil)
		for n := range whole {
			if got, err := Decode(whole[:n]); err == nil {
				t.Errorf("%d bytes of %q: got %v, want an error", n, letters, got)
			}
		}
	}
	for name, h := range map[string]History{
		"a span after the end": {Spans: []Span{{1, 5}}, End: 5},
		"a repeated start":     {Spans: []Span{{1, 0}, {2, 0}}, End: 5},
		"descending starts":    {Spans: []Span{{1, 3}, {2, 1}}, End: 5},
		"a negative end":       {End: -1},
	} {
		if got, err := Decode(h.Encode(nil)); err == nil {
			t.Errorf("%s: got %v, want an error", name, got)
		}
	}
}
