package human

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Names of groups, members, clients and users, config values and error messages are untrusted, and must not control the
// terminal of whoever lists them. There are two layers. A session's streams escape control characters in all output, so no
// command can forget to. Printf and Table also escape line breaks and tabs in their arguments, with which a name could forge a
// row.

// Escape replaces control characters, except those in keep, and bytes that are not UTF-8. Characters are written as in JSON, so
// escaping a JSON document does not change its value.
func Escape(text, keep string) string {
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
	return unicode.IsControl(r) || (r >= utf8.RuneSelf && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp))
}

// OneLine escapes text that has to stay on its line and in its column.
func OneLine(text string) string { return Escape(text, "") }

// Printable quotes a name unless it is plain text without spaces or commas.
func Printable(text string) string {
	if quoted := strconv.Quote(text); text == "" || quoted != `"`+text+`"` || strings.ContainsAny(text, " ,") {
		return quoted
	}
	return text
}

// ShellArgument quotes text as one shell argument. If text has unprintable characters it returns the placeholder instead.
func ShellArgument(text, otherwise string) string {
	plain := func(r rune) bool {
		return (r >= 'a' && r <= 'z') || (r >= 'A' && r <= 'Z') || (r >= '0' && r <= '9') || strings.ContainsRune("._-:/@%+", r)
	}
	switch {
	case strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }):
		return otherwise
	case text == "" || strings.ContainsFunc(text, func(r rune) bool { return !plain(r) }):
		text = "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	if strings.HasPrefix(strings.TrimPrefix(text, "'"), "-") {
		return "-- " + text // so that it is not parsed as a flag
	}
	return text
}
