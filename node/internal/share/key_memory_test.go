package share

import (
	"fmt"
	"math"
	"strings"
	"testing"
)

func TestKeyAllowance(t *testing.T) {
	const budget, unlimited = 90_000, math.MaxInt64
	for want, demands := range map[int64][]int64{
		budget: nil, 80_000: {20_000, 10_000}, 40_000: {unlimited, 10_000, 70_000}, 45_000: {unlimited, unlimited},
	} {
		if got := KeyAllowance(budget, demands); got != want {
			t.Errorf("demands %v: got %d, want %d", demands, got, want)
		}
	}
	if got := KeyAllowance(1, nil); got != MinKeyBytes {
		t.Errorf("got %d of a budget of 1, want %d", got, MinKeyBytes)
	}
}

// TestAnIndexShrinksBesideALock drops the key of a locked record. The other key must go on, and that one must not.
func TestAnIndexShrinksBesideALock(t *testing.T) {
	const records = 1000
	s := newOrderedScript(t, strings.Repeat("a", records)+"bb", nil)
	s.gets("0-0:1 1000-1000:1")
	s.config.MaxKeyBytes = MinKeyBytes
	s.gets("")
	s.holds(HoldMemory, s.q.KeysKnown())
	for offset := int64(1); offset < records; offset++ {
		s.settle(Accept, offset-1)
		s.gets(fmt.Sprintf("%d-%d:1", offset, offset))
		if got := s.q.KeyBytes(); got > MinKeyBytes {
			t.Fatalf("got an index of %d bytes at offset %d, want at most %d", got, offset, MinKeyBytes)
		}
	}
	s.holds(NoHold, 0)
	s.settle(Accept, records)
	s.gets("1001-1001:1")
}
