//go:build unix

package rusage

import (
	"syscall"
	"time"
)

// CPUTime is what the process has taken of all cores.
func CPUTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BytesWritten is what the process has sent to disks. Linux counts blocks of 512 bytes; other systems count writes, which says less.
func BytesWritten() int64 {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return int64(u.Oublock) * 512
}
