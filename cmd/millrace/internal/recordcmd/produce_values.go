package recordcmd

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"slices"
	"unicode/utf8"
)

// arrayState is the place of a valueReader in an array that it splits.
type arrayState uint8

const (
	outsideArray arrayState = iota
	afterBracket
	afterComma
	afterElement
)

// lookAheadBytes limits how far a file is read for the end of a line, before the decoder takes over.
const lookAheadBytes = 4 << 20

// errWouldWait ends a scan that must not read.
var errWouldWait = errors.New("the rest of the value has not arrived")

// valueReader splits an input into successive JSON values, in any layout. It holds one value at a time.
type valueReader struct {
	*lineReader
	// splitsArrays makes each element of a top-level array a value. keepsBlanks makes a blank line one.
	splitsArrays, keepsBlanks bool
	// isFile means that a read does not wait.
	isFile bool
	places *places

	// line and column count the line feeds before the data, and the characters after the last of those.
	line, column int
	// inLine means that more than white space precedes the data in its line.
	inLine bool
	array  arrayState

	// mayRead is false while ready scans, and scanned is set while its result waits for next.
	mayRead, scanned bool
	value            []byte
	failure          error

	decoder jsontext.Decoder
	// fed is how much of the data the decoder has.
	fed int
}

// ready reports whether next returns without a read.
func (v *valueReader) ready() bool {
	if !v.scanned {
		v.mayRead = v.isFile
		v.value, v.failure = v.scan()
		v.scanned = !errors.Is(v.failure, errWouldWait)
	}
	return v.scanned
}

// next returns a value, or io.EOF. While each line has one value, it returns blank lines too, so that the values have
// the numbers of their lines.
func (v *valueReader) next() ([]byte, error) {
	if v.scanned {
		v.scanned = false
		return v.value, v.failure
	}
	v.mayRead = true
	return v.scan()
}

func (v *valueReader) scan() ([]byte, error) {
	for {
		if err := v.need(1); err != nil {
			return nil, v.explainEnd(err)
		}
		switch c := v.data[0]; {
		case c == '\n':
			line, blank := v.line, !v.inLine && v.array == outsideArray
			v.skip(1)
			v.inLine = false
			if blank && v.places.addBlank(line, v.keepsBlanks) {
				return []byte{}, nil
			}
		case isSpace(c):
			v.skip(1)
		case c == '[' && v.array == outsideArray && v.splitsArrays:
			v.places.leaveLines()
			v.punctuate(afterBracket)
		case c == ']' && (v.array == afterBracket || v.array == afterElement):
			v.punctuate(outsideArray)
		case c == ',' && v.array == afterElement:
			v.punctuate(afterComma)
		case v.array == afterElement:
			return nil, v.fail(0, errors.New("an element of the array must be followed by ',' or ']'"))
		default:
			return v.scanValue()
		}
	}
}

func isSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// need reads until the data has so many bytes.
func (v *valueReader) need(bytes int) error {
	for len(v.data) < bytes {
		switch {
		case v.err != nil:
			return v.err
		case !v.mayRead:
			return errWouldWait
		}
		v.read()
	}
	return nil
}

// explainEnd refuses an input that ends inside an array, as a truncated file does.
func (v *valueReader) explainEnd(err error) error {
	if err == io.EOF && v.array != outsideArray {
		return v.fail(0, errors.New("the input ends before the ']' of its array"))
	}
	return err
}

// advanced returns the line and the column after some of the data.
func (v *valueReader) advanced(n int) (line, column int) {
	passed := v.data[:n]
	last := bytes.LastIndexByte(passed, '\n')
	if last < 0 {
		return v.line, v.column + utf8.RuneCount(passed)
	}
	return v.line + bytes.Count(passed, []byte("\n")), utf8.RuneCount(passed[last+1:])
}

func (v *valueReader) skip(n int) {
	v.line, v.column = v.advanced(n)
	v.data, v.searched = v.data[n:], 0
}

func (v *valueReader) punctuate(next arrayState) {
	v.skip(1)
	v.array, v.inLine = next, true
}

// fail returns the error for the byte at an offset of the data.
func (v *valueReader) fail(offset int, cause error) error {
	v.places.add(v.line, !v.inLine && v.array == outsideArray)
	line, column := v.advanced(offset)
	return fmt.Errorf("invalid JSON at line %d, column %d: %w", line+1, column+1, cause)
}

