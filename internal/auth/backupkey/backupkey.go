// Package backupkey reads the key files of backups, for the CLI and the broker alike.
package backupkey

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"millrace/internal/system/textfile"
)

// minLength is the length of the shortest key. It is not stretched, so it must be random and not a password.
const minLength = 32

// Read derives the AES-256 key from a key file. It returns nil if the name is empty.
func Read(file string) ([]byte, error) {
	if file == "" {
		return nil, nil
	}
	raw, err := textfile.ReadRaw(file)
	if err != nil {
		return nil, err
	}
	// A key may be binary. One that is text apart from NUL bytes would silently differ from the same key in UTF-8.
	text, err := io.ReadAll(textfile.NewReader(bytes.NewReader(raw)))
	if err == nil && utf8.Valid(text) && bytes.Contains(text, []byte{0}) {
		err = fmt.Errorf("the key %w", textfile.ErrNUL)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	secret := strings.Join(strings.Fields(string(text)), "")
	if len(secret) < minLength {
		return nil, fmt.Errorf("the key in %s has fewer than %d characters", file, minLength)
	}
	return hkdf.Key(sha256.New, []byte(secret), nil, "millrace backup", 32)
}
