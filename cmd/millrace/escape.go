package main

import (
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Names of groups, members, clients and users, config values and error messages are chosen by other people, and must not control
// the terminal of whoever lists them. There are two layers. A session's streams escape control characters in everything that is
// written to them, so no command can forget it. printf also escapes line breaks and tabs in its arguments, with which a name
// could forge a row of a table.

// escape replaces control characters, except those in keep, and bytes that are not UTF-8. Characters are written as in JSON, so
// escaping a JSON document does not change its value.
func escape(text, keep string) string {
	var b strings.Builder
	done := 0
	for i := 0; i < len(text); {
		r, size := utf8.DecodeRuneInString(text[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&b, `%s\x%02x`, text[done:i], text[i])
			done = i + size
		case controlsDisplay(r) && !strings.ContainsRune(keep, r):
			fmt.Fprintf(&b, `%s\u%04x`, text[done:i], r)
			done = i + size
		}
		i += size
	}
	if done == 0 {
		return text
	}
	return b.String() + text[done:]
}

// controlsDisplay covers C0 and C1 controls, line separators, and the marks that reorder text.
func controlsDisplay(r rune) bool {
	return unicode.IsControl(r) || r >= utf8.RuneSelf && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// oneLine escapes text that has to stay on its line and in its column.
func oneLine(text string) string { return escape(text, "") }

// printf is fmt.Fprintf for arguments that other people may have chosen: only the format can break lines and columns.
func printf(w io.Writer, format string, args ...any) (int, error) {
	for i, arg := range args {
		switch v := arg.(type) {
		case string:
			args[i] = oneLine(v)
		case error:
			args[i] = oneLine(v.Error())
		}
	}
	return fmt.Fprintf(w, format, args...)
}

// textWriter escapes what is written to it, except line breaks and tabs. Each write must end at a character boundary.
type textWriter struct{ raw io.Writer }

func (w textWriter) Write(p []byte) (int, error) {
	if _, err := io.WriteString(w.raw, escape(string(p), "\n\t")); err != nil {
		return 0, err
	}
	return len(p), nil
}

// escaped returns the streams with both outputs behind a textWriter.
func (st streams) escaped() streams {
	return streams{in: st.in, out: textWriter{st.out}, err: textWriter{st.err}}
}

// unescaped returns the stream behind a textWriter, for record payloads and for the command's own control sequences.
func unescaped(w io.Writer) io.Writer {
	if text, ok := w.(textWriter); ok {
		return text.raw
	}
	return w
}
