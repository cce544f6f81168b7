//go:build unix

package machine

import "syscall"

// FileLimit returns the process's limit on open file descriptors, or 0 if it is unknown.
func FileLimit() int {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return 0
	}
	return int(min(uint64(l.Cur), 1<<30))
}
