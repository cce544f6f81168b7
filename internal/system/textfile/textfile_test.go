package textfile

import (
	"bufio"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const sample = "größe=1\nname=€ und 漢字 \ufffd\n"

// encodings are the ways in which editors save a text.
var encodings = map[string]encoding.Encoding{
	"utf-8":                encoding.Nop,
	"utf-8 with a mark":    unicode.UTF8BOM,
	"utf-16le with a mark": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
	"utf-16be with a mark": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
}

func TestEncodings(t *testing.T) {
	for name, e := range encodings {
		for _, ends := range []string{"\n", "\r\n"} {
			text := strings.ReplaceAll(sample, "\n", ends)
			raw, err := e.NewEncoder().Bytes([]byte(text))
			if err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(file, raw, 0o600); err != nil {
				t.Fatal(err)
			}
			if got, err := ReadFile(file); err != nil || string(got) != sample {
				t.Errorf("%s, lines that end in %q: %q, %v", name, ends, got, err)
			}
			for _, r := range []io.Reader{strings.NewReader(string(raw)), iotest.OneByteReader(strings.NewReader(string(raw)))} {
				if got, err := io.ReadAll(NewReader(r)); err != nil || string(got) != text {
					t.Errorf("%s, read in pieces: %q, %v", name, got, err)
				}
			}
		}
	}
}

func TestReaderKeepsUnmarkedBytes(t *testing.T) {
	for _, text := range []string{"", "a", "ab", "\r", "a\x00b\x00\n\x00", "\xff", "\xef\xbf\xbd", strings.Repeat("\x00", 600)} {
		if got, err := io.ReadAll(NewReader(strings.NewReader(text))); err != nil || string(got) != text {
			t.Errorf("got %q, %v, want %q", got, err, text)
		}
	}
}

func TestInputThatIsNotText(t *testing.T) {
	encoded := func(e encoding.Encoding) string {
		text, _ := e.NewEncoder().String(sample)
		return text
	}
	for raw, want := range map[string]string{
		encoded(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)): "UTF-16 without a byte-order mark",
		encoded(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)):    "UTF-16 without a byte-order mark",
		encoded(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)):          "UTF-32",
		encoded(utf32.UTF32(utf32.BigEndian, utf32.UseBOM)):             "UTF-32",
		"a\nb\x00":              "standard input: line 2 has a NUL byte",
		"\xff\xfea\x00b":        "half of a character",
		"\xff\xfe\x3d\xd8a\x00": "half of a character",
		"\xef\xbb\xbfK\xf6ln":   "line 1 is not UTF-8",
	} {
		if got, err := ReadInput("-", strings.NewReader(raw)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %q, %v, want an error with %q", raw, got, err, want)
		}
	}
}

func TestCodePage(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte("a=1\nname=K\xf6ln\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadFile(file); err == nil || !strings.Contains(err.Error(), file+": line 2 is not UTF-8") {
		t.Errorf("a code page: %v", err)
	}
	if text, err := Load(file); err != nil || !strings.Contains(string(text), "K\xf6ln") {
		t.Errorf("loaded: %q, %v", text, err)
	}
}

// TestTyped gives each line as soon as it was typed.
func TestTyped(t *testing.T) {
	in, out := io.Pipe()
	defer out.Close()
	r := bufio.NewReader(NewReader(in))
	for _, line := range []string{"\n", "a\n", "ab\n"} {
		go io.WriteString(out, line)
		if got, err := r.ReadString('\n'); err != nil || got != line {
			t.Errorf("typed %q: %q, %v", line, got, err)
		}
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestReadInputRefusesWhatItWouldTruncate(t *testing.T) {
	if got, err := ReadInput("-", endless{}); err == nil || !strings.Contains(err.Error(), "larger than 64 MiB") {
		t.Errorf("got %d bytes and %v, want an error that names the limit", len(got), err)
	}
}
