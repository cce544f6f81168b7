package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// NewReader decodes r to UTF-8. Line endings are kept, as are all bytes of input that is neither marked nor UTF-16.
func NewReader(r io.Reader) io.Reader {
	return &reader{raw: bufio.NewReaderSize(r, 64<<10)}
}

// reader detects the encoding on the first read.
type reader struct {
	raw  *bufio.Reader
	text io.Reader // nil before the first read
}

func (r *reader) Read(p []byte) (int, error) {
	if r.text == nil {
		r.text = r.raw
		f := detect(r.head())
		if _, err := r.raw.Discard(f.mark); err != nil {
			return 0, err
		}
		if f.encoding != nil {
			r.text = f.encoding.NewDecoder().Reader(&units{Reader: r.raw, size: f.unit})
		}
	}
	return r.text.Read(p)
}

// headBytes is the length of the prefix used to detect the encoding.
const headBytes = 512

// head returns the beginning of the text. It waits for as few bytes as possible, since the input may be interactive.
func (r *reader) head() []byte {
	need := 1
	for {
		head, err := r.raw.Peek(need)
		if err != nil {
			return head
		}
		switch {
		case need == 1 && head[0] != '\n':
			need = 2
		case need == 2 && (head[0] == 0 || head[1] == 0 || head[0] >= 0xef):
			need = 4 // the rest of a mark, or a second letter of UTF-16
		default:
			head, _ = r.raw.Peek(min(r.raw.Buffered(), headBytes))
			return head
		}
	}
}

// units fails if the input ends in the middle of a code unit.
type units struct {
	io.Reader
	size, read int
}

func (u *units) Read(p []byte) (int, error) {
	n, err := u.Reader.Read(p)
	u.read += n
	if err == io.EOF && u.read%u.size != 0 {
		err = errors.New("the text is truncated in the middle of a character")
	}
	return n, err
}

// form is a detected encoding.
type form struct {
	// encoding is nil for UTF-8 and for unknown encodings.
	encoding encoding.Encoding
	// unit and mark are the sizes of a code unit and of the byte-order mark.
	unit, mark int
}

var (
	utf16Little = unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	utf16Big    = unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	utf32Little = utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)
	utf32Big    = utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)
)

// detect finds the form by the mark at the beginning, or by the zeros that UTF-16 has between Latin letters.
func detect(head []byte) form {
	for _, marked := range []struct {
		mark string
		form form
	}{
		{"\xef\xbb\xbf", form{nil, 1, 3}},
		{"\xff\xfe\x00\x00", form{utf32Little, 4, 4}},
		{"\x00\x00\xfe\xff", form{utf32Big, 4, 4}},
		{"\xff\xfe", form{utf16Little, 2, 2}},
		{"\xfe\xff", form{utf16Big, 2, 2}},
	} {
		if bytes.HasPrefix(head, []byte(marked.mark)) {
			return marked.form
		}
	}
	var zeros [2]int
	head = head[:min(len(head), headBytes)&^1]
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	switch most := len(head) / 4; {
	case len(head) < 4:
	case zeros[0] == 0 && zeros[1] > most:
		return form{utf16Little, 2, 0}
	case zeros[1] == 0 && zeros[0] > most:
		return form{utf16Big, 2, 0}
	}
	return form{}
}
