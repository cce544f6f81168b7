package clientconfig

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/oauth2"

	"millrace/internal/auth/openid"
)

// redirectHost is where the redirect is awaited, whatever localhost resolves to.
const redirectHost = "127.0.0.1"

// browserFlow is the authorization code flow with a redirect to loopback (RFC 8252), for providers without the device flow.
func (l *Login) browserFlow(ctx context.Context, client oauth2.Config, show func(page, code string)) (*oauth2.Token, error) {
	listener, err := net.Listen("tcp", net.JoinHostPort(redirectHost, l.redirect.Port()))
	if err != nil {
		return nil, fmt.Errorf("%s: %v", ssoRedirect, err) // not wrapped, or it would be reported as a broker's network error
	}
	callback := redirectHandler{state: rand.Text(), responses: make(chan url.Values, 1)}
	server := &http.Server{Handler: callback, ReadTimeout: openid.Timeout, WriteTimeout: openid.Timeout}
	defer listener.Close()
	defer server.Close()
	go server.Serve(listener)

	verifier := oauth2.GenerateVerifier()
	client.RedirectURL = l.redirect.String()
	show(client.AuthCodeURL(callback.state, l.parameters(verifier)...), "")
	var response url.Values
	select {
	case response = <-callback.responses:
	case <-time.After(loginTime):
		return nil, &LoginError{"the login was not completed in time", true}
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	switch {
	case response.Has("iss") && response.Get("iss") != l.Issuer: // RFC 9207
		return nil, &LoginError{"the response is from another issuer", true}
	case response.Has("error"):
		return nil, &LoginError{"the identity provider refused the login: " + openid.Reason(response.Get("error"), response.Get("error_description")), true}
	}
	tokens, err := client.Exchange(ctx, response.Get("code"), oauth2.VerifierOption(verifier))
	if err != nil {
		return nil, explainGrant(err)
	}
	return tokens, nil
}

// redirectHandler passes on the first request with the login's state. Any page in the user's browser can send other requests.
type redirectHandler struct {
	state     string
	responses chan url.Values
}

func (h redirectHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	if query.Get("state") != h.state {
		http.Error(w, "This request does not belong to the current login.", http.StatusBadRequest)
		return
	}
	// The page is complete before the flow goes on, and closes the server.
	const page = "You can close this page. The terminal shows the result of the login.\n"
	w.Header().Set("Content-Length", fmt.Sprint(len(page)))
	fmt.Fprint(w, page)
	http.NewResponseController(w).Flush()
	select {
	case h.responses <- query:
	default:
	}
}
