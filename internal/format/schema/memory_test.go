package schema

import (
	"context"
	"errors"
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
