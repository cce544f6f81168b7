package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"
)

// MaxBytes limits a file that is read into memory.
const MaxBytes = 64 << 20

// ReadFile returns the text of a file, with \n line endings. Invalid UTF-8 is an error that names the line, since its code page
// cannot be guessed.
func ReadFile(name string) ([]byte, error) {
	text, err := Load(name)
	if err != nil {
		return nil, err
	}
	if err := Valid(text); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// Load is ReadFile for a caller that looks at the bytes itself: those that are not UTF-8 stay as they are.
func Load(name string) ([]byte, error) {
	raw, err := ReadRaw(name)
	if err != nil {
		return nil, err
	}
	text, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}

// ReadRaw returns the bytes of a file that may be binary, and refuses more than MaxBytes.
func ReadRaw(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	raw, err := ReadAll(f)
	if errors.Is(err, errTooLarge) { // other errors name the file
		err = fmt.Errorf("%s: %w", name, err)
	}
	return raw, err
}

var errTooLarge = fmt.Errorf("it is larger than %d MiB", MaxBytes>>20)

// ReadAll reads a stream such as standard input. More than MaxBytes is an error, since a truncated text may be valid.
func ReadAll(r io.Reader) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(raw) > MaxBytes {
		return nil, errTooLarge
	}
	return raw, nil
}

// Decode returns text as UTF-8 without a mark, with lines that end in \n. Bytes that are neither marked nor UTF-8 stay.
func Decode(raw []byte) ([]byte, error) {
	text, err := io.ReadAll(NewReader(bytes.NewReader(raw)))
	if err != nil {
		return nil, err
	}
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), nil
}

// Marked reports whether raw has a byte-order mark or is UTF-16, so that decoding changes its bytes.
func Marked(raw []byte) bool {
	return detect(raw) != form{}
}

// Valid returns an error that names the first line that is not UTF-8.
func Valid(text []byte) error {
	for line := 1; len(text) > 0; line++ {
		end := bytes.IndexByte(text, '\n') + 1
		if end == 0 {
			end = len(text)
		}
		if !utf8.Valid(text[:end]) {
			return fmt.Errorf("line %d is not UTF-8, and its encoding is unknown: save the file as UTF-8", line)
		}
		text = text[end:]
	}
	return nil
}
