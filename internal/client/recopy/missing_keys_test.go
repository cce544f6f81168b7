package recopy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// logOf returns a log with a record for each word: a key with a value, or after a minus sign with a tombstone.
func logOf(words string) committedRecords {
	return func(_ context.Context, visit func(*kgo.Record)) (int64, error) {
		for offset, word := range strings.Fields(words) {
			key, deleted := strings.CutPrefix(word, "-")
			r := &kgo.Record{Offset: int64(offset), Key: []byte(key)}
			if !deleted {
				r.Value = []byte{} // an empty value is no tombstone
			}
			visit(r)
		}
		return 0, nil
	}
}

func TestKeyComparison(t *testing.T) {
	const firstUnfetched = 8
	for name, c := range map[string]struct{ there, here, want string }{
		"the same keys":              {"a b", "b a", ""},
		"a tombstone is left":        {"a b", "b -a", ""},
		"a tombstone is gone":        {"a b a", "b", "a@2"},
		"deleted on both sides":      {"a b -a", "b", ""},
		"deleted, and written again": {"a -a a", "", "a@2"},
		"new here":                   {"a", "a b", ""},
		"many":                       {"a b c d e f g h", "b g", "a@0 c@2 d@3 e@4 f@5 h@7"},
		"written after the return":   {"a b b b b b b b a c", "b", ""},
	} {
		for _, limit := range []int{1, 3, 100} {
			comparison := keyComparison{there: logOf(c.there), here: logOf(c.here), limit: limit}
			comparison.wasNeverHere = func(r *kgo.Record) bool { return r.Offset >= firstUnfetched }
			var found []string
			err := comparison.run(t.Context(), func(r *kgo.Record) {
				found = append(found, fmt.Sprintf("%s@%d", r.Key, r.Offset))
			})
			slices.Sort(found)
			if got := strings.Join(found, " "); err != nil || got != c.want {
				t.Errorf("%s, %d keys at a time: got %q and %v, want %q", name, limit, got, err, c.want)
			}
		}
	}
}

func TestKeyBudget(t *testing.T) {
	for budget, want := range map[keyBudget]int{{2, 100}: 2, {100, 10}: 3, {100, 1}: 1} {
		left, got := budget, 0
		for left.take([]byte("four")) {
			got++
		}
		if got != want {
			t.Errorf("%+v: got %d keys, want %d", budget, got, want)
		}
	}
}

func planWithMissingKey(r Range, key string, offset int64) *copyBack {
	p := &returningPartition{keys: &keyCheck{}}
	p.Range = r
	p.MissingKeys = []MissingKey{{Key: []byte(key), Offset: offset}}
	return &copyBack{partitions: []*returningPartition{p}}
}

func TestConsentCoversOnlyTheListedKeys(t *testing.T) {
	orders := Range{Topic: "orders", Missing: 1}
	listed := planWithMissingKey(orders, "a", 5)
	if err := listed.approveKeys(Options{DryRun: true}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		plan     *copyBack
		approved bool
	}{
		"the same key":      {planWithMissingKey(orders, "a", 5), true},
		"another key":       {planWithMissingKey(orders, "b", 5), false},
		"a newer value":     {planWithMissingKey(orders, "a", 6), false},
		"another topic":     {planWithMissingKey(Range{Topic: "sales", Missing: 1}, "a", 5), false},
		"another partition": {planWithMissingKey(Range{Topic: "orders", Partition: 1, Missing: 1}, "a", 5), false},
		"an unlisted key":   {planWithMissingKey(Range{Topic: "orders", Missing: 2}, "a", 5), false},
	} {
		err := c.plan.approveKeys(Options{DeleteKeys: listed.report.KeysCode})
		doomed := c.plan.partitions[0].keys.doomed
		if (err == nil) != c.approved || (len(doomed) > 0) != c.approved {
			t.Errorf("%s: got %v and the deletion of %v, want approval %v", name, err, doomed, c.approved)
		}
	}
}

func TestUnlistedKeysAreAProblem(t *testing.T) {
	for kept, want := range map[int64]int{0: 1, 2: 0} {
		p := &returningPartition{keys: &keyCheck{kept: kept}}
		p.Missing, p.Tombstones = 5, 3
		var report Report
		if err := p.recheckKeys(t.Context(), &report); err != nil || len(report.Problems) != want {
			t.Errorf("2 keys left, %d kept: got %v and %q, want %d problems", kept, err, report.Problems, want)
		}
	}
}
