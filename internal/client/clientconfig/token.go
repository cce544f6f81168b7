package clientconfig

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"millrace/internal/system/osfile"
	"millrace/internal/system/textfile"
)

// Limits of a token response.
const (
	tokenBytes = 1 << 20
	tokenTime  = 10 * time.Second
)

const tokenEndpoint = "sasl.oauthbearer.token.endpoint.url"

// extensionPrefix begins options that are sent beside the token.
const extensionPrefix = "extension_"

// token sets up OAUTHBEARER. Each connection gets a new token: from `millrace login`, from a file, from a token endpoint by client
// credentials, or unsigned for tests.
func (c *Config) token(p, options map[string]string) error {
	extensions := map[string]string{}
	for name, value := range options {
		if name, ok := strings.CutPrefix(name, extensionPrefix); ok {
			extensions[name] = value
		}
	}
	get, err := c.tokenSource(p, options)
	if err != nil {
		return err
	}
	c.bearer = get
	c.Mechanism = oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := get(ctx)
		if err != nil {
			return oauth.Auth{}, fmt.Errorf("getting a token: %w", err)
		}
		return oauth.Auth{Token: token, Extensions: extensions}, nil
	})
	return nil
}

func (c *Config) tokenSource(p, options map[string]string) (func(context.Context) (string, error), error) {
	if c.Login != nil {
		return c.Login.accessToken, nil
	}
	if subject := options["unsecuredLoginStringClaim_sub"]; subject != "" && p[tokenEndpoint] == "" {
		return func(context.Context) (string, error) { return unsigned(subject, time.Now()), nil }, nil
	}
	at, err := osfile.ParseURL(p[tokenEndpoint])
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", tokenEndpoint, err)
	case at.Scheme == "file":
		return func(context.Context) (string, error) {
			text, err := textfile.Load(osfile.PathOf(at))
			return strings.TrimSpace(string(text)), err
		}, nil
	case at.Scheme != "https" && at.Scheme != "http":
		return nil, fmt.Errorf("%s must be a token endpoint, https://HOST/PATH, or a token file, file:///PATH", tokenEndpoint)
	}
	// Kafka 4 has settings for what older clients have as options of the login module.
	id, secret := first(p["sasl.oauthbearer.client.credentials.client.id"], options["clientId"]), first(p["sasl.oauthbearer.client.credentials.client.secret"], options["clientSecret"])
	if id == "" || secret == "" {
		return nil, errors.New("sasl.oauthbearer.client.credentials.client.id and .client.secret are needed to get a token")
	}
	form := url.Values{"grant_type": {"client_credentials"}}
	if scope := first(p["sasl.oauthbearer.scope"], options["scope"]); scope != "" {
		form.Set("scope", scope)
	}
	// As in Kafka, the ssl options of the login module are for the connection to the OAuth server.
	server := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	options = maps.Clone(options)
	delete(options, "ssl.endpoint.identification.algorithm") // its host name is always verified
	if server.TLSClientConfig, err = transport(options); err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	return func(ctx context.Context) (string, error) { return fetchToken(ctx, server, at, id, secret, form) }, nil
}

func first(values ...string) string {
	for _, v := range values {
		if v != "" {
			return v
		}
	}
	return ""
}

// fetchToken requests a token with the client credentials grant. It follows no redirects, so the credentials reach only the
// configured URL.
func fetchToken(ctx context.Context, server http.RoundTripper, at *url.URL, id, secret string, form url.Values) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, tokenTime)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodPost, at.String(), strings.NewReader(form.Encode()))
	if err != nil {
		return "", err
	}
	q.SetBasicAuth(url.QueryEscape(id), url.QueryEscape(secret))
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	client := http.Client{Transport: server, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	a, err := client.Do(q)
	if err != nil {
		return "", err
	}
	defer a.Body.Close()
	body, err := io.ReadAll(io.LimitReader(a.Body, tokenBytes))
	if err != nil {
		return "", err
	}
	var said struct {
		Token       string `json:"access_token"`
		Error       string `json:"error"`
		Description string `json:"error_description"`
	}
	if err := json.Unmarshal(body, &said); err != nil || a.StatusCode != http.StatusOK || said.Token == "" {
		return "", fmt.Errorf("%s responded %s without a token %s", at.Redacted(), a.Status, first(said.Description, said.Error))
	}
	return said.Token, nil
}

// unsigned returns an unsecured JWT, which only test brokers accept.
func unsigned(subject string, now time.Time) string {
	encode := func(v any) string {
		text, err := json.Marshal(v)
		if err != nil {
			panic(err) // strings and numbers
		}
		return base64.RawURLEncoding.EncodeToString(text)
	}
	return encode(map[string]string{"alg": "none"}) + "." +
		encode(map[string]any{"sub": subject, "iat": now.Unix(), "exp": now.Add(time.Hour).Unix()}) + "."
}
