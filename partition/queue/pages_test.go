package queue

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

// scattered returns a queue in which every second offset is available.
func scattered(ranges int) *Queue {
	a := Action{Kind: Resolve}
	for o := int64(1); o < int64(ranges); o += 2 {
		a.Spans = append(a.Spans, Span{First: o, End: o + 1, State: Acknowledged})
	}
	return Apply(&Queue{}, a)
}

func randomChange(r *rand.Rand, q *Queue) func(*Queue) *Queue {
	near := []int64{q.Start, q.Next, q.Start + r.Int64N(q.Next-q.Start+1)}[r.IntN(3)]
	if len(q.pages) > 0 && r.IntN(2) == 0 {
		near = q.pages[r.IntN(len(q.pages))].end
	}
	switch by := r.Int64N(150); r.IntN(30) {
	case 0:
		return func(q *Queue) *Queue { return Trim(q, q.Start+by) }
	case 1:
		return func(q *Queue) *Queue { return Rewind(q, q.Next-by) }
	}
	a := Action{Kind: []Kind{Take, Resolve, Resolve, Again, Archive}[r.IntN(5)], Owner: []string{"", "a"}[r.IntN(2)]}
	for range 1 + r.IntN(4) {
		length := []int64{1, 1, 1, 2, 3, 70}[r.IntN(6)]
		first := near - r.Int64N(2)*length + r.Int64N(3) - 1
		a.Spans = append(a.Spans, Span{First: first, End: first + length, State: State(r.IntN(5)), Cause: Cause(r.IntN(2))})
		near += r.Int64N(4) * pageRanges
	}
	return func(q *Queue) *Queue { return Apply(q, a) }
}

// TestPagesChangeNothing makes each change to a queue with pages and to the same queue without.
func TestPagesChangeNothing(t *testing.T) {
	for seed := range uint64(2) {
		r, q := rand.New(rand.NewPCG(seed, 0)), scattered(MaxRanges+1500)
		for step := range 150 {
			change, flat := randomChange(r, q), &Queue{Start: q.Start, Next: q.Next, Ranges: q.From(0)}
			got, want := change(q), change(flat)
			encoded := got.Encode(nil)
			if !bytes.Equal(encoded, want.Encode(nil)) || !slices.Equal(q.From(0), flat.Ranges) {
				t.Fatalf("seed %d, step %d: got %d ranges, want the same %d, and the old queue unchanged", seed, step, got.Len(), want.Len())
			}
			sum := tallyOf(got.From(0))
			sum.bytes = got.tally().bytes
			if got.tally() != sum || len(got.pages) > 0 != (got.Len() > MaxRanges) {
				t.Fatalf("seed %d, step %d: got %+v in %d pages, want %+v", seed, step, got.tally(), len(got.pages), sum)
			}
			q = got
			if step%50 == 49 {
				var err error
				if q, err = Decode(encoded); err != nil || !bytes.Equal(q.Encode(nil), encoded) {
					t.Fatalf("seed %d, step %d: decoding gives another queue, or the error %v", seed, step, err)
				}
			}
		}
	}
}

func TestAChangeCopiesOnlyItsPage(t *testing.T) {
	before := scattered(10 * MaxRanges)
	after := take(before, "a", 5000, 5001)
	copied := slices.DeleteFunc(slices.Clone(after.pages), func(p *page) bool { return slices.Contains(before.pages, p) })
	if len(copied) != 1 || after.Locked() != 1 {
		t.Errorf("got %d new pages and %d locked records, want 1 and 1", len(copied), after.Locked())
	}
}
