package relay

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"millrace/internal/base/sections"
)

// Prefix begins the names of all objects of this package.
const Prefix = "relay/"

const (
	referenceVersion = 0
	keySize          = 32
	tagSize          = 16
	// maxPosition bounds the numbers in a reference, so that their sums cannot overflow.
	maxPosition = 1 << 30
)

var (
	errBadReference = errors.New("malformed reference to an object")
	errCorrupt      = errors.New("the object store returned other bytes than were uploaded")
	namePattern     = regexp.MustCompile(`^` + Prefix + `(?:[0-9a-f]{24}-(\d{16})-\d+|(\d{16})-\d+-[0-9a-f]{24})$`)
)

// objectName begins with the random part. Stores partition their load by the start of a name.
func objectName(voidAt time.Time, node int32, random [12]byte) string {
	return fmt.Sprintf("%s%x-%016d-%d", Prefix, random, max(voidAt.UnixMilli(), 0), node)
}

// VoidAt returns when an object becomes void, or false if its name is not one of this package.
func VoidAt(name string) (time.Time, bool) {
	match := namePattern.FindStringSubmatch(name)
	if match == nil {
		return time.Time{}, false
	}
	ms, err := strconv.ParseInt(match[1]+match[2], 10, 64)
	return time.UnixMilli(ms), err == nil
}

// sectionID identifies a section, and has all that is needed to read it.
type sectionID struct {
	name string
	// position and size are the range in the object. The size includes the authentication tag.
	position, size int
	key            [keySize]byte
}

// reference locates a payload in the plaintext of a section.
type reference struct {
	section        sectionID
	position, size int
}

func (f reference) encode() []byte {
	b := make([]byte, 0, 1+keySize+16+len(f.section.name))
	b = append(b, referenceVersion)
	b = append(b, f.section.key[:]...)
	for _, n := range [...]int{f.section.position, f.section.size, f.position, f.size} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return append(b, f.section.name...)
}

func decodeReference(b []byte) (f reference, err error) {
	if len(b) < 1+keySize || b[0] != referenceVersion {
		return f, errBadReference
	}
	copy(f.section.key[:], b[1:])
	fields := sections.Fields{Left: b[1+keySize:]}
	for _, n := range [...]*int{&f.section.position, &f.section.size, &f.position, &f.size} {
		value := fields.Unsigned()
		if value >= maxPosition {
			return f, errBadReference
		}
		*n = int(value)
	}
	f.section.name = string(fields.Left)
	if fields.Bad || f.size == 0 || f.position+f.size > f.section.size-tagSize {
		return f, errBadReference
	}
	return f, nil
}

// aead returns the section's cipher and nonce. A key encrypts only one message, so the nonce can be constant.
func (s *sectionID) aead() (cipher.AEAD, []byte) {
	block, _ := aes.NewCipher(s.key[:]) // fails only for a key of another size
	gcm, _ := cipher.NewGCM(block)
	return gcm, make([]byte, gcm.NonceSize())
}

// seal encrypts a section in place. Its last tagSize bytes are overwritten with the tag.
func (s *sectionID) seal(section []byte) {
	gcm, nonce := s.aead()
	gcm.Seal(section[:0], nonce, section[:len(section)-tagSize], []byte(s.name))
}

// unseal verifies a section and decrypts it in place.
func (s *sectionID) unseal(section []byte) error {
	gcm, nonce := s.aead()
	if _, err := gcm.Open(section[:0], nonce, section, []byte(s.name)); err != nil {
		return errCorrupt
	}
	return nil
}
