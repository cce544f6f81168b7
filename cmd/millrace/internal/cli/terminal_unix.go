//go:build unix

package cli

import (
	"os"

	"golang.org/x/sys/unix"
)

// isTerminal tells a terminal from other character devices, such as the /dev/null that cron and systemd provide as input.
func isTerminal(f *os.File) (terminal bool) {
	if raw, err := f.SyscallConn(); err == nil { // Fd would make the file blocking
		_ = raw.Control(func(fd uintptr) {
			_, err := unix.IoctlGetWinsize(int(fd), unix.TIOCGWINSZ)
			terminal = err == nil
		})
	}
	return terminal
}
