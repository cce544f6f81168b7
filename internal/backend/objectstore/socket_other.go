//go:build !linux && !wasip1

package objectstore

import "syscall"

// limitUnsent has an effect on Linux only. Elsewhere the timeouts adapt to the send buffer.
func limitUnsent(_, _ string, _ syscall.RawConn) error { return nil }
