package login

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"

	"millrace/node/catalog"
)

// Kafka's names of the mechanisms.
const (
	Plain       = "PLAIN"
	SCRAMSHA256 = "SCRAM-SHA-256"
	SCRAMSHA512 = "SCRAM-SHA-512"
)

// MechanismName returns Kafka's name for a SCRAM mechanism, or "" if it is unknown.
func MechanismName(m catalog.Mechanism) string {
	switch m {
	case catalog.SCRAMSHA256:
		return SCRAMSHA256
	case catalog.SCRAMSHA512:
		return SCRAMSHA512
	}
	return ""
}

// The limits on the iteration count of a new credential, as in Kafka.
const (
	LeastIterations = 4096
	MaxIterations   = 16384
)

// hashOf is the hash function of a mechanism; the caller has seen that there is one of that number.
func hashOf(m catalog.Mechanism) func() hash.Hash {
	if m == catalog.SCRAMSHA512 {
		return sha512.New
	}
	return sha256.New
}

func mac(h func() hash.Hash, key []byte, text ...[]byte) []byte {
	m := hmac.New(h, key)
	for _, t := range text {
		m.Write(t)
	}
	return m.Sum(nil)
}

func digest(h func() hash.Hash, b []byte) []byte {
	d := h()
	d.Write(b)
	return d.Sum(nil)
}

// NewCredential derives the credential for a password. It takes about a microsecond per five iterations.
func NewCredential(m catalog.Mechanism, password string, salt []byte, iterations int) (catalog.Credential, error) {
	if MechanismName(m) == "" {
		return catalog.Credential{}, fmt.Errorf("unknown SCRAM mechanism %d", m)
	}
	salted, err := saltPassword(m, password, salt, iterations)
	if err != nil {
		return catalog.Credential{}, err
	}
	return FromSalted(m, salted, salt, iterations), nil
}

func saltPassword(m catalog.Mechanism, password string, salt []byte, iterations int) ([]byte, error) {
	h := hashOf(m)
	return pbkdf2.Key(h, password, salt, iterations, h().Size())
}

// FromSalted derives the credential from a salted password, which clients send instead of the password. The
// salted password is as sensitive as the password, and is not stored.
func FromSalted(m catalog.Mechanism, salted, salt []byte, iterations int) catalog.Credential {
	h := hashOf(m)
	return catalog.Credential{
		Mechanism: m, Iterations: int32(iterations), Salt: salt,
		StoredKey: digest(h, mac(h, salted, []byte("Client Key"))), ServerKey: mac(h, salted, []byte("Server Key")),
	}
}
