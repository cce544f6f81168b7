package backupkey

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"millrace/internal/system/textfile"
)

func TestKeyFiles(t *testing.T) {
	read := func(content string) ([]byte, error) {
		file := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return Read(file)
	}
	plain, wide := strings.Repeat("a", 64), strings.Repeat("a\x00", 64)
	want, err := read(plain)
	if err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{plain + "\r\n", "\ufeff" + plain, "\xff\xfe" + wide} {
		if got, err := read(content); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%q: got %x, %v, want %x", content, got, err, want)
		}
	}
	if _, err := read(wide); !errors.Is(err, textfile.ErrNUL) {
		t.Errorf("UTF-16 without a byte-order mark: got %v, want %v", err, textfile.ErrNUL)
	}
	if got, err := read(strings.Repeat("\x80\x00", 32)); err != nil || len(got) != 32 {
		t.Errorf("a binary key: got %x, %v, want 32 bytes", got, err)
	}
}
