package login

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"

	"millrace/node/catalog"
)

// plain is PLAIN (RFC 4616): one token with names and password. It has no state.
type plain struct{}

// wrongPassword is told for a wrong password and for an unknown user.
const wrongPassword = "Authentication failed: Invalid username or password"

func (plain) Step(w *World, token []byte) ([]byte, *Identity, *Refusal) {
	refuse := func(told string) ([]byte, *Identity, *Refusal) { return nil, nil, &Refusal{Told: told, Why: told} }
	parts := bytes.SplitN(token, []byte{0}, 4)
	if len(parts) != 3 {
		return refuse(fmt.Sprintf("Invalid SASL/PLAIN response: expected 3 tokens, got %d", len(parts)))
	}
	as, user, password := string(parts[0]), string(parts[1]), string(parts[2])
	switch {
	case user == "":
		return refuse("Authentication failed: username not specified")
	case password == "":
		return refuse("Authentication failed: password not specified")
	case !w.passes(user, password):
		return nil, nil, &Refusal{Told: wrongPassword, Why: fmt.Sprintf("%s of user %.100q", wrongPassword, user)}
	case as != "" && as != user:
		return refuse(otherName)
	}
	return nil, &Identity{User: user}, nil
}

// passes checks a password. An unknown user, and a wrong password for one of sasl.jaas.config, take as long as a user of the
// catalog.
func (w *World) passes(user, password string) bool {
	if static, ok := w.Static[user]; ok && same(static, password) {
		return true
	}
	var credentials []catalog.Credential
	if u, ok := w.stored(user); ok {
		credentials = latest(u)
	}
	return w.matchesAll(user, credentials, password)
}

// matchesAll checks a password against credentials. Without any it fails, after as long as a check takes.
func (w *World) matchesAll(user string, credentials []catalog.Credential, password string) bool {
	if len(credentials) == 0 {
		c := w.madeUp(user, 0)
		return w.Verify(user, &c, password) && false
	}
	for i := range credentials {
		if !w.Verify(user, &credentials[i], password) {
			return false
		}
	}
	return true
}

// same compares in a time that tells neither the length nor the beginning.
func same(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return hmac.Equal(x[:], y[:])
}

// Matches reports whether a credential was derived from a password. Its cost is proportional to the
// credential's iteration count.
func Matches(c *catalog.Credential, password string) bool {
	made, err := NewCredential(c.Mechanism, password, c.Salt, int(c.Iterations))
	return err == nil && hmac.Equal(made.StoredKey, c.StoredKey)
}
