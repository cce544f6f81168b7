package apply

import (
	"context"
	"errors"
	"testing"
)

func TestEqualSecretsHaveDifferentHashes(t *testing.T) {
	items := []*item{{value: "same"}, {value: "same"}}
	if a, b := items[0].hash(), items[1].hash(); a == "" || b == "" || a == b {
		t.Errorf("got the hashes %q and %q, want two with different salts", a, b)
	}
}

func TestHashingEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	calls := 0
	err := (&Cluster{HashWorkers: 1}).inParallel(ctx, 100, func(int) {
		calls++
		cancel()
	})
	if calls != 1 || !errors.Is(err, context.Canceled) {
		t.Errorf("got %d calls and %v, want 1 and a cancellation", calls, err)
	}
}
