package queue

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

func applyPatches(t *testing.T, s *Set, patches [][]byte) *Set {
	t.Helper()
	for _, b := range patches {
		var err error
		if s, err = s.Patched(b); err != nil {
			t.Fatal(err)
		}
		if _, err := DecodeSet(s.Encode(nil)); err != nil {
			t.Fatalf("between two patches: got %v, want a state that a checkpoint can store", err)
		}
	}
	return s
}

// TestPatchesReproduceTheSource also applies the last patches again, as a replica does after a snapshot that it has not
// installed.
func TestPatchesReproduceTheSource(t *testing.T) {
	for seed, ranges := range []int{4, 300, MaxRanges + 100, MaxRanges + 3000} {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		var previous, copied *Set
		var log [][]byte
		for q, round := scattered(ranges), 0; round < 30; round++ {
			for range r.IntN(6) {
				q = randomChange(r, q)(q)
			}
			current := NewSet([]*Queue{q, {Group: []string{"a", "b"}[r.IntN(2)]}})
			from, size := max(len(log)-r.IntN(6), 0), 0
			for _, p := range Diff(previous, current, max(ranges/8, 50)) {
				log = append(log, p.Encode(nil))
				size += len(log[len(log)-1])
			}
			copied, previous = applyPatches(t, copied, log[from:]), current
			if !bytes.Equal(copied.Encode(nil), current.Encode(nil)) {
				t.Fatalf("%d ranges, round %d: got %v, want %v", ranges, round, copied.Get(""), q)
			}
			if round > 0 && size > 5000 {
				t.Fatalf("%d ranges, round %d: got patches of %d bytes, want at most 5000", ranges, round, size)
			}
		}
	}
}
