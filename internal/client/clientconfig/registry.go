package clientconfig

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

// registryPrefix marks settings that apply only to the Schema Registry.
const registryPrefix = "schema.registry."

// Registry holds a client's settings for the Schema Registry.
type Registry struct {
	// URL is schema.registry.url, which may list several, or "".
	URL string
	// Authorization is the header for basic.auth.user.info or bearer.auth.token, or "".
	Authorization string
	// TLS is from schema.registry.ssl.*, or else that of the brokers. It may be nil.
	TLS *tls.Config
}

// Registry reads the Schema Registry's settings. Parse leaves them alone, so that a wrong one does not stop Kafka clients.
func (c *Config) Registry() (Registry, error) {
	own, hasTLS := map[string]string{}, false
	for name, value := range c.properties {
		if name, ok := strings.CutPrefix(name, registryPrefix); ok {
			own[name], hasTLS = value, hasTLS || strings.HasPrefix(name, "ssl.")
		}
	}
	setting := func(name string) string { return cmp.Or(own[name], c.properties[name]) }
	r := Registry{URL: own["url"], TLS: c.TLS}
	if info := setting("basic.auth.user.info"); info != "" {
		name, password, ok := strings.Cut(info, ":")
		if !ok {
			return r, errors.New("basic.auth.user.info must be NAME:PASSWORD")
		}
		r.Authorization = Basic(name, password)
	} else if token := setting("bearer.auth.token"); token != "" {
		r.Authorization = "Bearer " + token
	}
	if hasTLS {
		var err error
		if r.TLS, err = transport(own); err != nil {
			return r, fmt.Errorf("%s%w", registryPrefix, err)
		}
	}
	return r, nil
}

// Authorization returns the SASL credentials as an HTTP Authorization header, or "" if there are none.
func (c *Config) Authorization(ctx context.Context) (string, error) {
	switch {
	case c.bearer != nil:
		token, err := c.bearer(ctx)
		if err != nil {
			return "", fmt.Errorf("getting a token: %w", err)
		}
		return "Bearer " + token, nil
	case c.User != "":
		return Basic(c.User, c.password), nil
	}
	return "", nil
}

// Basic returns the Authorization header for a name and a password.
func Basic(name, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password))
}
