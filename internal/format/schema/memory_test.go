package schema

import (
	"bytes"
	"context"
	"errors"
	"math"
	"testing"
)

func TestLeasesShareOneBudget(t *testing.T) {
	var large, other Lease
	defer other.Release()
	if err := errors.Join(large.Grow(2*budgetBytes), other.Grow(freeBytes)); err != nil {
		t.Fatalf("a lease above the budget, and a small one beside it: got %v, want both", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if grown, awaited := other.Grow(freeBytes+1), other.Await(ended, freeBytes+1); grown != ErrBusy || awaited != ErrBusy {
		t.Errorf("beyond the budget: got %v and %v, want ErrBusy", grown, awaited)
	}
	go large.Release()
	if err := other.Await(t.Context(), budgetBytes); err != nil {
		t.Errorf("after the release: got %v, want the lease", err)
	}
}

func TestBudgetsFollowTheBrokersOfTheProcess(t *testing.T) {
	want := func(when string, bytes int) {
		t.Helper()
		if got := MaxConverted(); got != bytes {
			t.Errorf("%s: got %d bytes for a conversion, want %d", when, got, bytes)
		}
	}
	first := AddBroker(256 << 20)
	want("with one broker", 16<<20)
	var large, other, batch Lease
	batch.OfBatches = true
	if err := errors.Join(large.Grow(32<<20), batch.Grow(32<<20)); err != nil || other.Grow(1<<20) != ErrBusy {
		t.Errorf("got %v, or a further result; want an eighth of the memory for results, and one for batches", err)
	}
	second := AddBroker(256 << 20)
	want("with two", 32<<20)
	large.Release()
	batch.Release()
	unlimited := AddBroker(0)
	want("beside one without a limit", math.MaxInt32)
	unlimited()
	second()
	want("after they have stopped", 16<<20)
	first()
	want("without brokers", math.MaxInt32)
}

func TestEscapesCountAgainstTheMemoryLimit(t *testing.T) {
	plain, escaped := bytes.Repeat([]byte("a"), 3<<20), bytes.Repeat([]byte("<"), 1<<20)
	if !FitsAsStrings(escaped) {
		t.Error("without a limit: got no room for the escapes, want it")
	}
	defer AddBroker(64 << 20)()
	if got := [3]bool{FitsAsStrings(plain), FitsAsStrings(plain, plain), FitsAsStrings(escaped)}; got != [3]bool{true} {
		t.Errorf("got %v, want room for only the first", got)
	}
}
