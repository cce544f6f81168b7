//go:build !unix

package rusage

import "time"

// CPUTime returns 0, which disables the limits that depend on it.
func CPUTime() time.Duration { return 0 }

// BytesWritten returns 0.
func BytesWritten() int64 { return 0 }
