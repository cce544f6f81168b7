package transfer

import "syscall"

// LimitUnsent keeps the kernel from queueing megabytes that it has not sent yet, so that writes to the socket follow
// the progress of the link. Unlike a small send buffer, it does not limit the bytes in flight.
func LimitUnsent(_, _ string, c syscall.RawConn) error {
	const tcpNotSentLowat = 25
	return c.Control(func(fd uintptr) {
		// If the kernel lacks the option, the timeouts adapt instead.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotSentLowat, 128<<10)
	})
}
