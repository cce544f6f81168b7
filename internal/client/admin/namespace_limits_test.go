package admin

import (
	"math"
	"testing"

	"millrace/internal/api/adminapi"
)

// An export must declare the same limits, whatever a client of the admin call has set.
func TestNamespaceLimitsAreReadBackExactly(t *testing.T) {
	for _, limit := range NamespaceLimits {
		for _, want := range []int64{1, 1000, 1024, 1500, 86_400_000, 5 << 40, 3e15, 1e18 + 1e12, math.MaxInt64} {
			var n adminapi.Namespace
			text := limit.Format(want)
			if err := limit.Set(&n, text); err != nil || *limit.Of(&n) != want {
				t.Errorf("%s: got %d and %v from %q, want %d", limit.Key, *limit.Of(&n), err, text, want)
			}
		}
	}
}
