package openid

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"millrace/internal/system/textfile"
	"millrace/node/config"
	"millrace/node/host/keystore"
)

const (
	// Timeout limits one request to the provider.
	Timeout = 10 * time.Second
	// discoveryAge is how long the provider's endpoints and keys are cached. A token with an unknown key refreshes the keys at once.
	discoveryAge     = time.Minute
	maxResponseBytes = 1 << 20
)

// Client is one client of one provider. It is safe for concurrent use.
type Client struct {
	settings config.OpenIDClient
	// allowHTTP is set for an issuer without TLS. Others cannot direct requests to this machine's plaintext services.
	allowHTTP bool
	transport http.RoundTripper
	cached    atomic.Pointer[Provider]
}

// New validates the settings and reads the trust store. It does not contact the provider.
func New(settings config.OpenIDClient) (*Client, error) {
	issuer, err := url.Parse(settings.Issuer)
	if err != nil || issuer.Host == "" || issuer.User != nil || strings.ContainsAny(settings.Issuer, "?#") {
		return nil, fmt.Errorf("%s is not a URL such as https://login.example.com/realms/main", config.SSOIssuer)
	}
	if strings.Contains(issuer.Path, "/.well-known/") {
		return nil, fmt.Errorf("%s=%s: remove /.well-known/ and what follows it", config.SSOIssuer, settings.Issuer)
	}
	c := &Client{settings: settings, allowHTTP: issuer.Scheme == "http"}
	if !c.secure(issuer) {
		return nil, fmt.Errorf("%s=%s: must begin with https://; http:// is accepted only on loopback", config.SSOIssuer, settings.Issuer)
	}
	trust, err := trustedCAs(settings.TrustStore)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", config.SSOTrustStore, err)
	}
	c.transport = &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: trust}, DisableKeepAlives: true}
	return c, nil
}

// trustedCAs reads a PEM file. Without a file it returns nil, which stands for the system's CAs.
func trustedCAs(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	content, err := textfile.Load(file)
	if err != nil {
		return nil, err
	}
	store, err := keystore.Source{Location: file, Trust: true}.Read(content)
	if err != nil {
		return nil, err
	}
	if len(store.Trusted) == 0 {
		return nil, fmt.Errorf("%s contains no CA certificate", file)
	}
	pool := x509.NewCertPool()
	for _, c := range store.Trusted {
		pool.AddCert(c)
	}
	return pool, nil
}

// secure reports whether credentials may be sent to a URL.
func (c *Client) secure(u *url.URL) bool {
	if u.Scheme == "https" {
		return true
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	loopback := strings.EqualFold(u.Hostname(), "localhost") || ip.IsLoopback()
	return c.allowHTTP && u.Scheme == "http" && loopback
}

// RoundTrip implements http.RoundTripper. The libraries read responses without a limit.
func (c *Client) RoundTrip(r *http.Request) (*http.Response, error) {
	if !c.secure(r.URL) {
		return nil, errors.New("the provider's endpoint does not use https")
	}
	response, err := c.transport.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxResponseBytes)
	}
	return response, err
}

// HTTP returns the client for requests to the provider.
func (c *Client) HTTP() *http.Client {
	return &http.Client{Transport: c, Timeout: Timeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// Context makes the packages oidc and oauth2 use HTTP.
func (c *Client) Context(ctx context.Context) context.Context {
	return oidc.ClientContext(ctx, c.HTTP())
}

// Provider is the result of a discovery. It is immutable.
type Provider struct {
	*oidc.Provider
	// OAuth has no redirect URL.
	OAuth oauth2.Config
	// EndSessionURL and RevocationURL are empty if the provider has no such endpoint.
	EndSessionURL, RevocationURL string

	discovered time.Time
}

// Discover returns the provider's endpoints. A failure is not cached, so the next call tries again.
func (c *Client) Discover(ctx context.Context) (*Provider, error) {
	if p := c.cached.Load(); p != nil && time.Since(p.discovered) < discoveryAge {
		return p, nil
	}
	found, err := oidc.NewProvider(c.Context(ctx), c.settings.Issuer)
	if err != nil {
		return nil, fmt.Errorf("discovery of %s: %.300s", c.settings.Issuer, err)
	}
	var more struct {
		EndSession  string   `json:"end_session_endpoint"`
		Revocation  string   `json:"revocation_endpoint"`
		AuthMethods []string `json:"token_endpoint_auth_methods_supported"`
	}
	if err := found.Claims(&more); err != nil {
		return nil, fmt.Errorf("discovery of %s: %w", c.settings.Issuer, err)
	}
	endpoint := found.Endpoint()
	for _, visited := range []string{endpoint.AuthURL, more.EndSession} { // by browsers, which RoundTrip does not see
		u, err := url.Parse(visited)
		if visited != "" && (err != nil || !c.secure(u)) {
			return nil, fmt.Errorf("discovery of %s: the endpoint %.200q does not use https", c.settings.Issuer, visited)
		}
	}
	endpoint.AuthStyle = c.authStyle(more.AuthMethods)
	p := &Provider{Provider: found, EndSessionURL: more.EndSession, RevocationURL: more.Revocation, discovered: time.Now(),
		OAuth: oauth2.Config{ClientID: c.settings.ClientID, ClientSecret: c.settings.ClientSecret, Scopes: c.settings.Scopes, Endpoint: endpoint}}
	c.cached.Store(p)
	return p, nil
}

// authStyle chooses how the client identifies itself. Package oauth2 would try both ways, and so send a code twice.
func (c *Client) authStyle(supported []string) oauth2.AuthStyle {
	basic := len(supported) == 0 || slices.Contains(supported, "client_secret_basic")
	if basic && c.settings.ClientSecret != "" {
		return oauth2.AuthStyleInHeader
	}
	return oauth2.AuthStyleInParams
}

// Refused returns the provider's reason if err is its refusal of a grant, as opposed to an outage.
func Refused(err error) (reason string, ok bool) {
	e, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok || e.ErrorCode == "" || e.Response.StatusCode >= http.StatusTooManyRequests {
		return "", false
	}
	return Reason(e.ErrorCode, e.ErrorDescription), true
}

// Reason joins the code and the description of an OAuth error.
func Reason(code, description string) string {
	if description == "" {
		return fmt.Sprintf("%.100s", code)
	}
	return fmt.Sprintf("%.100s (%.300s)", code, description)
}
