package catalog

import (
	"crypto/hmac"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// Token is a delegation token (KIP-48), whose holder authenticates as its owner. Principals have the form
// "User:bob", and times are Unix milliseconds.
type Token struct {
	ID               string
	Owner, Requester string
	Renewers         []string
	// Issued is the issue time, Expires the expiry time unless the token is renewed, and Greatest the end of
	// its maximum lifetime.
	Issued, Greatest, Expires int64
	// Secret is the value that the holder presents. Credentials are derived from it as from a password.
	Secret      []byte
	Credentials []Credential
}

// SetToken creates, updates or removes a token.
type SetToken struct {
	Token       Token
	New, Remove bool
	// Now is the proposer's wall clock, by which long-expired tokens are removed.
	Now int64
}

// forgetTokens is how long after their end tokens are kept, in milliseconds: the clocks of brokers differ.
const forgetTokens = 3_600_000

// TokenOf finds the token with a secret.
func (i *Image) TokenOf(secret []byte) (*Token, bool) {
	for _, t := range i.Tokens.All {
		if hmac.Equal(t.Secret, secret) {
			return t, true
		}
	}
	return nil, false
}

func (i *Image) setToken(c SetToken) Result {
	id := ordered.String(c.Token.ID)
	if _, ok := i.Tokens.Get(id); ok == c.New {
		return refuse(wire.ErrDelegationTokenNotFound, "the delegation token no longer exists")
	}
	for _, t := range i.Tokens.All {
		if t.Expires < c.Now-forgetTokens {
			i.Tokens = i.Tokens.Delete(ordered.String(t.ID))
		}
	}
	if c.Remove {
		i.Tokens = i.Tokens.Delete(id)
	} else {
		i.Tokens = i.Tokens.Set(id, &c.Token)
	}
	return Result{}
}

func (SetToken) kind() byte { return kindSetToken }

func (c SetToken) put(w *writer) {
	c.Token.put(w)
	w.bool(c.New)
	w.bool(c.Remove)
	w.int(c.Now)
}

func getSetToken(r *reader) SetToken {
	return SetToken{Token: *getToken(r), New: r.bool(), Remove: r.bool(), Now: r.Signed()}
}

func (t *Token) put(w *writer) {
	w.string(t.ID)
	w.string(t.Owner)
	w.string(t.Requester)
	putList(w, t.Renewers, (*writer).string)
	w.int(t.Issued)
	w.int(t.Greatest)
	w.int(t.Expires)
	w.string(string(t.Secret))
	putList(w, t.Credentials, putCredential)
}

func getToken(r *reader) *Token {
	return &Token{
		ID: r.string(), Owner: r.string(), Requester: r.string(), Renewers: getList(r, (*reader).string),
		Issued: r.Signed(), Greatest: r.Signed(), Expires: r.Signed(), Secret: []byte(r.string()), Credentials: getList(r, getCredential),
	}
}
