//go:build !unix

package main

import "time"

// cpuTime is not known here: nothing is bounded by it.
func cpuTime() time.Duration { return 0 }

// bytesWritten is not known here.
func bytesWritten() int64 { return 0 }
