package cli

import (
	"cmp"
	"io"
	"os"

	"golang.org/x/term"
)

// IsTerminal reports whether an input or output stream is a terminal.
func IsTerminal(stream any) (terminal bool) {
	withDescriptor(stream, func(fd uintptr) { terminal = term.IsTerminal(int(fd)) })
	return terminal
}

// TerminalSize returns the size of the terminal that out writes to, or 80 by 24 if that is unknown.
func TerminalSize(out io.Writer) (columns, rows int) {
	withDescriptor(out, func(fd uintptr) { columns, rows, _ = term.GetSize(int(fd)) })
	return cmp.Or(columns, 80), cmp.Or(rows, 24)
}

// withDescriptor calls use if the stream is a file. File.Fd would make the file blocking.
func withDescriptor(stream any, use func(fd uintptr)) {
	if w, ok := stream.(io.Writer); ok {
		stream = Unescaped(w)
	}
	if f, ok := stream.(*os.File); ok {
		if raw, err := f.SyscallConn(); err == nil {
			_ = raw.Control(use) // it fails only for a closed file
		}
	}
}
