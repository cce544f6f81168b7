package textfile

import (
	"bytes"
	"errors"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader decodes r to UTF-8. Line endings are kept, as are all bytes of input without a byte-order mark.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, &decoder{Transformer: unicode.BOMOverride(transform.Nop)})
}

// HasMark reports whether data begins with a byte-order mark, for a warning where bytes are kept as they are.
func HasMark(data []byte) bool {
	head := data[:min(len(data), 3)]
	decoded, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), head)
	return !bytes.Equal(decoded, head)
}

var errUTF32 = errors.New("the text is UTF-32: save it as UTF-8")

var errBrokenUTF16 = errors.New("the text begins with the byte-order mark of UTF-16, but has half of a character: " +
	"save it as UTF-8")

// decoder fails where the library's decoder would insert U+FFFD.
type decoder struct {
	transform.Transformer
	begun bool
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (written, read int, err error) {
	if !d.begun && bytes.HasPrefix(src, []byte("\xff\xfe\x00\x00")) { // the library would take it for UTF-16
		return 0, 0, errUTF32
	}
	// The library waits for three bytes, which would hold back a first line of one letter.
	unmarked := !d.begun && len(src) > 0 && src[0] < 0xef
	d.begun = d.begun || len(src) > 0
	written, read, err = d.Transformer.Transform(dst, src, atEOF || unmarked)
	replaced := bytes.Count(dst[:written], []byte("\ufffd"))
	for _, literal := range []string{"\ufffd", "\xfd\xff", "\xff\xfd"} {
		if replaced > 0 {
			replaced -= bytes.Count(src[:read], []byte(literal))
		}
	}
	if replaced > 0 {
		return 0, 0, errBrokenUTF16
	}
	return written, read, err
}
