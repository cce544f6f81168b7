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

// Delegation tokens: what APIs 38 to 41 share.

// noTime is the time in answers to who can have no tokens, as in Kafka.
const noTime = -1

// tokensAllowed is the error of who can have no delegation token: one must have said who he is, and not by such a token.
func tokensAllowed(c *core.Request) wire.ErrorCode {
	if c.Broker.ListenerOf(c.Connection).Protocol == config.Plaintext || c.Principal.User() == access.Anonymous || c.Principal.Token != "" {
		return wire.ErrDelegationTokenRequestNotAllowed
	}
	return wire.ErrNone
}

// tokensUnavailable is the error of a cluster that has no delegation tokens: without a secret key, or below their level.
func (s *Service) tokensUnavailable() wire.ErrorCode {
	switch {
	case s.tokenSetting("secret.key") == "":
		return wire.ErrDelegationTokenAuthDisabled
	case s.broker.Store.Level() < catalog.LevelOf(catalog.SetToken{}):
		return wire.ErrUnsupportedVersion
	}
	return wire.ErrNone
}

// tokenSetting and tokenTime are configs that begin with delegation.token.
func (s *Service) tokenSetting(name string) string {
	return config.Layers{Static: s.broker.Static}.String("delegation.token." + name)
}

func (s *Service) tokenTime(name string) int64 {
	return config.Layers{Static: s.broker.Static}.Int("delegation.token." + name)
}

// after is a time after now; it saturates.
func after(now, ms int64) int64 { return now + min(ms, math.MaxInt64-now) }

// shorter is a time that a client may shorten.
func shorter(ms, asked int64) int64 {
	if asked > 0 {
		return min(ms, asked)
	}
	return ms
}

// tokenValid says that a token is of the secret key that the broker has now. With another key no older token is taken.
func (s *Service) tokenValid(t *catalog.Token) bool {
	key := s.tokenSetting("secret.key")
	return key != "" && hmac.Equal(t.Secret, login.TokenSecret(key, t.ID))
}

// ownToken finds the token with a secret, for its owner and those who may renew it. The error is NONE, or what Kafka says.
// ended is for tokens that are there although they have ended.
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

// changeToken changes a token for who has the right to.
func changeToken(c *core.Request, command catalog.SetToken) wire.ErrorCode {
	defer c.EndWait(c.BeginWait())
	before := c.Broker.Store.Catalog()
	result := c.Broker.Store.Change(command, c.ChangeDeadline(0))
	c.AuditCommand(before, command, result)
	return result.Error
}
