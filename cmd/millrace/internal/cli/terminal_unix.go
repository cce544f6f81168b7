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

// windowSize returns zeros if the size is unknown.
func windowSize(f *os.File) (columns, rows int) {
	if raw, err := f.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			if size, err := unix.IoctlGetWinsize(int(fd), unix.TIOCGWINSZ); err == nil {
				columns, rows = int(size.Col), int(size.Row)
			}
		})
	}
	return columns, rows
}
