package web

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"time"

	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/sso"
	"millrace/node"
	"millrace/node/config"
)

// hintCookie keeps the ID token for the provider's logout. It is encrypted, because a listener may accept it as a bearer token.
var hintCookie = splitCookie{"millrace_logout_hint", endpoint.LogoutPath}

// maxHintBytes limits the session and the hint together, so that the hint does not take a request beyond the 8 KiB of common proxies.
const maxHintBytes = 2 * cookieBytes

// signOn is the console's single sign-on.
type signOn struct {
	*sso.Flow
	lifetime time.Duration
}

// newSignOn returns nil if single sign-on is off.
func newSignOn(c *Config) (*signOn, error) {
	settings, err := config.ReadSSO(c.Properties)
	if settings == nil {
		return nil, err
	}
	flow, err := sso.New(settings.OpenIDClient, endpoint.CallbackPath)
	if err != nil {
		return nil, err
	}
	if c.Listen == "" || c.APIs == APIsOff || c.Console == ConsoleOff {
		c.Log.Warn("single sign-on is configured, but this broker serves no console; only its checks of bearer tokens apply")
	} else if err := Console.Check(); err != nil {
		return nil, fmt.Errorf("%s: %w", config.SSOIssuer, err)
	}
	return &signOn{flow, settings.Session}, nil
}

// OffersSignOn implements endpoint.Server.
func (s *Server) OffersSignOn() bool { return s.signOn != nil }

// requireSignOn needs both: a server can be attached to a broker with other properties.
func (s *Server) requireSignOn() error {
	if err := s.Broker().Gateway().RequireSignOn(); err != nil {
		return err
	}
	if s.signOn == nil {
		return errors.New("single sign-on is not configured for this server")
	}
	return nil
}

// BeginSignOn implements endpoint.Server.
func (s *Server) BeginSignOn(w http.ResponseWriter, r *http.Request, next string) (string, error) {
	if err := s.requireSignOn(); err != nil {
		return "", err
	}
	to, err := s.signOn.Begin(w, r, next)
	return to, s.signOnFailure(r, err)
}

// FinishSignOn implements endpoint.Server.
func (s *Server) FinishSignOn(w http.ResponseWriter, r *http.Request) (string, error) {
	if err := s.requireSignOn(); err != nil {
		return "", err
	}
	next, err := s.signOn.Finish(w, r, func(g sso.Grant) error { return s.startSession(w, r, g) })
	return next, s.signOnFailure(r, err)
}

// signOnFailure records an error, which may be nil, and returns what the user may see: the cause of an outage names internal addresses.
func (s *Server) signOnFailure(r *http.Request, err error) error {
	if err == nil {
		return nil
	}
	s.Broker().Gateway().SignOnFailed(r.RemoteAddr, err.Error())
	if errors.Is(err, sso.ErrUnavailable) {
		return endpoint.ErrProviderUnavailable
	}
	return err
}

func (s *Server) startSession(w http.ResponseWriter, r *http.Request, g sso.Grant) error {
	gateway := s.Broker().Gateway()
	login, err := gateway.SignOn(g.Claims, g.UserInfo)
	if err != nil {
		return err
	}
	sealed, err := gateway.Seal(login, s.signOn.lifetime)
	if err != nil {
		return err
	}
	session, ok := gateway.Unseal(sealed)
	if !ok {
		return errSessionEnded
	}
	aead, err := s.hintCipher(session)
	if err != nil {
		return err
	}
	if err := sessionCookie.set(w, r, sealed, s.signOn.lifetime); err != nil {
		return err
	}
	hint := base64.RawURLEncoding.EncodeToString(aead.Seal(nil, nil, []byte(g.IDToken), nil))
	if len(sealed)+len(hint) > maxHintBytes {
		hintCookie.clear(w, r)
		return nil
	}
	return hintCookie.set(w, r, hint, s.signOn.lifetime)
}

func (s *Server) hintCipher(session *node.Login) (cipher.AEAD, error) {
	block, err := aes.NewCipher(s.Broker().Gateway().SessionKey(session))
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// idTokenOf returns the ID token with which a session began, or "".
func (s *Server) idTokenOf(r *http.Request, session *node.Login) string {
	aead, err := s.hintCipher(session)
	if err != nil {
		return ""
	}
	for _, text := range hintCookie.get(r) {
		encrypted, _ := base64.RawURLEncoding.DecodeString(text) // Open refuses what is damaged
		if token, err := aead.Open(nil, nil, encrypted, nil); err == nil {
			return string(token)
		}
	}
	return ""
}

// leaveProvider returns the page that ends the user's session at the provider, or why there is none.
func (s *Server) leaveProvider(w http.ResponseWriter, r *http.Request, session *node.Login) (string, error) {
	hintCookie.clear(w, r)
	to, err := s.signOn.LogoutURL(r.Context(), s.idTokenOf(r, session), endpoint.BaseURL(r)+endpoint.LoginPath)
	switch {
	case err != nil:
		return "", s.signOnFailure(r, fmt.Errorf("logout: %w", err))
	case to == "":
		return "", errors.New("it has no logout endpoint")
	}
	return to, nil
}
