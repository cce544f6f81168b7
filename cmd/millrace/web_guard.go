package main

import (
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"

	"millrace/cmd/internal/textfile"
	"millrace/node/config"
	"millrace/node/host/keystore"
	"millrace/node/host/machine"
)

// webGuard is who may see what the HTTP side tells: names of topics, groups and clients, and profiles show memory. Its zero value
// lets everybody see it.
type webGuard struct {
	// tls is nil for plain HTTP.
	tls *tls.Config
	// logins are digests of NAME:PASSWORD; nil means that nobody is asked.
	logins [][sha256.Size]byte
	// noProfiles overrides --pprof where TLS is the only protection.
	noProfiles bool
}

// guardOf reads what the properties say about the HTTP side. Once clients must say who they are, an address that other machines
// reach needs a login, too. A keystore encrypts but authenticates nobody: alone it is accepted with a warning, except in strict mode.
func guardOf(p setup, log *slog.Logger) (*webGuard, error) {
	fail := func(err error) (*webGuard, error) { return nil, usageError{err, "millrace start"} }
	g := &webGuard{}
	if file := p.config.Properties["millrace.http.login.file"]; file != "" {
		if err := g.readLogins(file); err != nil {
			return fail(fmt.Errorf("millrace.http.login.file=%s: %w", file, err))
		}
	}
	if file := p.config.Properties["millrace.http.keystore.location"]; file != "" {
		var err error
		password := p.config.Properties["millrace.http.keystore.password"]
		own := keystore.Source{Location: file, Password: password, KeyPassword: password}
		if g.tls, err = machine.HTTPS(machine.ClientTLS{Own: own}, log); err != nil {
			return fail(fmt.Errorf("millrace.http.keystore.location: %w", err))
		}
	}
	if g.logins != nil || p.httpOpen || loopback(p.http) {
		return g, nil
	}
	const remedy = "set millrace.http.login.file, bind to 127.0.0.1, or accept the exposure with --http-open"
	if config.Strict(p.config.Properties) || g.tls == nil && config.AsksClients(p.config.Properties) {
		return fail(fmt.Errorf("--http %s: this address is reachable from other machines, and without authentication exposes the names of topics, "+
			"groups and clients (millrace.http.keystore.location only encrypts): %s", p.http, remedy))
	}
	if g.tls != nil {
		g.noProfiles = true
		log.Warn("HTTP server has TLS but no authentication; metrics are exposed: "+remedy, "address", p.http)
		if p.profiles {
			log.Warn("--pprof disabled because the HTTP server has no authentication: "+remedy, "address", p.http)
		}
	}
	return g, nil
}

func (g *webGuard) readLogins(file string) error {
	text, err := textfile.Load(file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\r\n")
		if line == "" || line[0] == '#' {
			continue
		}
		if name, password, ok := strings.Cut(line, ":"); !ok || name == "" || len(password) < leastSecret {
			return fmt.Errorf("each line must be NAME:PASSWORD with a password of at least %d characters", leastSecret)
		}
		g.logins = append(g.logins, sha256.Sum256([]byte(line)))
	}
	if g.logins == nil {
		return errors.New("the file contains no users")
	}
	return nil
}

// knows says that a request comes with a login, or that none is needed.
func (g *webGuard) knows(r *http.Request) bool {
	if g.logins == nil {
		return true
	}
	name, password, _ := r.BasicAuth()
	given, found := sha256.Sum256([]byte(name+":"+password)), 0
	for _, l := range g.logins {
		found |= subtle.ConstantTimeCompare(given[:], l[:])
	}
	return found == 1
}

// handler asks for a login before everything but what probes need: they get an answer, and no words.
func (g *webGuard) handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if !g.knows(r) && r.URL.Path != "/healthz" && r.URL.Path != "/readyz" {
			rw.Header().Set("WWW-Authenticate", `Basic realm="millrace", charset="UTF-8"`)
			http.Error(rw, "authenticate as a user from millrace.http.login.file", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(rw, r)
	})
}

// tellReady answers a probe that has not logged in.
func tellReady(rw http.ResponseWriter, ready bool) {
	if !ready {
		http.Error(rw, "not ready; authenticate for details", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(rw, "ready")
}

// loopback says that only this machine reaches an address.
func loopback(addr string) bool {
	name, _, err := net.SplitHostPort(addr)
	ip, parseErr := netip.ParseAddr(name)
	return err == nil && (strings.EqualFold(name, "localhost") || parseErr == nil && ip.Unmap().IsLoopback())
}

// scheme is that of the HTTP side's addresses.
func (w *web) scheme() string {
	if w.guard.tls != nil {
		return "https"
	}
	return "http"
}
