package security

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// httpLogins is how clients of the HTTP APIs authenticate.
type httpLogins struct {
	sasl   config.SASL
	tokens *login.Tokens
	// excluded is login.World.Excluded.
	excluded []string
	// signOn is nil without single sign-on.
	signOn *signOn
}

// initHTTPLogins takes the settings of the listener that millrace.http.listener.name names, or of the first SASL listener. Without
// one, as where Kafka clients use certificates, the users of the catalog count.
func (s *Service) initHTTPLogins(c *core.Config) (err error) {
	name := strings.TrimSpace(c.Properties[core.HTTPListenerConfig])
	l := &core.Listener{SASL: config.SASL{Mechanisms: []string{login.Plain}}}
	i := slices.IndexFunc(c.Listeners, func(l core.Listener) bool {
		return l.Protocol.Login() && (name == "" || strings.EqualFold(name, l.Name))
	})
	switch {
	case i >= 0:
		l = &c.Listeners[i]
	case name != "":
		return fmt.Errorf("%w: %s=%s: there is no SASL listener of that name", core.ErrConfig, core.HTTPListenerConfig, name)
	}
	if s.http.signOn, err = newSignOn(c, l); err != nil {
		return fmt.Errorf("%w: %w", core.ErrConfig, err)
	}
	s.http.sasl, s.http.tokens, s.http.excluded = l.SASL, s.bearerTokens(l), s.excludedUsers(l)
	return nil
}

// Login is the result of authentication over HTTP. It is immutable.
type Login struct {
	identity login.Identity
	source   login.Source
	// stamp is Service.stamp at the time of authentication.
	stamp string
	// session identifies the session that the login was unsealed from, or is "". issued is when that began, in Unix milliseconds.
	session string
	issued  int64
}

// Principal returns the name that ACLs match, such as User:alice.
func (l *Login) Principal() string { return userPrincipal(l.identity.User) }

// Principals returns the user's principal, then those of its groups.
func (l *Login) Principals() []string { return l.identity.Principals() }

// Token returns the ID of the delegation token that was used, or "".
func (l *Login) Token() string { return l.identity.Token }

// Expires returns when the login expires, or zero for a password that is not part of a session.
func (l *Login) Expires() time.Time { return l.identity.Expires }

// SignedOn reports whether the login came from single sign-on.
func (l *Login) SignedOn() bool { return l.source == login.SignedOn }

// ErrAuthentication is all that a client learns about rejected credentials, so that it cannot tell which users exist.
var ErrAuthentication = errors.New("authentication failed: invalid user name, password or token")

func (s *Service) httpWorld() login.World {
	return login.World{Image: s.broker.Store.Catalog(), Static: s.http.sasl.Users, Tokens: s.http.tokens, TokenKey: s.tokenSetting("secret.key"),
		Excluded: s.http.excluded, Now: s.broker.Host.Clock.Wall()}
}

// Authenticate verifies a password, or a bearer token if name is empty. A failure is counted, audited and delayed as over SASL.
func (s *Service) Authenticate(remote, name, secret string) (*Login, error) {
	var (
		who    *login.Identity
		source login.Source
		err    error
	)
	w, mechanism := s.httpWorld(), login.OAuth
	w.Verify = s.passwords.verify
	switch {
	case name != "":
		mechanism = login.Plain
		who, source, err = w.CheckPassword(s.http.sasl.Mechanisms, name, secret)
	case w.Tokens == nil:
		err = errors.New("a bearer token was sent, but the listener does not enable OAUTHBEARER")
	default:
		who, err = w.CheckBearer(secret)
	}
	if err != nil {
		s.broker.HTTPAuthenticationFailed(remote, mechanism, err.Error())
		s.delayFailure()
		return nil, ErrAuthentication
	}
	l := &Login{identity: *who, source: source}
	l.stamp = s.stamp(&w, l)
	return l, nil
}

// Valid reports whether a login still holds: it has neither expired nor been logged out, its password has neither changed nor
// been deleted, and its token's key has not been withdrawn.
func (s *Service) Valid(l *Login) bool {
	w := s.httpWorld()
	if !l.identity.Expires.IsZero() && !w.Now.Before(l.identity.Expires) {
		return false
	}
	if loggedOut(w.Image, l) {
		return false
	}
	if l.source == login.NoPassword {
		return w.Tokens != nil && !s.lacksSigningKey(l)
	}
	return l.stamp != "" && l.stamp == s.stamp(&w, l)
}

// lacksSigningKey reports whether a login comes from a bearer token whose key is not among the issuer's known keys. A
// login that names no key lasts until its token expires.
func (s *Service) lacksSigningKey(l *Login) bool {
	key := l.identity.SigningKey
	return key != "" && s.http.tokens != nil && !s.http.tokens.Keys.Load().Has(key)
}

// stamp returns a value that changes when a login must end, or "" if it has no basis any more.
func (s *Service) stamp(w *login.World, l *Login) string {
	switch {
	case l.source == login.NoPassword && w.Tokens != nil: // a session does not keep its token's claims
		return w.Tokens.Required.String() + w.Tokens.Groups.Exempt.String()
	case !l.SignedOn():
		return w.Stamp(&l.identity, l.source)
	case s.http.signOn == nil || s.refusesProviderUser(l.identity.User):
		return ""
	}
	return s.http.signOn.stamp
}
