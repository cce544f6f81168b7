package document

import (
	"fmt"
	"unicode/utf8"
)

// Quoting is one way to escape JSON strings. Each output keeps that of the library which its readers compare it with.
type Quoting struct {
	// plain has the bytes that are copied without a further look.
	plain   [256]bool
	escapes [utf8.RuneSelf]string
	html    bool
}

// The ways of quoting differ only in the case of hex digits, and in what HTML and JavaScript would misread.
var (
	Minimal = newQuoting(`\u%04x`, false)
	Jackson = newQuoting(`\u%04X`, false)
	// HTMLSafe is that of encoding/json.
	HTMLSafe = newQuoting(`\u%04x`, true)
)

func newQuoting(format string, html bool) *Quoting {
	q := &Quoting{html: html}
	short := map[int]string{'"': `\"`, '\\': `\\`, '\b': `\b`, '\t': `\t`, '\n': `\n`, '\f': `\f`, '\r': `\r`}
	for c := range utf8.RuneSelf {
		switch {
		case short[c] != "":
			q.escapes[c] = short[c]
		case c < ' ', html && (c == '<' || c == '>' || c == '&'):
			q.escapes[c] = fmt.Sprintf(format, c)
		default:
			q.plain[c] = true
		}
	}
	return q
}

// AppendQuoted appends a JSON string, and reports whether the text was UTF-8. Other bytes become U+FFFD.
func AppendQuoted[T ~string | ~[]byte](b []byte, text T, q *Quoting) (_ []byte, valid bool) {
	b, valid = append(b, '"'), true
	from := 0
	for i := 0; i < len(text); {
		c := text[i]
		if q.plain[c] {
			i++
			continue
		}
		if c < utf8.RuneSelf {
			b = append(b, text[from:i]...)
			if escape := q.escapes[c]; len(escape) == 2 {
				b = append(b, '\\', escape[1])
			} else {
				b = append(b, escape...)
			}
			i++
			from = i
			continue
		}
		r, size := utf8.DecodeRuneInString(string(text[i:min(i+utf8.UTFMax, len(text))]))
		switch {
		case size == 1:
			b, valid = utf8.AppendRune(append(b, text[from:i]...), utf8.RuneError), false
			from = i + size
		case q.html && (r == '\u2028' || r == '\u2029'):
			b = fmt.Appendf(append(b, text[from:i]...), `\u%04x`, r)
			from = i + size
		}
		i += size
	}
	return append(append(b, text[from:]...), '"'), valid
}
