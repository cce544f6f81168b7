// Package backupkey reads the key files of backups, for the CLI and the broker alike.
package backupkey

import (
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"strings"

	"millrace/internal/system/textfile"
)

// minLength is the length of the shortest key. It is not stretched, so it must be random and not a password.
const minLength = 32

// Read derives the AES-256 key from a key file. It returns nil if the name is empty.
func Read(file string) ([]byte, error) {
	if file == "" {
		return nil, nil
	}
	text, err := textfile.Load(file)
	if err != nil {
		return nil, err
	}
	secret := strings.Join(strings.Fields(string(text)), "")
	if len(secret) < minLength {
		return nil, fmt.Errorf("the key in %s has fewer than %d characters", file, minLength)
	}
	return hkdf.Key(sha256.New, []byte(secret), nil, "millrace backup", 32)
}
