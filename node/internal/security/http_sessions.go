package security

import (
	"bytes"
	"compress/flate"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/node/login"
)

// A sealed session is a MAC and a payload, in base64. The payload is a session as JSON, followed by the user's groups, if there are
// any, as deflated JSON. A release that knows no groups rejects such a payload.

// session is the readable part of a session cookie. The user name is bytes, because JSON would replace invalid UTF-8.
type session struct {
	User    []byte       `json:"u"`
	Token   string       `json:"t,omitempty"`
	Source  login.Source `json:"s"`
	Expires int64        `json:"e"`
	Issued  int64        `json:"i"`
	// Nonce makes the MAC unique, so that it identifies the session.
	Nonce []byte `json:"n"`
	// SigningKey is that of a pasted bearer token.
	SigningKey string `json:"k,omitempty"`
	// GroupsUnknown is nil in a session that release 0.7.0 has sealed.
	GroupsUnknown *bool `json:"g,omitempty"`
}

// groupsUnknown reports whether a session's user may be in other groups than the given ones. Release 0.7.0 sealed a
// missing claim like an empty one.
func (c *session) groupsUnknown(groups []string) bool {
	if c.GroupsUnknown != nil {
		return *c.GroupsUnknown
	}
	fromToken := c.Source == login.NoPassword || c.Source == login.SignedOn
	return fromToken && len(groups) == 0
}

// Seal returns a text from which every broker of the cluster restores the login, for at most lifetime.
func (s *Service) Seal(l *Login, lifetime time.Duration) (string, error) {
	w := s.httpWorld()
	expires := w.Now.Add(lifetime)
	if own := l.identity.Expires; !own.IsZero() && own.Before(expires) {
		expires = own
	}
	c := session{[]byte(l.identity.User), l.identity.Token, l.source, expires.UnixMilli(), w.Now.UnixMilli(), make([]byte, 9),
		l.identity.SigningKey, &l.identity.GroupsUnknown}
	if _, err := io.ReadFull(s.broker.Host.Secure, c.Nonce); err != nil {
		return "", err
	}
	payload, err := json.Marshal(c)
	if err != nil {
		return "", err
	}
	if len(l.identity.Groups) > 0 {
		if payload, err = appendGroups(payload, l.identity.Groups); err != nil {
			return "", err
		}
	}
	return base64.RawURLEncoding.EncodeToString(append(sessionMAC(&w, payload, l.stamp), payload...)), nil
}

func appendGroups(payload []byte, groups []string) ([]byte, error) {
	out := bytes.NewBuffer(payload)
	deflater, err := flate.NewWriter(out, flate.BestCompression)
	if err != nil {
		return nil, err
	}
	err = errors.Join(json.NewEncoder(deflater).Encode(groups), deflater.Close())
	return out.Bytes(), err
}

// Unseal restores a login that is still valid.
func (s *Service) Unseal(text string) (*Login, bool) {
	w := s.httpWorld()
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(sealed) < sha256.Size || w.Image.LoginSecret == [32]byte{} {
		return nil, false
	}
	mac, payload := sealed[:sha256.Size], sealed[sha256.Size:]
	var c session
	decoder := json.NewDecoder(bytes.NewReader(payload))
	if decoder.Decode(&c) != nil {
		return nil, false
	}
	who := login.Identity{User: string(c.User), Token: c.Token, Expires: time.UnixMilli(c.Expires), SigningKey: c.SigningKey}
	l := &Login{identity: who, source: c.Source, issued: c.Issued}
	l.stamp = s.stamp(&w, l)
	if !hmac.Equal(mac, sessionMAC(&w, payload, l.stamp)) {
		return nil, false
	}
	if groups := payload[decoder.InputOffset():]; len(groups) > 0 { // inflated only now that they are known to be the cluster's
		if json.NewDecoder(flate.NewReader(bytes.NewReader(groups))).Decode(&l.identity.Groups) != nil {
			return nil, false
		}
	}
	l.identity.GroupsUnknown = c.groupsUnknown(l.identity.Groups)
	id := sha256.Sum256(mac)
	l.session = base64.RawURLEncoding.EncodeToString(id[:12])
	if s.lacksSigningKey(l) {
		w.Tokens.Keys.Missing() // the broker that sealed the session may know a newer key
	}
	if !s.Valid(l) {
		return nil, false
	}
	return l, true
}

// SessionKey returns 32 secret bytes that belong to an unsealed login. Only brokers can compute them.
func (s *Service) SessionKey(l *Login) []byte {
	m := hmac.New(sha256.New, s.broker.Store.Catalog().LoginSecret[:])
	m.Write([]byte("millrace http session key " + l.session))
	return m.Sum(nil)
}

// sessionMAC covers the stamp, so a new password ends the session. Its key is derived, because SCRAM shows clients other values that
// are computed from the login secret; their inputs begin with a small counter, never with this label.
func sessionMAC(w *login.World, payload []byte, stamp string) []byte {
	key := hmac.New(sha256.New, w.Image.LoginSecret[:])
	key.Write([]byte("millrace http session"))
	m := hmac.New(sha256.New, key.Sum(nil))
	fmt.Fprintf(m, "%d %s%s", len(payload), payload, stamp)
	return m.Sum(nil)
}
