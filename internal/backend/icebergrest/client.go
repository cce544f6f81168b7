package icebergrest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"millrace/internal/table/iceberg"
)

// Config holds the table.catalog.* configs.
type Config struct {
	// URL is what precedes /v1.
	URL, Warehouse string
	// Auth is none (the default), bearer, oauth or sigv4.
	Auth  string
	Token string
	// OAuthURL defaults to the catalog's /v1/oauth/tokens, and Scope to "catalog".
	OAuthURL, ClientID, ClientSecret, Scope string
	// Region defaults to that of the AWS environment, and Service to "execute-api".
	Region, Service string
}

// Client implements iceberg.Catalog.
type Client struct {
	config Config
	http   *http.Client
	auth   Authenticator
	paths  atomic.Pointer[paths]
	// open ends with Close.
	open   context.Context
	cancel context.CancelFunc
}

var _ iceberg.Catalog = (*Client)(nil)

// New checks a configuration. It does no I/O.
func New(config Config) (*Client, error) {
	config.URL = strings.TrimRight(config.URL, "/")
	if !validURL(config.URL) || strings.ContainsAny(config.URL, "?#") {
		return nil, errors.New("table.catalog.url must be an http or https URL without credentials or parameters")
	}
	c := &Client{config: config, http: &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, MaxIdleConnsPerHost: 8, IdleConnTimeout: 20 * time.Second},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	var err error
	if c.auth, err = newAuthenticator(c); err != nil {
		return nil, err
	}
	c.open, c.cancel = context.WithCancel(context.Background())
	return c, nil
}

func validURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil
}

// Close fails current and future calls, and closes the connections.
func (c *Client) Close() {
	c.cancel()
	c.http.CloseIdleConnections()
}

// Load implements iceberg.Catalog.
func (c *Client) Load(id iceberg.Identifier, timeout time.Duration) (iceberg.Table, error) {
	return c.tableCall(timeout, func(ctx context.Context, p *paths, t *iceberg.Table) error {
		return classify(c.call(ctx, p.table(id), nil, t), http.StatusNotFound, iceberg.ErrNotFound)
	})
}

// Create implements iceberg.Catalog.
func (c *Client) Create(id iceberg.Identifier, def iceberg.Definition, timeout time.Duration) (iceberg.Table, error) {
	request := struct {
		Name string `json:"name"`
		iceberg.Definition
		Staged bool `json:"stage-create"`
	}{Name: id.Name, Definition: def}
	request.Properties = map[string]string{"format-version": "2"}
	maps.Copy(request.Properties, def.Properties)
	return c.tableCall(timeout, func(ctx context.Context, p *paths, t *iceberg.Table) error {
		if err := c.ensureNamespace(ctx, p, id.Namespace); err != nil {
			return err
		}
		return classify(c.call(ctx, p.namespace(id.Namespace)+"/tables", request, t), http.StatusConflict, iceberg.ErrExists)
	})
}

// Commit implements iceberg.Catalog.
func (c *Client) Commit(id iceberg.Identifier, commit iceberg.Commit, timeout time.Duration) (iceberg.Table, error) {
	return c.tableCall(timeout, func(ctx context.Context, p *paths, t *iceberg.Table) error {
		err := classify(c.call(ctx, p.table(id), commit, t), http.StatusConflict, iceberg.ErrConflict)
		return classify(err, http.StatusNotFound, iceberg.ErrNotFound)
	})
}

// ensureNamespace creates a missing namespace and its parents.
func (c *Client) ensureNamespace(ctx context.Context, p *paths, name string) error {
	err := c.call(ctx, p.namespace(name), nil, nil)
	if statusOf(err) == http.StatusForbidden { // the client may still be allowed to create tables
		return nil
	}
	if statusOf(err) != http.StatusNotFound {
		return err
	}
	if i := strings.LastIndexByte(name, '.'); i > 0 {
		if err := c.ensureNamespace(ctx, p, name[:i]); err != nil {
			return err
		}
	}
	err = c.call(ctx, p.namespaces, map[string]any{"namespace": strings.Split(name, "."), "properties": struct{}{}}, nil)
	if err != nil && statusOf(err) != http.StatusConflict {
		return fmt.Errorf("creating namespace %s: %w", name, err)
	}
	return nil
}

func (c *Client) tableCall(timeout time.Duration, call func(context.Context, *paths, *iceberg.Table) error) (iceberg.Table, error) {
	ctx, cancel := context.WithTimeout(c.open, timeout)
	defer cancel()
	p, err := c.discover(ctx)
	if err != nil {
		return iceberg.Table{}, fmt.Errorf("reading the catalog's configuration: %w", err)
	}
	var t iceberg.Table
	if err := call(ctx, p, &t); err != nil {
		if statusOf(err) == http.StatusNotFound {
			c.paths.Store(nil) // the warehouse may have a new prefix
		}
		return iceberg.Table{}, err
	}
	if t.Metadata == nil {
		return iceberg.Table{}, errors.New("the catalog's response has no table metadata")
	}
	return t, nil
}

// paths builds URLs as the catalog's configuration prescribes.
type paths struct{ namespaces, separator string }

func (p *paths) namespace(name string) string {
	return p.namespaces + "/" + strings.ReplaceAll(url.PathEscape(name), ".", p.separator)
}

func (p *paths) table(id iceberg.Identifier) string {
	return p.namespace(id.Namespace) + "/tables/" + url.PathEscape(id.Name)
}

func (c *Client) discover(ctx context.Context) (*paths, error) {
	if p := c.paths.Load(); p != nil {
		return p, nil
	}
	base, query := c.config.URL+"/v1", ""
	if c.config.Warehouse != "" {
		query = "?warehouse=" + url.QueryEscape(c.config.Warehouse)
	}
	// Both values arrive escaped.
	type properties struct {
		Prefix    string
		Separator string `json:"namespace-separator"`
	}
	var response struct{ Defaults, Overrides *properties }
	if err := c.call(ctx, base+"/config"+query, nil, &response); err != nil {
		return nil, err
	}
	// Any other JSON, such as a gateway's, would mean no prefix, and the catalog has no tables without its prefix.
	if response.Defaults == nil && response.Overrides == nil {
		return nil, errors.New("the response has neither defaults nor overrides")
	}
	defaults, overrides := cmp.Or(response.Defaults, &properties{}), cmp.Or(response.Overrides, &properties{})
	if prefix := strings.Trim(cmp.Or(overrides.Prefix, defaults.Prefix), "/"); prefix != "" {
		base += "/" + prefix
	}
	p := &paths{base + "/namespaces", cmp.Or(overrides.Separator, defaults.Separator, "%1F")}
	c.paths.Store(p)
	return p, nil
}
