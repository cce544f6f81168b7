package icebergrest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
)

type authenticator interface {
	authenticate(r *http.Request, body []byte) error
	// observe discards cached credentials if the status of a response rejects them.
	observe(status int)
}

func newAuthenticator(c *Client) (authenticator, error) {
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
		return &sigV4{region: c.config.Region, service: cmp.Or(c.config.Service, "execute-api")}, nil
	}
	return nil, fmt.Errorf("table.catalog.auth=%q is not none, bearer, oauth or sigv4", c.config.Auth)
}

// bearer is a fixed token, or empty for no authentication.
type bearer string

func (b bearer) authenticate(r *http.Request, _ []byte) error {
	if b != "" {
		r.Header.Set("Authorization", "Bearer "+string(b))
	}
	return nil
}

func (bearer) observe(int) {}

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

func (o *oauth) authenticate(r *http.Request, body []byte) (err error) {
	token := o.token.Load()
	if token == nil || !time.Now().Before(token.refreshAt) {
		if token, err = o.fetch(r.Context()); err != nil {
			// Not wrapped: a 404 of the token endpoint says nothing about a table.
			return fmt.Errorf("requesting an OAuth token: %v", err)
		}
		o.token.Store(token)
	}
	return token.authenticate(r, body)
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

func (o *oauth) observe(status int) {
	if status == http.StatusUnauthorized || status == statusTokenExpired {
		o.token.Store(nil)
	}
}

// sigV4 signs with the AWS SDK's default credentials.
type sigV4 struct {
	region, service string
	config          atomic.Pointer[aws.Config]
}

func (s *sigV4) authenticate(r *http.Request, body []byte) error {
	ctx, c := r.Context(), s.config.Load()
	if c == nil {
		loaded, err := config.LoadDefaultConfig(ctx, config.WithRegion(s.region))
		if err != nil {
			return fmt.Errorf("loading the AWS configuration: %w", err)
		}
		if loaded.Region == "" {
			return errors.New("table.catalog.auth=sigv4 needs table.catalog.sigv4.region or AWS_REGION")
		}
		c = &loaded
		s.config.Store(c)
	}
	keys, err := c.Credentials.Retrieve(ctx)
	if err != nil {
		s.config.Store(nil)
		return fmt.Errorf("no AWS credentials for the catalog: %w", err)
	}
	digest := fmt.Sprintf("%x", sha256.Sum256(body))
	r.Header.Set("X-Amz-Content-Sha256", digest)
	return v4.NewSigner().SignHTTP(ctx, keys, r, digest, s.service, c.Region, time.Now())
}

// observe makes the next request read the credentials file again, in case the keys were rotated.
func (s *sigV4) observe(status int) {
	if status == http.StatusUnauthorized || status == http.StatusForbidden {
		s.config.Store(nil)
	}
}
