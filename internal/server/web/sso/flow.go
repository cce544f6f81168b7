package sso

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"millrace/internal/auth/openid"
	"millrace/internal/server/web/endpoint"
	"millrace/node/config"
)

// maxWaiting limits the requests that wait for the provider, so that one that hangs leaves the server's other requests to password users.
const maxWaiting = 16

// ErrUnavailable matches the errors of a provider that gave no usable response. All others mean that a login was refused.
var ErrUnavailable = errors.New("the identity provider is not available")

// Flow logs users in at one provider. It is safe for concurrent use.
type Flow struct {
	settings config.OpenIDClient
	client   *openid.Client
	// callbackPath is the server's path to which the provider redirects.
	callbackPath string
	waiting      chan struct{}
}

// New validates the settings. It does not contact the provider.
func New(settings config.OpenIDClient, callbackPath string) (*Flow, error) {
	client, err := openid.New(settings)
	if err != nil {
		return nil, err
	}
	return &Flow{settings, client, callbackPath, make(chan struct{}, maxWaiting)}, nil
}

// withProvider runs a step that may wait for the provider.
func (f *Flow) withProvider(ctx context.Context, step func(context.Context, *openid.Provider) error) error {
	select {
	case f.waiting <- struct{}{}:
		defer func() { <-f.waiting }()
	default:
		return fmt.Errorf("%w: %d requests are waiting for it", ErrUnavailable, maxWaiting)
	}
	ctx, cancel := context.WithTimeout(f.client.Context(ctx), openid.Timeout)
	defer cancel()
	p, err := f.client.Discover(ctx)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	return step(ctx, p)
}

func (f *Flow) oauth(r *http.Request, p *openid.Provider) *oauth2.Config {
	c := p.OAuth
	c.RedirectURL = endpoint.BaseURL(r) + f.callbackPath
	return &c
}

// Begin starts a login, and returns the provider's page to send the browser to. Finish will return next.
func (f *Flow) Begin(w http.ResponseWriter, r *http.Request, next string) (to string, err error) {
	err = f.withProvider(r.Context(), func(_ context.Context, p *openid.Provider) error {
		a := newAttempt(next)
		a.setCookie(w, r, f.callbackPath, attemptLifetime)
		to = f.oauth(r, p).AuthCodeURL(a.state(), oidc.Nonce(a.nonce()), oauth2.S256ChallengeOption(a.verifier()))
		return nil
	})
	return to, err
}

// Grant is what the provider has confirmed about a user.
type Grant struct {
	IDToken string
	Claims  map[string]any
	// UserInfo asks the provider for further claims. It returns none if the provider has no userinfo endpoint.
	UserInfo func() (map[string]any, error)
}

// Finish handles the provider's redirect, and calls admit if the ID token is valid. The browser supplies next, so the caller must
// check it.
func (f *Flow) Finish(w http.ResponseWriter, r *http.Request, admit func(Grant) error) (next string, err error) {
	query := r.URL.Query()
	a, found := findAttempt(r, query.Get("state"))
	if !found {
		return "", fmt.Errorf("this login did not begin in this browser, or began more than %d minutes ago", attemptLifetime/time.Minute)
	}
	a.setCookie(w, r, f.callbackPath, -time.Second)
	switch {
	case query.Has("iss") && query.Get("iss") != f.settings.Issuer: // RFC 9207
		return a.next, errors.New("the response is from another issuer")
	case query.Has("error"):
		return a.next, errors.New("the identity provider refused the login: " + openid.Reason(query.Get("error"), query.Get("error_description")))
	}
	return a.next, f.withProvider(r.Context(), func(ctx context.Context, p *openid.Provider) error {
		tokens, err := f.oauth(r, p).Exchange(ctx, query.Get("code"), oauth2.VerifierOption(a.verifier()))
		if reason, refused := openid.Refused(err); refused {
			return errors.New("the identity provider refused the authorization code: " + reason)
		}
		if err != nil {
			return fmt.Errorf("%w: %.300s", ErrUnavailable, err)
		}
		g, err := f.verify(ctx, p, tokens, a.nonce())
		if err != nil {
			return fmt.Errorf("the ID token was refused: %.300s", err)
		}
		return admit(g)
	})
}

func (f *Flow) verify(ctx context.Context, p *openid.Provider, tokens *oauth2.Token, nonce string) (Grant, error) {
	var g Grant
	g.IDToken, _ = tokens.Extra("id_token").(string)
	if g.IDToken == "" {
		return g, errors.New("the provider sent none")
	}
	id, err := p.Verifier(&oidc.Config{ClientID: f.settings.ClientID}).Verify(ctx, g.IDToken)
	if err != nil {
		return g, err
	}
	if err := id.Claims(&g.Claims); err != nil {
		return g, err
	}
	party, hasParty := g.Claims["azp"]
	switch {
	case id.Nonce != nonce:
		return g, errors.New("its nonce is not that of this login")
	case id.Subject == "":
		return g, errors.New("it has no subject (sub)")
	case hasParty && party != f.settings.ClientID:
		return g, errors.New("it was issued to another client (azp)")
	}
	g.UserInfo = func() (map[string]any, error) { return userInfo(ctx, p, tokens, id.Subject) }
	return g, nil
}

func userInfo(ctx context.Context, p *openid.Provider, tokens *oauth2.Token, subject string) (claims map[string]any, err error) {
	if p.UserInfoEndpoint() == "" {
		return nil, nil
	}
	info, err := p.UserInfo(ctx, oauth2.StaticTokenSource(tokens))
	if err != nil {
		return nil, fmt.Errorf("%w: userinfo: %.300s", ErrUnavailable, err)
	}
	if info.Subject != subject {
		return nil, errors.New("the userinfo endpoint describes another user than the ID token")
	}
	err = info.Claims(&claims)
	return claims, err
}

// LogoutURL returns the page that ends the user's session at the provider and then redirects to back. It returns "" if the provider
// has none. idToken may be empty.
func (f *Flow) LogoutURL(ctx context.Context, idToken, back string) (to string, err error) {
	err = f.withProvider(ctx, func(_ context.Context, p *openid.Provider) error {
		if p.EndSessionURL == "" {
			return nil
		}
		u, err := url.Parse(p.EndSessionURL)
		if err != nil {
			return err
		}
		query := u.Query()
		query.Set("client_id", f.settings.ClientID)
		query.Set("post_logout_redirect_uri", back)
		query.Set("logout_uri", back) // Amazon Cognito requires this name, and other providers ignore it
		if idToken != "" {
			query.Set("id_token_hint", idToken)
		}
		u.RawQuery = query.Encode()
		to = u.String()
		return nil
	})
	return to, err
}
