package registryclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
	"millrace/internal/client/clientconfig"
)

const (
	nameHint        = "name the registry with --registry URL; a broker serves it to other machines with `millrace start --registry HOST:PORT`"
	credentialsHint = "set SASL credentials or basic.auth.user.info in --client-config"
	// probePath is cheap, and every registry has it.
	probePath = "/schemas/types"
)

// settings returns the registry settings of a session. foreign means that the client config is not for that registry.
func settings(s *cli.Session) (r clientconfig.Registry, foreign bool, err error) {
	if err := s.Resolve(); err != nil {
		return r, false, err
	}
	if r, err = s.Config.Registry(); err != nil {
		return r, false, &cli.Failure{Exit: cli.ExitUsage, Message: s.ConfigFile + ": " + err.Error()}
	}
	named, foreign := s.NamedRegistry()
	if foreign && named != r.URL {
		return clientconfig.Registry{URL: named}, true, nil
	}
	r.URL = cmp.Or(named, r.URL)
	return r, false, nil
}

// Connect returns a client for the registry that the user has named, or else for that of the brokers.
func Connect(ctx context.Context, s *cli.Session) (*Client, error) {
	r, foreign, err := settings(s)
	switch {
	case err != nil:
		return nil, err
	case r.URL == "":
		return discover(ctx, s, r)
	case foreign:
		return ConnectTo(ctx, s, r, nil, "the current profile's credentials go to another registry only with --profile NAME")
	}
	return ConnectTo(ctx, s, r, s.Config, credentialsHint)
}

// ConnectTo returns a client for the first of r's URLs that responds. If that asks for credentials and r has none, it gets the SASL
// credentials of kafka, which may be nil. hint tells the user how to authenticate.
func ConnectTo(ctx context.Context, s *cli.Session, r clientconfig.Registry, kafka *clientconfig.Config, hint string) (*Client, error) {
	urls, err := cli.ParseRegistryURLs(r.URL)
	if err == nil && len(urls) == 0 {
		err = errors.New("the registry's URL is empty")
	}
	if err != nil {
		return nil, &cli.Failure{Exit: cli.ExitUsage, Message: err.Error()}
	}
	for _, at := range urls {
		c := newClient(s, at, r.TLS)
		c.http.Transport.(*http.Transport).Proxy = http.ProxyFromEnvironment
		c.authorization, c.credentialsHint = r.Authorization, hint
		if password, ok := at.User.Password(); ok {
			c.authorization = clientconfig.Basic(at.User.Username(), password)
		}
		err = c.Get(ctx, probePath, nil)
		if Status(err) == http.StatusUnauthorized && c.authorization == "" && kafka != nil {
			if err = c.inherit(ctx, at, kafka); err == nil {
				err = c.Get(ctx, probePath, nil)
			}
		}
		// Other registries may deny this path and allow others.
		if status := Status(err); err == nil || status == http.StatusForbidden || status == http.StatusNotFound {
			return c, nil
		}
		c.Close()
		if Status(err) == http.StatusUnauthorized {
			break
		}
	}
	return nil, err
}

// inherit takes the SASL credentials, which never cross a network unencrypted.
func (c *Client) inherit(ctx context.Context, at *url.URL, kafka *clientconfig.Config) (err error) {
	if c.authorization, err = kafka.Authorization(ctx); err != nil || c.authorization == "" {
		return err
	}
	if kafka.Login != nil {
		c.renew = kafka.Authorization
	}
	return requirePrivate(at)
}

func requirePrivate(at *url.URL) error {
	if at.Scheme == "https" || at.Hostname() == "localhost" || net.ParseIP(at.Hostname()).IsLoopback() {
		return nil
	}
	return &cli.Failure{Exit: cli.ExitRefused, Message: "the registry at " + at.Redacted() + " asks for credentials, but does not use TLS",
		Hint: "use https; to send a password unencrypted, set schema.registry.url and basic.auth.user.info in --client-config"}
}

// discover returns a client for the first address that the brokers report and that leads to their own registry.
func discover(ctx context.Context, s *cli.Session, r clientconfig.Registry) (*Client, error) {
	kafka, err := s.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer kafka.Close()
	limited, cancel := context.WithTimeout(ctx, 2*s.ConnectLimit())
	defer cancel()
	found, err := admin.NewClient(kafka, s.ConnectLimit()).Registries(limited)
	if err != nil {
		return nil, err
	}
	why := "its brokers serve none"
	for i, at := range found.Addresses {
		c := newClient(s, at.URL, r.TLS)
		c.credentialsHint = credentialsHint
		err := c.verify(ctx, found.ClusterID, at, r, s.Config)
		if err == nil {
			return c, nil
		}
		c.Close()
		if Status(err) == http.StatusUnauthorized || ctx.Err() != nil {
			return nil, err
		}
		if i == 0 {
			why = err.Error()
		}
	}
	return nil, &cli.Failure{Exit: cli.ExitNoBroker, Hint: nameHint,
		Message: fmt.Sprintf("found no Schema Registry for the cluster at %s: %s", strings.Join(s.Brokers, ","), why)}
}

// verify checks that the server belongs to a cluster. It sends credentials only to the instance that the broker has named.
func (c *Client) verify(ctx context.Context, clusterID string, at admin.RegistryAddress, r clientconfig.Registry, kafka *clientconfig.Config) error {
	const path = "/v1/metadata/id"
	other := fmt.Errorf("the server at %s does not belong to this cluster", c.URL)
	var said struct{ ID string }
	err := c.Get(ctx, path, &said)
	if e, ok := errors.AsType[*Error](err); ok && e.Status == http.StatusUnauthorized {
		if e.instance == "" || e.instance != at.Instance {
			return other
		}
		if err = requirePrivate(at.URL); err != nil {
			return err
		}
		if c.authorization = r.Authorization; c.authorization == "" {
			err = c.inherit(ctx, at.URL, kafka)
		}
		if err == nil {
			err = c.Get(ctx, path, &said)
		}
	}
	if err == nil && said.ID != clusterID {
		return other
	}
	return err
}
