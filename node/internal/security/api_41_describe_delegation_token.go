package security

import (
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// describeDelegationToken lists the tokens with which some principals have to do, or all, that the client may see. The answer holds their secrets, so
// without an authorizer everybody sees his own only; Kafka shows them all.
func (s *Service) describeDelegationToken(c *core.Request, q *wire.DescribeDelegationTokenRequest) wire.Message {
	a := wire.NewDescribeDelegationTokenResponse()
	if a.ErrorCode = tokensAllowed(c); a.ErrorCode != wire.ErrNone {
		return a
	}
	if a.ErrorCode = s.tokensUnavailable(); a.ErrorCode != wire.ErrNone {
		return a
	}
	now := s.broker.Host.Clock.Wall().UnixMilli()
	for _, t := range c.LatestCatalog().Tokens.All {
		asked := q.Owners == nil || slices.ContainsFunc(q.Owners, func(o wire.DescribeDelegationTokenRequestOwner) bool {
			return involved(o.PrincipalType+":"+o.PrincipalName, t)
		})
		if asked && t.Expires >= now && s.tokenValid(t) && (involved(c.Principal.User(), t) || !c.Unrestricted() &&
			c.Allowed(core.On(access.DelegationToken, access.Describe, t.ID), core.On(access.User, access.DescribeTokens, t.Owner))) {
			a.Tokens = append(a.Tokens, describeToken(t))
		}
	}
	return a
}

// involved says that somebody owns a token, has made it or may renew it. Kafka shows it to him, and finds it by his name.
func involved(user string, t *catalog.Token) bool {
	return user == t.Owner || user == t.Requester || slices.Contains(t.Renewers, user)
}

func describeToken(t *catalog.Token) wire.DescribeDelegationTokenResponseDescribedDelegationToken {
	d := wire.NewDescribeDelegationTokenResponseDescribedDelegationToken()
	d.PrincipalType, d.PrincipalName, _ = strings.Cut(t.Owner, ":")
	d.TokenRequesterPrincipalType, d.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
	d.IssueTimestamp, d.ExpiryTimestamp, d.MaxTimestamp, d.TokenId, d.Hmac = t.Issued, t.Expires, t.Greatest, t.ID, t.Secret
	for _, r := range t.Renewers {
		kind, name, _ := strings.Cut(r, ":")
		d.Renewers = append(d.Renewers, wire.DescribeDelegationTokenResponseDescribedDelegationTokenRenewer{PrincipalType: kind, PrincipalName: name})
	}
	return d
}
