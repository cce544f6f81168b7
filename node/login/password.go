package login

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"millrace/node/catalog"
)

// Source is where a password is kept.
type Source int8

// The sources. Session cookies contain the numbers.
const (
	NoPassword   Source = 0 // a bearer token
	StaticUser   Source = 1 // sasl.jaas.config
	StoredUser   Source = 2 // the catalog
	TokenAsLogin Source = 3 // the HMAC of a delegation token, whose ID is the user name
	SignedOn     Source = 4 // an OpenID Connect provider
)

// CheckPassword verifies a name and a password that arrive in clear, as in HTTP Basic authentication. It accepts what one of the
// SASL mechanisms would accept.
func (w *World) CheckPassword(mechanisms []string, name, password string) (*Identity, Source, error) {
	var scram []catalog.Mechanism
	for _, m := range []catalog.Mechanism{catalog.SCRAMSHA256, catalog.SCRAMSHA512} {
		if slices.Contains(mechanisms, MechanismName(m)) {
			scram = append(scram, m)
		}
	}
	plain := slices.Contains(mechanisms, Plain)
	if !plain && len(scram) == 0 {
		return nil, 0, fmt.Errorf("the listener enables no mechanism with passwords, for user %.100q", name)
	}
	if static, ok := w.Static[name]; ok && plain && password != "" && same(static, password) {
		return &Identity{User: name}, StaticUser, nil
	}
	if t, ok := w.validToken(name); ok && len(scram) > 0 && same(base64.StdEncoding.EncodeToString(t.Secret), password) {
		return &Identity{User: strings.TrimPrefix(t.Owner, "User:"), Token: t.ID}, TokenAsLogin, nil
	}
	var credentials []catalog.Credential
	if u, ok := w.stored(name); ok {
		credentials = latest(u)
		if !plain && len(scram) == 1 {
			credentials = nil
			if i := slices.IndexFunc(u.Credentials, func(c catalog.Credential) bool { return c.Mechanism == scram[0] }); i >= 0 {
				credentials = u.Credentials[i : i+1]
			}
		}
	}
	if !w.matchesAll(name, credentials, password) || password == "" {
		return nil, 0, fmt.Errorf("invalid user name or password of user %.100q", name)
	}
	return &Identity{User: name}, StoredUser, nil
}

// Stamp returns a value that changes with the password of an identity, or "" if the password no longer exists. It is secret.
func (w *World) Stamp(who *Identity, source Source) string {
	switch source {
	case StaticUser:
		return w.Static[who.User]
	case StoredUser:
		var stamp []byte
		if u, ok := w.stored(who.User); ok {
			for i := range u.Credentials {
				stamp = append(stamp, u.Credentials[i].StoredKey...)
			}
		}
		return string(stamp)
	case TokenAsLogin:
		if t, ok := w.validToken(who.Token); ok {
			return string(t.Secret)
		}
	}
	return ""
}
