package security

import (
	"crypto/hmac"
	"math"
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// Helpers for the delegation token APIs, 38 to 41.

// noTime is the timestamp in responses to clients that may not use tokens, as in Kafka.
const noTime = -1

// tokensAllowed checks that the client is authenticated, and not with a delegation token.
func tokensAllowed(c *core.Request) wire.ErrorCode {
	if c.Broker.ListenerOf(c.Connection).Protocol == config.Plaintext || c.Principal.User() == access.Anonymous || c.Principal.Token != "" {
		return wire.ErrDelegationTokenRequestNotAllowed
	}
	return wire.ErrNone
}

// tokensUnavailable returns an error if tokens are disabled, because there is no secret key.
func (s *Service) tokensUnavailable() wire.ErrorCode {
	if s.tokenSetting("secret.key") == "" {
		return wire.ErrDelegationTokenAuthDisabled
	}
	return wire.ErrNone
}

// tokenSetting and tokenTime read the configs with the prefix delegation.token.
func (s *Service) tokenSetting(name string) string {
	return config.Layers{Static: s.broker.Static}.String("delegation.token." + name)
}

func (s *Service) tokenTime(name string) int64 {
	return config.Layers{Static: s.broker.Static}.Int("delegation.token." + name)
}

// after returns now + ms, saturating.
func after(now, ms int64) int64 { return now + min(ms, math.MaxInt64-now) }

// shorter returns ms, or the requested duration if that is positive and shorter.
func shorter(ms, asked int64) int64 {
	if asked > 0 {
		return min(ms, asked)
	}
	return ms
}

// tokenValid reports whether a token was issued with the current secret key. Changing the key invalidates all tokens.
func (s *Service) tokenValid(t *catalog.Token) bool {
	key := s.tokenSetting("secret.key")
	return key != "" && hmac.Equal(t.Secret, login.TokenSecret(key, t.ID))
}

// ownToken finds a token by its secret, for its owner or a renewer, with Kafka's error codes. ended is set for a token that has
// expired but still exists.
func (s *Service) ownToken(c *core.Request, secret []byte, now int64) (t catalog.Token, ended bool, code wire.ErrorCode) {
	if code = s.tokensUnavailable(); code != wire.ErrNone {
		return t, false, code
	}
	image, failed := c.LinearizableCatalog(c.ChangeDeadline(0))
	if failed.Error != wire.ErrNone {
		return t, false, failed.Error
	}
	found, ok := image.TokenOf(secret)
	if !ok || !s.tokenValid(found) {
		return t, false, wire.ErrDelegationTokenNotFound
	}
	ended = found.Expires < now
	if user := c.Principal.User(); user != found.Owner && !slices.Contains(found.Renewers, user) {
		return *found, ended, wire.ErrDelegationTokenOwnerMismatch
	}
	return *found, ended, wire.ErrNone
}

// changeToken commits a change of a token. The caller has authorized it.
func changeToken(c *core.Request, command catalog.SetToken) wire.ErrorCode {
	defer c.EndWait(c.BeginWait())
	before := c.Broker.Store.Catalog()
	result := c.Broker.Store.Change(command, c.ChangeDeadline(0))
	c.AuditCommand(before, command, result)
	return result.Error
}
