//go:build !linux

package transfer

import "syscall"

// LimitUnsent has an effect on Linux only. Elsewhere the timeouts adapt to the send buffer.
func LimitUnsent(_, _ string, _ syscall.RawConn) error { return nil }
