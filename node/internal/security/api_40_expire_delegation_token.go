package security

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// expireDelegationToken sets a token to expire after a period. A negative period deletes the token, even if it has expired.
func (s *Service) expireDelegationToken(c *core.Request, q *wire.ExpireDelegationTokenRequest) wire.Message {
	a := wire.NewExpireDelegationTokenResponse()
	if a.ErrorCode = tokensAllowed(c); a.ErrorCode != wire.ErrNone {
		a.ExpiryTimestampMs = noTime
		return a
	}
	now := s.broker.Host.Clock.Wall().UnixMilli()
	t, ended, code := s.ownToken(c, q.Hmac, now)
	remove := q.ExpiryTimePeriodMs < 0
	if code == wire.ErrNone && ended && !remove {
		code = wire.ErrDelegationTokenExpired
	}
	a.ErrorCode = code
	if code != wire.ErrNone {
		return a
	}
	t.Expires = min(t.Greatest, after(now, max(0, q.ExpiryTimePeriodMs)))
	command := catalog.SetToken{Token: t, Remove: remove, Now: s.broker.Store.AgreedWall().UnixMilli()}
	if a.ErrorCode = changeToken(c, command); a.ErrorCode == wire.ErrNone {
		a.ExpiryTimestampMs = t.Expires
	}
	return a
}
