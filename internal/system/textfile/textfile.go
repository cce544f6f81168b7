package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"
)

// MaxBytes limits a file that is read into memory.
const MaxBytes = 64 << 20

// ReadFile returns the text of a file, as Decode does. Its errors name the file.
func ReadFile(name string) ([]byte, error) { return readFile(name, Decode) }

// Load is ReadFile for a format that allows other encodings, such as PEM's comments: bytes that are not UTF-8 stay.
func Load(name string) ([]byte, error) { return readFile(name, DecodeLeniently) }

// ReadRaw returns the bytes of a file that may be binary, and refuses more than MaxBytes.
func ReadRaw(name string) ([]byte, error) {
	return readFile(name, func(raw []byte) ([]byte, error) { return raw, nil })
}

// ReadInput is ReadFile, but reads standard input if the name is "-".
func ReadInput(name string, stdin io.Reader) ([]byte, error) {
	if name != "-" {
		return ReadFile(name)
	}
	return read(InputName(name), stdin, Decode)
}

// InputName returns what messages call the input that ReadInput reads for a name.
func InputName(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

func readFile(name string, convert func([]byte) ([]byte, error)) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return read(name, f, convert)
}

// read refuses more than MaxBytes, since a truncated text may be valid.
func read(name string, r io.Reader, convert func([]byte) ([]byte, error)) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	switch _, named := errors.AsType[*os.PathError](err); {
	case named:
		return nil, err
	case len(data) > MaxBytes:
		err = fmt.Errorf("it is larger than %d MiB", MaxBytes>>20)
	case err == nil:
		data, err = convert(data)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return data, nil
}

// Decode returns text as UTF-8 without a byte-order mark, with lines that end in \n. Input that is not text is an error
// that names the line and the cause.
func Decode(raw []byte) ([]byte, error) {
	text, err := DecodeLeniently(raw)
	if err == nil {
		err = Valid(text)
	}
	if err != nil {
		return nil, err
	}
	return text, nil
}

// DecodeLeniently is Decode, but keeps bytes that are not UTF-8, as Load does.
func DecodeLeniently(raw []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(raw)))
	if err != nil {
		return nil, err
	}
	if before, _, found := bytes.Cut(text, []byte{0}); found {
		return nil, fmt.Errorf("line %d %w", bytes.Count(before, []byte("\n"))+1, ErrNUL)
	}
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), nil
}

// ErrNUL completes a sentence about a line that is not text. UTF-16 has a NUL byte in each Latin letter.
var ErrNUL = errors.New("has a NUL byte, so it is binary, UTF-32, or UTF-16 without a byte-order mark: save it as UTF-8")

// Normalize returns a string that was pasted from a file without its byte-order mark, and with lines that end in \n.
func Normalize(text string) string {
	return strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
}

// Valid returns an error that names the first line that is not UTF-8.
func Valid(text []byte) error {
	number := 0
	for line := range bytes.Lines(text) {
		number++
		if !utf8.Valid(line) {
			return fmt.Errorf("line %d is not UTF-8, and its encoding is unknown: save the file as UTF-8", number)
		}
	}
	return nil
}
