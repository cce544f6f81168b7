package core

import (
	"slices"
	"testing"
	"time"

	"millrace/node/host"
)

func TestAuthenticationWarningsAreRateLimited(t *testing.T) {
	f := newAuthenticationFailures(testHost(t).Tasks)
	var got []int64
	for _, seconds := range []time.Duration{1, 2, 3, 11, 12, 60} {
		got = append(got, f.count(host.Instant(seconds*time.Second), "PLAIN"))
	}
	if want := []int64{1, 0, 0, 3, 0, 2}; !slices.Equal(got, want) {
		t.Errorf("warnings stand for %v failures, want %v", got, want)
	}
}
