//go:build unix

package rusage

import (
	"syscall"
	"time"
)

// CPUTime returns the process's user and system CPU time.
func CPUTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BytesWritten returns the bytes that the process has written to disks. Linux counts 512-byte blocks; other systems count
// writes, so the result is too low there.
func BytesWritten() int64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return int64(u.Oublock) * 512
}
