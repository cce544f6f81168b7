//go:build !windows

package oserror

import "syscall"

// equivalents is empty, because the system's numbers are the POSIX ones.
var equivalents map[syscall.Errno][]syscall.Errno
