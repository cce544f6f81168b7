package security

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"hash/fnv"
	"io"
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// passwordCache remembers verified passwords, and generates nonces. Any task may use it.
type passwordCache struct {
	host host.Host
	key  [32]byte
	// verified is indexed by a hash of the user name. A collision replaces the older entry.
	verified []*host.Snapshot[verifiedPassword]
}

// verifiedPassword is valid while the credential is unchanged.
type verifiedPassword struct {
	credential *catalog.Credential
	mac        []byte
}

// passwordCacheSize is how many are remembered.
const passwordCacheSize = 1024

func newPasswordCache(h host.Host, listeners []core.Listener) (*passwordCache, error) {
	l := &passwordCache{host: h}
	if !slices.ContainsFunc(listeners, func(l core.Listener) bool { return l.Protocol.Login() }) {
		return l, nil
	}
	if _, err := io.ReadFull(h.Secure, l.key[:]); err != nil {
		return nil, fmt.Errorf("generate the key of the password cache: %w", err)
	}
	for range passwordCacheSize {
		l.verified = append(l.verified, host.NewSnapshot[verifiedPassword](h.Tasks, nil))
	}
	return l, nil
}

// nonce generates 24 printable characters. If the random source fails, it returns "" and authentication fails.
func (l *passwordCache) nonce() string {
	var b [18]byte
	if _, err := io.ReadFull(l.host.Secure, b[:]); err != nil {
		l.host.Log.Error("failed to generate a nonce", "error", err)
		return ""
	}
	return base64.RawStdEncoding.EncodeToString(b[:])
}

// verify is login.Matches with a cache. A match takes a millisecond, and many clients may reconnect at once.
func (l *passwordCache) verify(user string, c *catalog.Credential, password string) bool {
	if l.verified == nil { // no listener uses SASL
		return l.matches(c, password)
	}
	m := hmac.New(sha256.New, l.key[:])
	fmt.Fprintf(m, "%d %s %s", len(user), user, password)
	mac := m.Sum(nil)
	h := fnv.New32a()
	fmt.Fprintf(h, "%d %s", c.Mechanism, user)
	place := l.verified[h.Sum32()%passwordCacheSize]
	if p := place.Load(); p != nil && p.credential == c && hmac.Equal(p.mac, mac) {
		return true
	}
	right := l.matches(c, password)
	if right {
		place.Store(&verifiedPassword{c, mac})
	}
	return right
}

func (l *passwordCache) matches(c *catalog.Credential, password string) (right bool) {
	l.host.Tasks.Compute("login", int(c.Iterations)*computePerIteration, func() { right = login.Matches(c, password) })
	return right
}

// computePerIteration is the cost of an iteration, as Tasks.Compute counts it.
const computePerIteration = 256
