package security

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// saslHandshake begins a login, or another one before the session ends (KIP-368).
//
// Versions: behind version 0 come bare tokens, behind 1 the requests SaslAuthenticate.
func (s *Service) saslHandshake(c *core.Request, q *wire.SaslHandshakeRequest) func() wire.Message {
	a := wire.NewSaslHandshakeResponse()
	l, now := sessionOf(c.Client), s.sessionClock()
	if l == nil || l.authenticated && !l.mayReauthenticate(c.Version, now) {
		a.ErrorCode = wire.ErrIllegalSaslState
		return respond(c, a)
	}
	if l.exchange != nil {
		a.ErrorCode = wire.ErrIllegalSaslState
		return s.rejectClient(c, a)
	}
	a.Mechanisms = l.sasl.Mechanisms
	if !slices.Contains(a.Mechanisms, q.Mechanism) {
		a.ErrorCode = wire.ErrUnsupportedSaslMechanism
		s.broker.AuthenticationFailed(c.Connection, q.Mechanism, "the listener does not enable the mechanism "+q.Mechanism)
		return s.rejectClient(c, a)
	}
	l.exchange = login.New(q.Mechanism)
	if l.authenticated {
		l.again = now
		if q.Mechanism != l.mechanism {
			l.exchange = login.Refuse("SASL mechanism '" + q.Mechanism + "' requested by client is not supported for re-authentication of mechanism '" + l.mechanism + "'")
		}
		return respond(c, a)
	}
	l.mechanism = q.Mechanism
	if c.Version == 0 {
		l.raw = true
		c.Connection.Tokens()
	}
	return respond(c, a)
}

// mayReauthenticate says whether a client that has logged in can do so again: if its session ends, and not all the time.
func (a *saslSession) mayReauthenticate(version int16, now host.Instant) bool {
	return a.ends != host.Never && version > 0 && (a.again == 0 || now.Sub(a.again) >= minReauthInterval)
}

// respond is the second stage of a call whose answer is known.
func respond(c *core.Request, a wire.Message) func() wire.Message {
	return func() wire.Message { return a }
}

// rejectClient is answers for a client that could not log in: it hears so after a pause, and the connection closes.
func (s *Service) rejectClient(c *core.Request, a wire.Message) func() wire.Message {
	sessionOf(c.Client).failed, c.CloseAfterResponse = true, true
	return func() wire.Message {
		s.delayFailure()
		return a
	}
}
