package web

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node"
	"millrace/node/access"
)

const (
	maxCachedLogins = 4096
	// loginCacheAge is the time between two full checks. Every request checks for a changed password or a withdrawn key.
	loginCacheAge = time.Minute
)

var (
	errNoCredentials = errors.New("this cluster requires authentication: send a cluster user's name and password (Basic) or a token (Bearer)")
	errSessionEnded  = errors.New("the session has ended: log in again")
	errAuthorization = errors.New("the Authorization header is neither Basic with a user name nor Bearer")
)

// authenticate sets the user of a request, or responds 401.
func (f *front) authenticate(x *exchange) bool {
	s, r := f.s, x.request
	if f.relayed {
		return x.adoptRelayedUser()
	}
	x.who = access.Unknown(r.RemoteAddr)
	if !s.secured {
		return true
	}
	login, err := s.loginOf(r)
	if err != nil {
		x.response.Header().Set("WWW-Authenticate", `Basic realm="millrace cluster", charset="UTF-8"`)
		x.response.Header().Set(adminapi.InstanceHeader, s.instance)
		return x.refuse(http.StatusUnauthorized, err.Error())
	}
	x.login, x.who.Principals, x.who.Token = login, login.Principals(), login.Token()
	return true
}

// loginOf verifies the Authorization header, or without one the session cookie.
func (s *Server) loginOf(r *http.Request) (*node.Login, error) {
	gateway, header := s.Broker().Gateway(), r.Header.Get("Authorization")
	if header == "" {
		return s.sessionOf(r)
	}
	key, login := s.logins.get(header)
	if login != nil && gateway.Valid(login) {
		return login, nil
	}
	name, secret, _ := r.BasicAuth()
	if scheme, token, _ := strings.Cut(header, " "); strings.EqualFold(scheme, "Bearer") {
		secret = strings.TrimSpace(token)
	} else if name == "" {
		return nil, errAuthorization
	}
	login, err := gateway.Authenticate(r.RemoteAddr, name, secret)
	if err == nil {
		s.logins.put(key, login)
	}
	return login, err
}

// loginCache spares a key derivation or a signature check on each request. It holds salted digests of Authorization headers.
type loginCache struct {
	once    sync.Once
	salt    string
	mu      sync.RWMutex
	entries map[[sha256.Size]byte]cachedLogin
}

type cachedLogin struct {
	login *node.Login
	since time.Time
}

func (c *loginCache) get(header string) (key [sha256.Size]byte, _ *node.Login) {
	c.once.Do(func() { c.salt, c.entries = rand.Text(), map[[sha256.Size]byte]cachedLogin{} })
	key = sha256.Sum256([]byte(c.salt + header))
	c.mu.RLock()
	defer c.mu.RUnlock()
	if e := c.entries[key]; e.login != nil && time.Since(e.since) < loginCacheAge {
		return key, e.login
	}
	return key, nil
}

func (c *loginCache) put(key [sha256.Size]byte, login *node.Login) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for other := range c.entries {
		if len(c.entries) < maxCachedLogins {
			break
		}
		delete(c.entries, other)
	}
	c.entries[key] = cachedLogin{login, time.Now()}
}
