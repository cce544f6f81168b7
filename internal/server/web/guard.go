package web

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"millrace/internal/system/textfile"
	"millrace/node/config"
	"millrace/node/host/keystore"
	"millrace/node/host/machine"
)

// guard controls access to metrics, which reveal the names of topics, groups and clients, and to profiles, which reveal memory. It
// has no say in the APIs. The zero value allows everything.
type guard struct {
	// tls is nil for plain HTTP.
	tls *tls.Config
	// credentials are digests of NAME:PASSWORD; nil disables authentication.
	credentials [][sha256.Size]byte
	// noProfiles disables profiles where TLS is the only protection.
	noProfiles bool
}

// minPassword is the minimum length of a password in millrace.http.login.file.
const minPassword = 8

// newGuard reads the millrace.http.* configs. If Kafka clients must authenticate, a non-loopback address requires
// authentication too. A keystore only encrypts: alone it is accepted with a warning, except in strict mode.
func newGuard(c Config) (guard, error) {
	fail := func(err error) (guard, error) { return guard{}, err }
	var g guard
	if file := c.Properties["millrace.http.login.file"]; file != "" {
		if err := g.readCredentials(file); err != nil {
			return fail(fmt.Errorf("millrace.http.login.file=%s: %w", file, err))
		}
	}
	if file := c.Properties["millrace.http.keystore.location"]; file != "" {
		var err error
		password := c.Properties["millrace.http.keystore.password"]
		own := keystore.Source{Location: file, Password: password, KeyPassword: password}
		if g.tls, err = machine.HTTPS(machine.ClientTLS{Own: own}, c.Log); err != nil {
			return fail(fmt.Errorf("millrace.http.keystore.location: %w", err))
		}
	}
	if g.credentials != nil || c.Open || c.Listen == "" || loopback(c.Listen) {
		return g, nil
	}
	const remedy = "set millrace.http.login.file, bind to 127.0.0.1, or accept the exposure with --http-open"
	if config.Strict(c.Properties) || (g.tls == nil && config.AsksClients(c.Properties)) {
		return fail(fmt.Errorf("%s is reachable from other machines, and without authentication exposes the names of topics, "+
			"groups and clients (millrace.http.keystore.location only encrypts): %s", c.Listen, remedy))
	}
	if g.tls != nil {
		g.noProfiles = true
		c.Log.Warn("HTTP server has TLS but no authentication; metrics are exposed: "+remedy, "address", c.Listen)
		if c.Profiles != nil {
			c.Log.Warn("--pprof disabled because the HTTP server has no authentication: "+remedy, "address", c.Listen)
		}
	}
	return g, nil
}

func (g *guard) readCredentials(file string) error {
	text, err := textfile.Load(file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\r\n")
		if line == "" || line[0] == '#' {
			continue
		}
		if name, password, ok := strings.Cut(line, ":"); !ok || name == "" || len(password) < minPassword {
			return fmt.Errorf("each line must be NAME:PASSWORD with a password of at least %d characters", minPassword)
		}
		g.credentials = append(g.credentials, sha256.Sum256([]byte(line)))
	}
	if g.credentials == nil {
		return errors.New("the file contains no users")
	}
	return nil
}

// authenticated reports whether a request has valid credentials, or needs none.
func (g *guard) authenticated(r *http.Request) bool {
	if g.credentials == nil {
		return true
	}
	name, password, _ := r.BasicAuth()
	given, found := sha256.Sum256([]byte(name+":"+password)), 0
	for _, l := range g.credentials {
		found |= subtle.ConstantTimeCompare(given[:], l[:])
	}
	return found == 1
}

// protect requires authentication for all paths except the public ones.
func (g *guard) protect(next http.Handler, public map[string]bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !g.authenticated(r) && !public[r.URL.Path] {
			w.Header().Set("WWW-Authenticate", `Basic realm="millrace", charset="UTF-8"`)
			http.Error(w, "authenticate as a user from millrace.http.login.file", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// loopback reports whether an address is reachable only from this machine.
func loopback(addr string) bool {
	name, _, err := net.SplitHostPort(addr)
	ip, parseErr := netip.ParseAddr(name)
	return err == nil && (strings.EqualFold(name, "localhost") || (parseErr == nil && ip.Unmap().IsLoopback()))
}
