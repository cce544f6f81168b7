package queue

import (
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func take(q *Queue, owner string, first, end int64) *Queue {
	return Apply(q, Action{Kind: Take, Owner: owner, Spans: []Span{{First: first, End: end}}})
}

func resolve(q *Queue, offset int64, state State) *Queue {
	return Apply(q, Action{Kind: Resolve, Spans: []Span{{First: offset, End: offset + 1, State: state, Cause: Rejected}}})
}

func TestHeldRecordDoesNotFillQueue(t *testing.T) {
	const records = 4 * detailedRanges
	q := take(take(&Queue{}, "slow", 0, 1), "fast", 1, records)
	for o := int64(1); o < records; o++ {
		q = resolve(q, o, []State{Acknowledged, Archived}[o%2])
	}
	if len(q.Ranges) > detailedRanges || q.Start != 0 || q.Lag(records) != 1 {
		t.Fatalf("got %d ranges from %d with lag %d, want at most %d from 0 with lag 1", len(q.Ranges), q.Start, q.Lag(records), detailedRanges)
	}
	if q = resolve(q, 0, Acknowledged); q.Start != records || len(q.Ranges) != 0 {
		t.Fatalf("got %+v, want an empty queue at %d", q, records)
	}
}

func TestFull(t *testing.T) {
	var spans []Span
	for o := int64(1); o < MaxRanges; o += 2 {
		spans = append(spans, Span{First: o, End: o + 1})
	}
	q := Apply(&Queue{}, Action{Kind: Take, Owner: "a", Spans: spans})
	if !q.Full() || take(q, "a", 0, 1).Full() {
		t.Fatalf("with %d ranges Full is %v; want true, and false with one less", len(q.Ranges), q.Full())
	}
}

func TestEpochComparesLeaderEpochFirst(t *testing.T) {
	if got := (Epoch{2, 5}).Compare(Epoch{1, 9}); got != 1 {
		t.Fatalf("got %d, want 1", got)
	}
}

func sampleSet() *Set {
	q := resolve(resolve(take(take(&Queue{Group: "b", Start: 3, Next: 3}, "x", 3, 9), "y", 11, 300), 5, Archiving), 12, Archived)
	return NewSet([]*Queue{q, {Group: "a", Epoch: Epoch{1, 2}}})
}

func TestSet(t *testing.T) {
	s := sampleSet()
	c := &Queue{Group: "ab"}
	more := s.With("ab", c)
	var groups []string
	for group := range more.All {
		groups = append(groups, group)
	}
	if !slices.Equal(groups, []string{"a", "ab", "b"}) || more.Get("ab") != c || s.Get("ab") != nil {
		t.Fatalf("got groups %q, want a, ab and b, and the first set unchanged", groups)
	}
	if less := more.With("ab", nil); !reflect.DeepEqual(less, s) || less.With("a", nil).With("b", nil) != nil {
		t.Fatalf("got %+v after the removal, want %+v, and nil without any queue", less, s)
	}
	if back, err := DecodeSet(s.Encode(nil)); err != nil || !reflect.DeepEqual(back, s) {
		t.Fatalf("decoded %+v, %v; want %+v", back, err, s)
	}
}

func TestCorruptInput(t *testing.T) {
	set := sampleSet().Encode(nil)
	actions := EncodeActions(nil, []Action{{Kind: Resolve, Group: "g", Owner: "x", Spans: []Span{{First: 1, End: 4, State: Archived}}}})
	for n := range len(set) {
		if _, err := DecodeSet(set[:n]); err == nil {
			t.Errorf("the first %d of %d bytes of a set were accepted", n, len(set))
		}
	}
	huge := []byte{0xff, 0xff, 0xff, 0xff, 0xff, 0x7f}
	if _, err := DecodeActions(huge); err == nil {
		t.Error("a count without actions was accepted")
	}
	rapid.Check(t, func(t *rapid.T) {
		corrupt := func(b []byte) []byte {
			i := rapid.IntRange(0, len(b)-1).Draw(t, "position")
			return slices.Concat(b[:i], rapid.SliceOfN(rapid.Byte(), 1, 3).Draw(t, "bytes"), b[i+1:])
		}
		s, _ := DecodeSet(corrupt(set))
		list, _ := DecodeActions(corrupt(actions))
		for _, q := range s.All { // whatever was accepted is usable
			for _, a := range list {
				a.Epoch = q.Epoch
				if q = Apply(q, a); q == nil {
					return
				}
			}
			if _, err := Decode(q.Encode(nil)); err != nil {
				t.Fatalf("%+v: %v", q, err)
			}
		}
	})
}

func BenchmarkAcknowledgeOne(b *testing.B) {
	q := take(&Queue{}, "member", 0, 1<<62)
	for o := int64(0); b.Loop(); o++ {
		q = resolve(q, o, Acknowledged)
	}
}
