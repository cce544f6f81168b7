package security

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// renewDelegationToken extends a token's expiry, up to its maximum lifetime.
func (s *Service) renewDelegationToken(c *core.Request, q *wire.RenewDelegationTokenRequest) wire.Message {
	a := wire.NewRenewDelegationTokenResponse()
	if a.ErrorCode = tokensAllowed(c); a.ErrorCode != wire.ErrNone {
		a.ExpiryTimestampMs = noTime
		return a
	}
	now := s.broker.Host.Clock.Wall().UnixMilli()
	t, ended, code := s.ownToken(c, q.Hmac, now)
	if ended { // as in Kafka, which says so to everybody
		code = wire.ErrDelegationTokenExpired
	}
	a.ErrorCode = code
	if code != wire.ErrNone {
		return a
	}
	t.Expires = min(t.Greatest, after(now, shorter(s.tokenTime("expiry.time.ms"), q.RenewPeriodMs)))
	command := catalog.SetToken{Token: t, Now: s.broker.Store.AgreedWall().UnixMilli()}
	if a.ErrorCode = changeToken(c, command); a.ErrorCode == wire.ErrNone {
		a.ExpiryTimestampMs = t.Expires
	}
	return a
}
