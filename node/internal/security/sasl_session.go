package security

import (
	"fmt"
	"time"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// saslSession implements core.SASLSession. It belongs to the connection's read task.
type saslSession struct {
	service *Service
	sasl    *config.SASL
	tokens  *login.Tokens
	// excluded is login.World.Excluded.
	excluded []string
	// exchange is the authentication in progress, or nil. mechanism is that of the last one.
	exchange  login.Exchange
	mechanism string
	// authenticated is set after a success. failed is set after a failure, and rejects all further requests.
	authenticated, failed bool
	// raw is set while tokens arrive without request headers.
	raw bool
	// ends is when the session expires; again is when the last re-authentication started.
	ends, again host.Instant
}

func (s *Service) newSession(l *core.Listener) core.SASLSession {
	return &saslSession{service: s, sasl: &l.SASL, tokens: s.bearerTokens(l), excluded: s.excludedUsers(l)}
}

// sessionOf returns the client's session, or nil on a listener without SASL.
func sessionOf(k *core.Client) *saslSession {
	a, _ := k.SASL.(*saslSession)
	return a
}

// minReauthInterval is the minimum time between re-authentications, as in Kafka.
const minReauthInterval = time.Second

// Admit implements core.SASLSession.
func (a *saslSession) Admit(key int16) error {
	now := a.service.sessionClock()
	switch {
	case a.failed:
		return fmt.Errorf("authentication has failed")
	case key == wire.KeySaslHandshake:
		return nil
	case a.exchange != nil && key != wire.KeySaslAuthenticate:
		return fmt.Errorf("authentication is in progress")
	case a.exchange == nil && !a.authenticated && key != wire.KeyApiVersions:
		return fmt.Errorf("the client is not authenticated")
	case a.exchange == nil && a.authenticated && now >= a.ends:
		return fmt.Errorf("the SASL session has expired without re-authentication")
	}
	return nil
}

// sessionClock is the clock for session expiry. It is monotonic, since the wall clock may jump.
func (s *Service) sessionClock() host.Instant { return s.broker.Host.Clock.Now() }

// saslResult is the result of one SASL token.
type saslResult struct {
	challenge []byte
	// lifetime is that of the new session; 0 if it is unlimited or authentication is incomplete.
	lifetime time.Duration
	// failure is the error message, or "" on success and while the exchange continues.
	failure string
}

// saslStep processes one SASL token. Later requests use the resulting principal.
func (s *Service) saslStep(c *server.Connection, k *core.Client, token []byte) saslResult {
	b := s.broker
	a := sessionOf(k)
	world := &login.World{Image: b.Store.Catalog(), Static: a.sasl.Users, Tokens: a.tokens, TokenKey: s.tokenSetting("secret.key"),
		Excluded: a.excluded, Now: b.Host.Clock.Wall(), Nonce: s.passwords.nonce, Verify: s.passwords.verify}
	answer, who, refusal := a.exchange.Step(world, token)
	if refusal == nil && who != nil && a.authenticated && k.Principal.User() != userPrincipal(who.User) {
		told := fmt.Sprintf("Cannot change principals during re-authentication from User.%s: User.%s", k.Principal.User()[len("User:"):], who.User)
		refusal = &login.Refusal{Told: told, Why: told}
	}
	switch {
	case refusal != nil:
		a.failed = true
		b.AuthenticationFailed(c, a.mechanism, refusal.Why)
		if refusal.Told == "" {
			refusal.Told = fmt.Sprintf("Authentication failed during %s due to invalid credentials with SASL mechanism %s", a.attempt(), a.mechanism)
		}
		return saslResult{failure: refusal.Told}
	case who == nil:
		return saslResult{challenge: answer}
	}
	k.Principal = &access.Who{Principals: who.Principals(), Host: k.Principal.Host, Token: who.Token}
	a.exchange, a.authenticated, a.raw, a.ends = nil, true, false, host.Never
	lifetime := a.lifetime(who, world.Now)
	if lifetime > 0 {
		a.ends = s.sessionClock().Add(lifetime)
	}
	c.Known()
	return saslResult{challenge: answer, lifetime: lifetime}
}

func userPrincipal(name string) string { return "User:" + name }

func (a *saslSession) attempt() string {
	if a.authenticated {
		return "re-authentication"
	}
	return "authentication"
}

// lifetime returns the session lifetime: the shorter of the listener's limit and the credential's validity, and at least a
// millisecond, since 0 is unlimited.
func (a *saslSession) lifetime(who *login.Identity, now time.Time) time.Duration {
	longest := a.sasl.Sessions[a.mechanism]
	if who.Expires.IsZero() {
		return longest
	}
	left := max(who.Expires.Sub(now), time.Millisecond)
	if longest > 0 {
		return min(longest, left)
	}
	return left
}

// bearerTokens returns the listener's validation rules for OAUTHBEARER, or nil.
func (s *Service) bearerTokens(l *core.Listener) *login.Tokens {
	o := l.SASL.OAuth
	if o == nil {
		return nil
	}
	t := &login.Tokens{Keys: l.Keys, Issuer: o.Issuer, Audiences: o.Audiences, AudienceClaim: o.AudienceClaim, Subject: o.Subject, Skew: o.Skew,
		Groups: groupClaims(o), Required: o.Required}
	if s.http.signOn != nil {
		t.Admit = func(user string, claims map[string]any) error { return s.admitBearer(o, user, claims) }
	}
	return t
}

func groupClaims(o *config.OAuthTokens) login.GroupClaims {
	return login.GroupClaims{Names: o.GroupClaims, Delimiter: o.GroupDelimiter, Required: o.GroupsRequired,
		Exempt: o.GroupsExempt}
}