func (v *valueReader) scanValue() ([]byte, error) {
	beginsLine := !v.inLine && v.array == outsideArray
	if beginsLine && v.isWholeLine() {
		return v.takeLine()
	}
	end, err := v.decode()
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		offset := min(int(syntax.ByteOffset), len(v.data))
		before := v.data[:offset]
		if offset == len(v.data) {
			before = bytes.TrimSpace(before)
		}
		// The record's builder has more to say about a bad line, such as that it is UTF-16.
		if beginsLine && bytes.IndexByte(before, '\n') < 0 {
			return v.takeLine()
		}
		return nil, v.fail(offset, syntax.Err)
	}
	if err != nil {
		return nil, err
	}
	value, line := slices.Clip(v.data[:end]), v.line
	v.skip(end)
	v.places.add(line, beginsLine && v.line == line)
	if v.array != outsideArray {
		v.array = afterElement
	}
	v.inLine = true
	return value, nil
}

// takeLine returns the rest of the line as one value.
func (v *valueReader) takeLine() ([]byte, error) {
	if !v.mayRead && !v.lineReader.ready() {
		return nil, errWouldWait
	}
	v.searched = 0 // the decoder may have read beyond the line
	line, err := v.lineReader.next()
	v.places.add(v.line, true)
	v.line, v.column = v.line+1, 0
	return line, err
}

// decode returns the length of the value with which the data begins.
func (v *valueReader) decode() (end int, _ error) {
	v.fed = 0
	// The builders refuse invalid UTF-8, and the schemas decide about repeated names.
	v.decoder.Reset(v, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if _, err := v.decoder.ReadValue(); errors.Is(err, errLongLine) {
		return 0, fmt.Errorf("the value that begins in line %d is longer than %d MiB", v.line+1, lineBytesMax>>20)
	} else if err != nil {
		return 0, err
	}
	end = int(v.decoder.InputOffset())
	if v.data[0] == '{' || v.data[0] == '[' {
		return end, nil
	}
	// The decoder would take 007 for three numbers, and CSV's "a""b" for two strings.
	if err := v.need(end + 1); err == io.EOF {
		return end, nil
	} else if err != nil {
		return 0, err
	}
	if c := v.data[end]; !isSpace(c) && (v.array == outsideArray || (c != ',' && c != ']')) {
		return 0, &jsontext.SyntacticError{ByteOffset: int64(end), Err: fmt.Errorf("%q follows a value", c)}
	}
	return end, nil
}

// Read gives the decoder the data without consuming it. The pieces grow, so that a small value costs a small copy.
func (v *valueReader) Read(p []byte) (int, error) {
	const firstPiece = 512
	if err := v.need(v.fed + 1); err != nil {
		return 0, err
	}
	n := copy(p[:min(len(p), max(firstPiece, v.fed))], v.data[v.fed:])
	v.fed += n
	return n, nil
}

// isWholeLine spares JSON lines the decoder, which would parse each a second time and on one core. It reports whether
// the line is one object, or else malformed: no valid value goes on with { after }, and a second object in the line
// would follow neither a colon, a comma, a bracket nor a quote.
func (v *valueReader) isWholeLine() bool {
	if v.data[0] != '{' {
		return false
	}
	line, rest, _ := bytes.Cut(v.data, []byte("\n"))
	for len(rest) == 0 && v.isFile && v.err == nil && len(v.data) < lookAheadBytes {
		v.read()
		line, rest, _ = bytes.Cut(v.data, []byte("\n"))
	}
	if len(rest) == 0 || rest[0] != '{' || line[lastNonSpace(line)] != '}' {
		return false
	}
	for from := 1; ; from++ {
		i := bytes.IndexByte(line[from:], '{')
		if i < 0 {
			return true
		}
		from += i
		if c := line[lastNonSpace(line[:from])]; c != ':' && c != ',' && c != '[' && line[from-1] != '"' {
			return false
		}
	}
}

// lastNonSpace returns the index of the last byte that is no white space, in a text that begins with one.
func lastNonSpace(text []byte) int {
	i := len(text) - 1
	for isSpace(text[i]) {
		i--
	}
	return i
}
