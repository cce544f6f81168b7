package login

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"millrace/internal/base/claimrule"
)

// OAuth is the mechanism OAUTHBEARER.
const OAuth = "OAUTHBEARER"

// Tokens specifies the accepted bearer tokens: those that one issuer has signed for this broker.
type Tokens struct {
	Keys Keys
	// Issuer and one of Audiences must be in the token.
	Issuer    string
	Audiences []string
	// AudienceClaim, if it is azp or client_id, names the client that the token was issued to. That must be one of Audiences.
	AudienceClaim string
	// Subject is the claim that holds the user's name.
	Subject string
	Groups  GroupClaims
	// Required is what the claims must meet besides.
	Required claimrule.Rule
	// Skew is the allowed clock skew between issuer and broker.
	Skew time.Duration
	// Admit, if not nil, may refuse the user of a valid token.
	Admit func(user string, claims map[string]any) error
}

// Keys provides an issuer's signature keys.
type Keys interface {
	// Load returns the latest known keys, or nil if there are none yet.
	Load() *KeySet
	// Missing reports that a token names an unknown key. It may wait for a refresh, so Load is called again afterwards.
	Missing()
}

// signatures are the algorithms of public keys. A list keeps out "none", and a public key taken for a shared secret.
var signatures = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// bearer is OAUTHBEARER (RFC 7628). A rejected token gets the response invalidToken; the client then sends
// one byte and receives the authentication failure. Java clients expect that order.
type bearer struct{ refused string }

const invalidToken = `{"status":"invalid_token"}`

func (b *bearer) Step(w *World, message []byte) ([]byte, *Identity, *Refusal) {
	if b.refused != "" {
		return nil, nil, &Refusal{Told: invalidToken, Why: b.refused}
	}
	as, token, ok := bearerToken(string(message))
	if !ok {
		return nil, nil, malformed("first message")
	}
	who, err := w.CheckBearer(token)
	if err != nil {
		b.refused = err.Error()
		return []byte(invalidToken), nil, nil
	}
	if as != "" && as != who.User {
		return nil, nil, &Refusal{Told: otherName, Why: otherName}
	}
	return nil, who, nil
}

// CheckBearer validates a bearer token. Tokens must not be nil.
func (w *World) CheckBearer(token string) (*Identity, error) {
	who, err := w.Tokens.check(token, w.Now)
	if errors.Is(err, errUnknownKey) {
		w.Tokens.Keys.Missing()
		who, err = w.Tokens.check(token, w.Now)
	}
	return who, err
}

// bearerToken takes a client's message apart: n,a=USER,^Aauth=Bearer TOKEN^ANAME=VALUE^A^A.
func bearerToken(message string) (as, token string, ok bool) {
	header, rest, ok := strings.Cut(message, "\x01")
	parts := strings.Split(header, ",")
	rest, ended := strings.CutSuffix(rest, "\x01\x01")
	if !ok || !ended || len(parts) != 3 || (parts[0] != "n" && parts[0] != "y") || parts[2] != "" {
		return "", "", false
	}
	if parts[1] != "" {
		if as, ok = saslName(strings.TrimPrefix(parts[1], "a=")); !ok {
			return "", "", false
		}
	}
	for field := range strings.SplitSeq(rest, "\x01") {
		name, value, _ := strings.Cut(field, "=")
		if kind, value, _ := strings.Cut(value, " "); name == "auth" && strings.EqualFold(kind, "bearer") {
			token = strings.TrimSpace(value)
		}
	}
	return as, token, token != ""
}

var errUnknownKey = errors.New("the token's key is not in the JWKS")

// check says who a token is of. Errors do not repeat it.
func (t *Tokens) check(token string, now time.Time) (*Identity, error) {
	parsed, err := jwt.ParseSigned(token, signatures)
	if err != nil {
		return nil, errors.New("the token is unsigned or uses an unsupported signature algorithm")
	}
	id := parsed.Headers[0].KeyID
	keys := t.Keys.Load().find(id)
	if len(keys) == 0 {
		return nil, fmt.Errorf("%w: %.100q", errUnknownKey, id)
	}
	var known jwt.Claims
	var all map[string]any
	signer := slices.IndexFunc(keys, func(k signingKey) bool { return parsed.Claims(k.Key, &known, &all) == nil })
	if signer < 0 {
		if id == "" { // it may be signed with a key that is new
			return nil, fmt.Errorf("%w, or its signature is invalid", errUnknownKey)
		}
		return nil, errors.New("invalid token signature")
	}
	user, _ := all[t.Subject].(string)
	switch {
	case known.Expiry == nil:
		return nil, errors.New("the token has no expiration time (exp)")
	case known.IssuedAt == nil:
		return nil, errors.New("the token has no issue time (iat)")
	case strings.TrimSpace(user) == "":
		return nil, fmt.Errorf("the token has no subject (%s)", t.Subject)
	}
	expected := jwt.Expected{Issuer: t.Issuer, AnyAudience: t.Audiences, Time: now}
	if t.AudienceClaim == clientIDClaim && all["aud"] == nil {
		expected.AnyAudience = nil // checkClient requires the client instead
	}
	if err := known.ValidateWithLeeway(expected, t.Skew); err != nil {
		return nil, fmt.Errorf("invalid token claims: %w", err)
	}
	if err := t.checkClient(all, len(known.Audience)); err != nil {
		return nil, err
	}
	if err := RequireClaims(t.Required, user, all); err != nil {
		return nil, err
	}
	if t.Admit != nil {
		if err := t.Admit(user, all); err != nil {
			return nil, err
		}
	}
	groups, err := t.Groups.Read(all)
	if err != nil {
		return nil, fmt.Errorf("user %.100q: %w", user, err)
	}
	// The skew is added, or a token that is taken by it would end before its first request.
	return &Identity{User: user, Groups: groups, GroupsUnknown: t.Groups.Unknown(all),
		Expires: known.Expiry.Time().Add(t.Skew), SigningKey: keys[signer].thumbprint}, nil
}

// RequireClaims returns an error unless the verified claims of a user's token meet a rule.
func RequireClaims(rule claimrule.Rule, user string, claims map[string]any) error {
	if err := rule.Check(func(name string) any { return findClaim(claims, name) }); err != nil {
		return fmt.Errorf("user %.100q: %w", user, err)
	}
	return nil
}

// The claims that name the client of a token: an access token's (RFC 9068), and an ID token's.
const (
	clientIDClaim = "client_id"
	partyClaim    = "azp"
)

// checkClient refuses a token that was issued to another client. An ID token may omit its client if that is the only audience.
func (t *Tokens) checkClient(claims map[string]any, audiences int) error {
	implied := claims[partyClaim] == nil && audiences == 1
	needsParty := t.AudienceClaim == partyClaim && !implied
	if t.AudienceClaim != clientIDClaim && !needsParty {
		return nil
	}
	client, _ := claims[t.AudienceClaim].(string)
	if client == "" || !slices.Contains(t.Audiences, client) {
		return fmt.Errorf("the token's client (%s) is %.100q, which is not an expected audience", t.AudienceClaim, client)
	}
	return nil
}
