package web

import (
	"errors"
	"net/http"
	"time"

	"millrace/internal/server/web/endpoint"
	"millrace/node"
)

// sessionLifetime applies to sessions from a password or a bearer token.
const sessionLifetime = 8 * time.Hour

var sessionCookie = splitCookie{"millrace_session", "/"}

// sessionOf returns the login of the session cookie.
func (s *Server) sessionOf(r *http.Request) (*node.Login, error) {
	texts := sessionCookie.get(r)
	for _, text := range texts {
		if login, ok := s.Broker().Gateway().Unseal(text); ok {
			return login, nil
		}
	}
	if len(texts) > 0 {
		return nil, errSessionEnded
	}
	return nil, errNoCredentials
}

// LogIn implements endpoint.Server.
func (s *Server) LogIn(w http.ResponseWriter, r *http.Request, name, secret string) error {
	if !s.Secured() {
		return errors.New("this cluster has no authentication")
	}
	gateway := s.Broker().Gateway()
	login, err := gateway.Authenticate(r.RemoteAddr, name, secret)
	if err != nil {
		return err
	}
	sealed, err := gateway.Seal(login, sessionLifetime)
	if err != nil {
		return err
	}
	return sessionCookie.set(w, r, sealed, sessionLifetime)
}

// LogOut implements endpoint.Server.
func (s *Server) LogOut(w http.ResponseWriter, r *http.Request) (out endpoint.Logout) {
	sessionCookie.clear(w, r)
	login, err := s.sessionOf(r)
	if err != nil {
		return out
	}
	out.Expires, out.NotRecorded = login.Expires(), s.Broker().Gateway().LogOut(login)
	if login.SignedOn() && s.signOn != nil {
		out.ProviderURL, out.ProviderRemains = s.leaveProvider(w, r, login)
	}
	return out
}
