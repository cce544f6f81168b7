package security

import (
	"encoding/base64"
	"io"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/login"
)

// createDelegationToken creates a token with which its holder authenticates as its owner.
//
// Versions: 3 can create one for another principal.
func (s *Service) createDelegationToken(c *core.Request, q *wire.CreateDelegationTokenRequest) wire.Message {
	a := wire.NewCreateDelegationTokenResponse()
	a.TokenRequesterPrincipalType, a.TokenRequesterPrincipalName, _ = strings.Cut(c.Principal.User(), ":")
	a.PrincipalType, a.PrincipalName = a.TokenRequesterPrincipalType, a.TokenRequesterPrincipalName
	if name := core.StringValue(q.OwnerPrincipalName); name != "" {
		a.PrincipalType, a.PrincipalName = core.StringValue(q.OwnerPrincipalType), name
	}
	a.IssueTimestampMs, a.ExpiryTimestampMs, a.MaxTimestampMs = noTime, noTime, noTime
	if a.ErrorCode = tokensAllowed(c); a.ErrorCode != wire.ErrNone {
		return a
	}
	now := s.broker.Host.Clock.Wall().UnixMilli()
	t := catalog.Token{Owner: a.PrincipalType + ":" + a.PrincipalName, Requester: c.Principal.User(), Issued: now}
	if t.Owner == t.Requester && s.escapesGroups(c.Principal) {
		a.ErrorCode = wire.ErrDelegationTokenRequestNotAllowed
		return a
	}
	mayForOwner := core.On(access.User, access.CreateTokens, t.Owner)
	if t.Owner != t.Requester && !c.Authorized(mayForOwner) {
		a.ErrorCode = wire.ErrDelegationTokenAuthorizationFailed
		return a
	}
	if t.Renewers, a.ErrorCode = renewers(a.PrincipalType, q.Renewers); a.ErrorCode != wire.ErrNone {
		return a
	}
	a.IssueTimestampMs, a.ExpiryTimestampMs, a.MaxTimestampMs = 0, 0, 0
	if a.ErrorCode = s.tokensUnavailable(); a.ErrorCode != wire.ErrNone {
		return a
	}
	t.Greatest = after(now, shorter(s.tokenTime("max.lifetime.ms"), q.MaxLifetimeMs))
	t.Expires = min(t.Greatest, after(now, s.tokenTime("expiry.time.ms")))
	if err := s.generateToken(&t); err != nil {
		s.broker.Host.Log.Error("failed to generate a delegation token", "error", err)
		a.ErrorCode = wire.ErrUnknownServerError
		return a
	}
	command := catalog.SetToken{Token: t, New: true, Now: s.broker.Store.AgreedWall().UnixMilli()}
	if t.Owner == t.Requester {
		a.ErrorCode = changeToken(c, command)
	} else {
		a.ErrorCode = c.ChangeCatalog(command, c.ChangeDeadline(0), mayForOwner).Error
	}
	if a.ErrorCode == wire.ErrNone {
		a.IssueTimestampMs, a.ExpiryTimestampMs, a.MaxTimestampMs, a.TokenId, a.Hmac = t.Issued, t.Expires, t.Greatest, t.ID, t.Secret
	}
	return a
}

// escapesGroups reports whether a delegation token, which has no groups, could free its owner of a group's deny ACL.
func (s *Service) escapesGroups(owner *access.Who) bool {
	if owner.GroupsUnknown() && len(owner.Groups()) == 1 {
		rules := s.broker.Rules
		subjectToACLs := rules != nil && !slices.Contains(rules.SuperUsers, owner.User())
		return subjectToACLs && s.broker.Store.Catalog().Entries.DeniesGroups()
	}
	return len(owner.Groups()) > 0
}

// renewers returns the principals that may renew a token. Only users authenticate, so owners and renewers must be users. Kafka
// also issues tokens for Group:kim, which then authenticate as User:kim.
func renewers(owner string, asked []wire.CreateDelegationTokenRequestCreatableRenewers) ([]string, wire.ErrorCode) {
	var list []string
	for _, r := range asked {
		if r.PrincipalType != "User" {
			return nil, wire.ErrInvalidPrincipalType
		}
		list = append(list, userPrincipal(r.PrincipalName))
	}
	if owner != "User" {
		return nil, wire.ErrInvalidPrincipalType
	}
	return list, wire.ErrNone
}

// generateToken generates the id, the secret and the SCRAM credentials of a token.
func (s *Service) generateToken(t *catalog.Token) (err error) {
	b := s.broker
	var id, salt [16]byte
	if _, err := io.ReadFull(b.Host.Secure, id[:]); err != nil {
		return err
	}
	if _, err := io.ReadFull(b.Host.Secure, salt[:]); err != nil {
		return err
	}
	t.ID = base64.RawURLEncoding.EncodeToString(id[:])
	t.Secret = login.TokenSecret(s.tokenSetting("secret.key"), t.ID)
	password := base64.StdEncoding.EncodeToString(t.Secret)
	for _, mechanism := range []catalog.Mechanism{catalog.SCRAMSHA256, catalog.SCRAMSHA512} {
		var made catalog.Credential
		b.Host.Tasks.Compute("login", login.LeastIterations*computePerIteration, func() {
			made, err = login.NewCredential(mechanism, password, salt[:], login.LeastIterations)
		})
		if err != nil {
			return err
		}
		t.Credentials = append(t.Credentials, made)
	}
	return nil
}
