package document

import (
	"math/bits"
	"slices"
	"unicode/utf8"
)

// Quoting is one way to escape JSON strings. Each output keeps that of the library which its readers compare it with.
type Quoting struct {
	// ascii is for any text, and unicode for text that is known to be UTF-8.
	ascii, unicode byteTable
	// digits are those of hex numbers.
	digits string
}

// byteTable says how each byte is written.
type byteTable struct {
	// short has the one or two bytes of the output, and above them their number. It is 0 for the other cases.
	short [256]uint32
	// unchecked has the high bit of each byte if these bytes are among the other cases.
	unchecked uint64
	html      bool
}

// The ways of quoting differ only in the case of hex digits, and in what HTML and JavaScript would misread.
var (
	Minimal = newQuoting("0123456789abcdef", false)
	Jackson = newQuoting("0123456789ABCDEF", false)
	// HTMLSafe is that of encoding/json.
	HTMLSafe = newQuoting("0123456789abcdef", true)
)

const (
	// lows and highs have one bit in each of eight bytes.
	lows  = 0x0101010101010101
	highs = 0x8080808080808080
	// separatorStart is the first byte of U+2028 and U+2029, which end a line of JavaScript.
	separatorStart = 0xe2
	oneByte        = 1 << 16
)

func newQuoting(digits string, html bool) *Quoting {
	t := byteTable{html: html}
	letters := map[int]uint32{'"': '"', '\\': '\\', '\b': 'b', '\t': 't', '\n': 'n', '\f': 'f', '\r': 'r'}
	for c := range t.short {
		switch {
		case letters[c] != 0:
			t.short[c] = '\\' | letters[c]<<8 | 2*oneByte
		case c < ' ', html && (c == '<' || c == '>' || c == '&' || c == separatorStart):
		default:
			t.short[c] = uint32(c) | oneByte
		}
	}
	q := &Quoting{ascii: t, unicode: t, digits: digits}
	q.ascii.unchecked = highs
	clear(q.ascii.short[utf8.RuneSelf:])
	return q
}

// AppendQuoted appends a JSON string, and reports whether the text was UTF-8. Other bytes become U+FFFD.
func AppendQuoted[T ~string | ~[]byte](b []byte, text T, q *Quoting) (_ []byte, valid bool) {
	t := &q.ascii
	b, valid = append(b, '"'), true
	for i := 0; ; {
		end := endOfPlain(text, i, t)
		b, i = append(b, text[i:end]...), end
		if i == len(text) {
			return append(b, '"'), valid
		}
		c := text[i]
		switch {
		case t.short[c] != 0:
			b, i = appendShort(b, text, i, t)
		case c >= utf8.RuneSelf && valid && t == &q.ascii:
			if valid = utf8.Valid([]byte(text[i:])); valid {
				t = &q.unicode
			}
		default:
			r, size := utf8.DecodeRuneInString(string(text[i:min(i+utf8.UTFMax, len(text))]))
			if r < utf8.RuneSelf || (t.html && (r == '\u2028' || r == '\u2029')) {
				b = q.appendLong(b, r)
			} else {
				b = utf8.AppendRune(b, r)
			}
			i += size
		}
	}
}

func (q *Quoting) appendLong(b []byte, r rune) []byte {
	return append(b, '\\', 'u', q.digits[r>>12&15], q.digits[r>>8&15], q.digits[r>>4&15], q.digits[r&15])
}

// word returns eight bytes from i on, the first in the lowest bits.
func word[T ~string | ~[]byte](text T, i int) uint64 {
	w := text[i : i+8]
	return uint64(w[0]) | uint64(w[1])<<8 | uint64(w[2])<<16 | uint64(w[3])<<24 |
		uint64(w[4])<<32 | uint64(w[5])<<40 | uint64(w[6])<<48 | uint64(w[7])<<56
}

// equalTo sets the high bit of the first byte that is c. Like that of escaped, its other bits mean nothing.
func equalTo(w uint64, c byte) uint64 {
	w ^= lows * uint64(c)
	return (w - lows) &^ w
}

// escaped sets the high bit of the first byte that no JSON string can have as it is.
func escaped(w uint64) uint64 { return (w-lows*' ')&^w | equalTo(w, '"') | equalTo(w, '\\') }

// endOfPlain returns the index of the first byte from i on that is not just copied.
func endOfPlain[T ~string | ~[]byte](text T, i int, t *byteTable) int {
	for ; i+8 <= len(text); i += 8 {
		w := word(text, i)
		found := escaped(w) | w&t.unchecked
		if t.html {
			found |= equalTo(w|lows*('<'^'>'), '>') | equalTo(w, '&') | equalTo(w, separatorStart)
		}
		if found&highs != 0 {
			return i + bits.TrailingZeros64(found&highs)/8
		}
	}
	for i < len(text) && t.short[text[i]]&oneByte != 0 {
		i++
	}
	return i
}

// appendShort converts some of the bytes from i on that need at most a short escape, and returns the index after them.
// It does not branch on whether they do: in JSON inside a string the quotes are too frequent to predict.
func appendShort[T ~string | ~[]byte](b []byte, text T, i int, t *byteTable) ([]byte, int) {
	const block = 64
	b = slices.Grow(b, 2*block+1)
	out, n := (*[2*block + 1]byte)(b[len(b):cap(b)]), 0
	for end := min(i+block, len(text)); i < end; i++ {
		short := t.short[text[i]]
		if short == 0 {
			break
		}
		at := n & (2*block - 1) // the mask only spares the check of the index
		out[at], out[at+1] = byte(short), byte(short>>8)
		n += int(short / oneByte)
	}
	return b[:len(b)+n], i
}
