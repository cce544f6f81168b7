package cli

import (
	"cmp"
	"io"
	"os"
)

// TerminalSize returns the size of the terminal that out writes to, or 80 by 24 if that is unknown.
func TerminalSize(out io.Writer) (columns, rows int) {
	if f, ok := Unescaped(out).(*os.File); ok {
		columns, rows = windowSize(f)
	}
	return cmp.Or(columns, 80), cmp.Or(rows, 24)
}
