//go:build !unix

package benchcpu

import (
	"testing"
	"time"
)

// Used skips the benchmark.
func Used(b testing.TB) time.Duration {
	b.Skip("needs Linux or macOS, for getrusage")
	return 0
}
