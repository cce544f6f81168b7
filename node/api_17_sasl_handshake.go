package node

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/login"
)

// saslHandshake begins a login, or another one before the session ends (KIP-368).
//
// Versions: behind version 0 come bare tokens, behind 1 the requests SaslAuthenticate.
func saslHandshake(b *Broker, c *call, q *wire.SaslHandshakeRequest) func() wire.Message {
	a := wire.NewSaslHandshakeResponse()
	l, now := c.client.login, b.sessionClock()
	if l == nil || l.known && !l.mayAgain(c.Version, now) {
		a.ErrorCode = wire.ErrIllegalSaslState
		return c.answers(a)
	}
	if l.exchange != nil {
		a.ErrorCode = wire.ErrIllegalSaslState
		return c.sendsAway(a)
	}
	a.Mechanisms = l.sasl.Mechanisms
	if !slices.Contains(a.Mechanisms, q.Mechanism) {
		a.ErrorCode = wire.ErrUnsupportedSaslMechanism
		b.loginFailed(c.Connection, q.Mechanism, "the listener does not enable the mechanism "+q.Mechanism)
		return c.sendsAway(a)
	}
	l.exchange = login.New(q.Mechanism)
	if l.known {
		l.again = now
		if q.Mechanism != l.mechanism {
			l.exchange = login.Refuse("SASL mechanism '" + q.Mechanism + "' requested by client is not supported for re-authentication of mechanism '" + l.mechanism + "'")
		}
		return c.answers(a)
	}
	l.mechanism = q.Mechanism
	if c.Version == 0 {
		l.bare = true
		c.Connection.Tokens()
	}
	return c.answers(a)
}

// mayAgain says whether a client that has logged in can do so again: if its session ends, and not all the time.
func (a *admission) mayAgain(version int16, now host.Instant) bool {
	return a.ends != host.Never && version > 0 && (a.again == 0 || now.Sub(a.again) >= betweenLogins)
}

// answers is the second stage of a call whose answer is known.
func (c *call) answers(a wire.Message) func() wire.Message { return func() wire.Message { return a } }

// sendsAway is answers for a client that could not log in: it hears so after a pause, and the connection closes.
func (c *call) sendsAway(a wire.Message) func() wire.Message {
	c.client.login.failed, c.last = true, true
	return func() wire.Message {
		pauseLogin(c.broker)
		return a
	}
}
