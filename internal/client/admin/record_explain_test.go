package admin

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"millrace/partition/explain"
)

func TestAskReplicasWaitsForSlowOnesButNotForOneThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		takes := map[int32]time.Duration{1: time.Hour, 2: 20 * time.Second, 3: 40 * time.Second}
		began := time.Now()
		ask := func(ctx context.Context, broker int32) (*explain.Explanation, error) {
			select {
			case <-time.After(takes[broker]):
				return &explain.Explanation{}, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		got := askReplicas(t.Context(), []int32{1, 2, 3}, ask)
		if got[1].err != errNoResponse || got[2].value == nil || got[3].value == nil {
			t.Errorf("got %v, want the responses of brokers 2 and 3", got)
		}
		if took, want := time.Since(began), 2*takes[3]+optionalTimeout; took != want {
			t.Errorf("got the result after %v, want %v", took, want)
		}
	})
}
