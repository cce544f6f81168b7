package admin

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// TestCannotDrain distinguishes a busy cluster from one with too few brokers.
func TestCannotDrain(t *testing.T) {
	for err, want := range map[error]Kind{kerr.RequestTimedOut: Timeout, kerr.NotController: Timeout, kerr.PolicyViolation: Rejected} {
		detail := "the reason"
		f, ok := errors.AsType[*Error](cannotDrain(3, err, &detail))
		if !ok || f.Kind != want || !strings.Contains(f.Message, detail) || strings.Contains(f.Hint, "add a broker") != (want == Rejected) {
			t.Errorf("%v: %+v", err, f)
		}
	}
}
