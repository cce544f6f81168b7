package icebergrest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"millrace/internal/base/driver"
)

// Authenticator adds credentials to the requests to a catalog.
type Authenticator interface {
	// Authenticate adds them to a request with this body.
	Authenticate(r *http.Request, body []byte) error
	// Observe discards cached credentials if the status of a response rejects them.
	Observe(status int)
}

// SigV4 holds the signer of table.catalog.auth=sigv4. It needs the AWS SDK, so package drivers/s3 registers it.
var SigV4 = driver.NewSlot[func(region, service string) Authenticator](driver.SigV4)

func newAuthenticator(c *Client) (Authenticator, error) {
	switch c.config.Auth {
	case "", "none":
		return bearer(""), nil
	case "bearer":
		if c.config.Token == "" {
			return nil, errors.New("table.catalog.auth=bearer needs table.catalog.token")
		}
		return bearer(c.config.Token), nil
	case "oauth":
		endpoint := cmp.Or(c.config.OAuthURL, c.config.URL+"/v1/oauth/tokens")
		if !validURL(endpoint) {
			return nil, errors.New("table.catalog.oauth.url must be an http or https URL without credentials")
		}
		if c.config.ClientSecret == "" {
			return nil, errors.New("table.catalog.auth=oauth needs table.catalog.oauth.client.secret")
		}
		return &oauth{client: c, endpoint: endpoint}, nil
	case "sigv4":
		signer, err := SigV4.Get()
		if err != nil {
			return nil, fmt.Errorf("table.catalog.auth=sigv4: %w", err)
		}
		return signer(c.config.Region, cmp.Or(c.config.Service, "execute-api")), nil
	}
	return nil, fmt.Errorf("table.catalog.auth=%q is not none, bearer, oauth or sigv4", c.config.Auth)
}

// bearer is a fixed token, or empty for no authentication.
type bearer string

func (b bearer) Authenticate(r *http.Request, _ []byte) error {
	if b != "" {
		r.Header.Set("Authorization", "Bearer "+string(b))
	}
	return nil
}

func (bearer) Observe(int) {}

// oauth uses the client credentials grant. Concurrent calls may each fetch a token, so none waits for another's timeout.
type oauth struct {
	client   *Client
	endpoint string
	token    atomic.Pointer[accessToken]
}

type accessToken struct {
	bearer
	refreshAt time.Time
}

func (o *oauth) Authenticate(r *http.Request, body []byte) (err error) {
	token := o.token.Load()
	if token == nil || !time.Now().Before(token.refreshAt) {
		if token, err = o.fetch(r.Context()); err != nil {
			// Not wrapped: a 404 of the token endpoint says nothing about a table.
			return fmt.Errorf("requesting an OAuth token: %v", err)
		}
		o.token.Store(token)
	}
	return token.Authenticate(r, body)
}

func (o *oauth) fetch(ctx context.Context) (*accessToken, error) {
	c, began := o.client.config, time.Now()
	form := url.Values{"grant_type": {"client_credentials"}, "client_secret": {c.ClientSecret}, "scope": {cmp.Or(c.Scope, "catalog")}}
	if c.ClientID != "" {
		form.Set("client_id", c.ClientID)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, o.endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	var response struct {
		Token   bearer      `json:"access_token"`
		Seconds json.Number `json:"expires_in"`
	}
	if err := o.client.send(r, &response); err != nil {
		return nil, err
	}
	if response.Token == "" {
		return nil, errors.New("the response has no access_token")
	}
	lifetime := time.Hour
	if seconds, err := response.Seconds.Float64(); err == nil && seconds < lifetime.Seconds() {
		lifetime = time.Duration(max(seconds, 0) * float64(time.Second))
	}
	return &accessToken{response.Token, began.Add(lifetime * 3 / 4)}, nil
}

func (o *oauth) Observe(status int) {
	if status == http.StatusUnauthorized || status == statusTokenExpired {
		o.token.Store(nil)
	}
}
