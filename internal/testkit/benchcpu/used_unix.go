//go:build unix

package benchcpu

import (
	"syscall"
	"testing"
	"time"
)

// Used returns the processor time that the process has used.
func Used(b testing.TB) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
