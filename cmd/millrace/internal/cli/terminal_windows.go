package cli

import (
	"os"
	"syscall"
)

// isTerminal tells a console from other character devices, such as NUL.
func isTerminal(f *os.File) bool {
	var mode uint32
	return syscall.GetConsoleMode(syscall.Handle(f.Fd()), &mode) == nil
}
