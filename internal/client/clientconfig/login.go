package clientconfig

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"golang.org/x/oauth2"

	"millrace/internal/auth/openid"
)

const (
	defaultScopes = "openid,profile,email,offline_access"
	// refreshMargin is how long before its expiry an access token is replaced.
	refreshMargin = 30 * time.Second
)

// Login gets a person's tokens from an OpenID Connect provider, stores them, and refreshes them.
type Login struct {
	// Issuer is the provider's URL.
	Issuer string

	loginOptions
	client *openid.Client
	store  tokenStore
}

// LoginError is a failure to get an access token. It does not wrap its cause, which a Kafka client would take for a broker's and retry.
type LoginError struct {
	Reason string
	// Required is set if only a new login helps, and unset if the provider may recover.
	Required bool
}

func (e *LoginError) Error() string { return e.Reason }

// provider returns the provider's endpoints. A secret is sent in the form: the device flow has the client's ID there in any case,
// and providers refuse a request that identifies its client in two ways.
func (l *Login) provider(ctx context.Context) (*openid.Provider, error) {
	shared, err := l.client.Discover(ctx)
	if err != nil {
		return nil, err
	}
	p := *shared
	p.OAuth.Endpoint.AuthStyle = oauth2.AuthStyleInParams
	return &p, nil
}

// LogIn calls show with the page that the user must visit and the code to confirm there, which only the device flow has. It waits
// for the login, and stores the tokens. refreshable reports whether the provider has granted a refresh token.
func (l *Login) LogIn(ctx context.Context, show func(page, code string)) (refreshable bool, err error) {
	p, err := l.provider(ctx)
	if err != nil {
		return false, err
	}
	flow := l.deviceFlow
	if l.redirect != nil {
		flow = l.browserFlow
	}
	tokens, err := flow(l.client.Context(ctx), p.OAuth, show)
	if err != nil {
		return false, err
	}
	if err := l.selectToken(tokens); err != nil {
		return false, err
	}
	unlock, err := l.store.lock(ctx)
	if err != nil {
		return false, err
	}
	defer unlock()
	return tokens.RefreshToken != "", l.store.save(tokens)
}

func explainGrant(err error) *LoginError {
	if reason, refused := openid.Refused(err); refused {
		return &LoginError{"the identity provider refused the login: " + reason, true}
	}
	return &LoginError{fmt.Sprintf("the identity provider is not available: %.300s", err), false}
}

// validFor reports whether an access token lasts for some time. One without a known expiry does.
func validFor(t *oauth2.Token, d time.Duration) bool {
	return t.Expiry.IsZero() || time.Until(t.Expiry) > d
}

// isFresh reports whether an access token needs no refresh yet. A short-lived one is used for half its life: a refresh for each
// connection would risk that a command exits before it has stored the next refresh token.
func isFresh(t *oauth2.Token) bool {
	if t.ExpiresIn > 0 {
		return validFor(t, min(refreshMargin, time.Duration(t.ExpiresIn)*time.Second/2))
	}
	return validFor(t, refreshMargin)
}

// accessToken returns the stored token, after refreshing it if it is about to expire.
func (l *Login) accessToken(ctx context.Context) (string, error) {
	t, err := l.store.load()
	if err != nil {
		return "", err
	}
	if isFresh(t) {
		return t.AccessToken, nil
	}
	fresh, err := l.refresh(ctx)
	switch {
	case err == nil:
		return fresh.AccessToken, nil
	case validFor(t, 0):
		return t.AccessToken, nil
	}
	return "", err
}

// refresh holds the lock, because a provider that rotates refresh tokens revokes the login when one is used twice.
func (l *Login) refresh(ctx context.Context) (*oauth2.Token, error) {
	unlock, err := l.store.lock(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	t, err := l.store.load()
	switch {
	case err != nil || isFresh(t):
		return t, err
	case t.RefreshToken == "":
		return nil, &LoginError{"the login at " + l.Issuer + " has expired", true}
	}
	p, err := l.provider(ctx)
	if err != nil {
		return nil, explainGrant(err)
	}
	// A cancelled request could use up the refresh token and lose its successor.
	t, err = p.OAuth.TokenSource(l.client.Context(context.WithoutCancel(ctx)), &oauth2.Token{RefreshToken: t.RefreshToken}).Token()
	if err != nil {
		return nil, explainGrant(err)
	}
	if err := l.selectToken(t); err != nil {
		return nil, err
	}
	return t, l.store.save(t)
}

// Logout is the result of Login.LogOut.
type Logout struct {
	// LoggedIn reports whether there were tokens to delete.
	LoggedIn bool
	// AccessExpires is until when brokers accept a copy of the access token. It is zero if that is unknown.
	AccessExpires time.Time
	// NotRevoked is why a copy of the refresh token stays valid, or nil.
	NotRevoked error
}

// ErrNoRevocation is Logout.NotRevoked for a provider without a revocation endpoint.
var ErrNoRevocation = errors.New("the provider has no revocation endpoint")

// LogOut deletes the stored tokens, and asks the provider to revoke the refresh token.
func (l *Login) LogOut(ctx context.Context) (Logout, error) {
	unlock, err := l.store.lock(ctx)
	if err != nil {
		return Logout{}, err
	}
	defer unlock()
	t, unreadable := l.store.load()
	existed, err := l.store.remove()
	switch {
	case err != nil || !existed:
		return Logout{}, err
	case unreadable != nil:
		return Logout{LoggedIn: true, NotRevoked: unreadable}, nil
	case t.RefreshToken == "":
		return Logout{LoggedIn: true, AccessExpires: t.Expiry}, nil
	}
	return Logout{LoggedIn: true, AccessExpires: t.Expiry, NotRevoked: l.revoke(ctx, t.RefreshToken)}, nil
}

// revoke implements RFC 7009.
func (l *Login) revoke(ctx context.Context, refreshToken string) error {
	p, err := l.provider(ctx)
	if err != nil {
		return err
	}
	if p.RevocationURL == "" {
		return ErrNoRevocation
	}
	form := url.Values{"token": {refreshToken}, "token_type_hint": {"refresh_token"}, "client_id": {p.OAuth.ClientID}}
	if p.OAuth.ClientSecret != "" {
		form.Set("client_secret", p.OAuth.ClientSecret)
	}
	response, err := l.client.HTTP().PostForm(p.RevocationURL, form)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("the provider responded with %s", response.Status)
	}
	return nil
}
