//go:build !unix

package rusage

import "time"

// CPUTime is not known here: nothing is bounded by it.
func CPUTime() time.Duration { return 0 }

// BytesWritten is not known here.
func BytesWritten() int64 { return 0 }
