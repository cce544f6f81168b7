package sso

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"net/http"
	"strings"
	"time"

	"millrace/internal/server/web/endpoint"
)

const (
	attemptLifetime = 15 * time.Minute
	// maxNextBytes keeps the cookies of several attempts within the limits on request headers.
	maxNextBytes = 512
)

// attempt is a login in progress. next is the page to show afterwards.
type attempt struct{ seed, next string }

func newAttempt(next string) attempt {
	if len(next) > maxNextBytes {
		next = ""
	}
	return attempt{rand.Text(), next}
}

func (a attempt) derive(purpose string) string {
	digest := sha256.Sum256([]byte(purpose + " " + a.seed))
	return base64.RawURLEncoding.EncodeToString(digest[:])
}

func (a attempt) state() string    { return a.derive("state") }
func (a attempt) nonce() string    { return a.derive("nonce") }
func (a attempt) verifier() string { return a.derive("verifier") }

// cookieName differs between attempts, so that logins in two tabs do not overwrite each other.
func cookieName(state string) string { return "millrace_sso_" + state[:min(len(state), 8)] }

// setCookie stores the attempt, or deletes it if lifetime is negative. SameSite is Lax, because the provider's redirect comes from
// another site.
func (a attempt) setCookie(w http.ResponseWriter, r *http.Request, callbackPath string, lifetime time.Duration) {
	c := &http.Cookie{Name: cookieName(a.state()), Path: endpoint.PathPrefix(r) + callbackPath, MaxAge: int(lifetime.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: endpoint.HTTPS(r)}
	if lifetime > 0 {
		c.Value = a.seed + "." + base64.RawURLEncoding.EncodeToString([]byte(a.next))
	}
	http.SetCookie(w, c)
}

// findAttempt returns the browser's attempt with a state.
func findAttempt(r *http.Request, state string) (attempt, bool) {
	for _, c := range r.CookiesNamed(cookieName(state)) {
		seed, encoded, _ := strings.Cut(c.Value, ".")
		next, err := base64.RawURLEncoding.DecodeString(encoded)
		a := attempt{seed, string(next)}
		if err == nil && subtle.ConstantTimeCompare([]byte(a.state()), []byte(state)) == 1 {
			return a, true
		}
	}
	return attempt{}, false
}
