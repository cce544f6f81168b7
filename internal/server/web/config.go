package web

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"millrace/internal/server/web/endpoint"
)

// Config configures a Server.
type Config struct {
	// Listen is the main HOST:PORT, for the operators' endpoints and all APIs. Empty means none.
	Listen string
	// Optional turns a failure to listen there into a warning.
	Optional bool
	// Open allows unauthenticated access to metrics from other machines although Kafka clients must authenticate.
	Open bool
	// Profiles, if not nil, serves /debug/pprof/.
	Profiles http.Handler

	// Registry and REST are further addresses, each for its APIs only.
	Registry, REST string
	// APIs says whom the main address serves the APIs. Empty is APIsAuto.
	APIs string
	// Console is the console's mode. Empty is ConsoleOn.
	Console string
	// Hosts are further names for the Host header, and Origins the origins that CORS allows.
	Hosts, Origins []string
	// PublicURL is where clients reach the server through a reverse proxy, or "".
	PublicURL string
	// More builds further groups, which are served like the REST proxy.
	More []func(endpoint.Server) endpoint.Group

	// Files is the broker's limit on file descriptors, from which that on connections follows; 0 means unknown.
	Files int
	// Properties are the broker configs.
	Properties map[string]string
	// Peers are probed while the broker is not ready, to report which are unreachable.
	Peers Peers
	// Log must not be nil.
	Log *slog.Logger

	// public is the parsed PublicURL, or nil.
	public *url.URL
}

// The values of Config.APIs.
const (
	// APIsAuto serves other machines only if users must authenticate: an address that was opened for metrics must not expose records.
	APIsAuto = "auto"
	APIsOn   = "on"
	APIsOff  = "off"
)

// The values of Config.Console.
const (
	ConsoleOn   = "on"
	ConsoleRead = "read"
	ConsoleOff  = "off"
)

// SettingError is a failure of Start that one setting causes.
type SettingError struct {
	// Flag is the setting's flag of `millrace start`.
	Flag, Value string
	Err         error
	// kind is ErrConfig or ErrListen.
	kind error
}

func (e *SettingError) Error() string {
	return fmt.Sprintf("%v: %s %s: %v", e.kind, e.Flag, e.Value, e.Err)
}

// Unwrap returns the kind of failure and its cause.
func (e *SettingError) Unwrap() []error { return []error{e.kind, e.Err} }

// normalize checks the settings of the APIs, and writes host names and origins as requests have them.
func (c *Config) normalize() error {
	invalid := func(flag, value, why string) error { return &SettingError{flag, value, errors.New(why), ErrConfig} }
	if !slices.Contains([]string{"", APIsAuto, APIsOn, APIsOff}, c.APIs) {
		return invalid("--http-apis", c.APIs, "not one of auto, on, off")
	}
	if !slices.Contains([]string{"", ConsoleOn, ConsoleRead, ConsoleOff}, c.Console) {
		return invalid("--console", c.Console, "not one of on, read, off")
	}
	if err := Console.Check(); err != nil && c.Console != "" && c.Console != ConsoleOff {
		return &SettingError{"--console", c.Console, err, ErrConfig}
	}
	for kind, addr := range c.addresses() {
		if _, _, err := net.SplitHostPort(addr); err != nil && addr != "" && addressKind(kind) != onMain {
			return invalid(addressFlags[kind], addr, "not HOST:PORT")
		}
	}
	c.Hosts, c.Origins = slices.Clone(c.Hosts), slices.Clone(c.Origins)
	if c.PublicURL != "" {
		var ok bool
		if c.public, ok = parsePublicURL(c.PublicURL); !ok {
			return invalid("--http-public-url", c.PublicURL, "not a URL such as https://example.com/kafka, with only letters, digits and -._~ in its path")
		}
		c.Hosts = append(c.Hosts, c.public.Host)
	}
	for i, given := range c.Hosts {
		c.Hosts[i] = hostName(strings.TrimSpace(given))
		if rest := strings.TrimPrefix(c.Hosts[i], "*."); rest != "*" && (rest == "" || strings.ContainsAny(rest, "*@ ") || strings.Contains(given, "/")) {
			return invalid("--http-host", given, "not a host name, *.DOMAIN or *")
		}
	}
	for i, given := range c.Origins {
		u, err := url.Parse(strings.ToLower(strings.TrimSuffix(strings.TrimSpace(given), "/")))
		if err != nil || u.Host == "" || u.Scheme == "" || *u != (url.URL{Scheme: u.Scheme, Host: u.Host}) || strings.Contains(u.Host, "*") {
			return invalid("--http-origin", given, "not an origin such as https://app.example.com or http://localhost:3000")
		}
		if (u.Scheme == "http" && u.Port() == "80") || (u.Scheme == "https" && u.Port() == "443") {
			u.Host = strings.TrimSuffix(u.Host, ":"+u.Port())
		}
		c.Origins[i] = u.String()
	}
	return nil
}

func (c *Config) addresses() [addressKinds]string {
	return [...]string{onMain: c.Listen, onRegistry: c.Registry, onREST: c.REST}
}

// enabled returns a Boolean broker config whose default is false. The broker refuses to start with an invalid value.
func (c *Config) enabled(name string) bool {
	return strings.EqualFold(strings.TrimSpace(c.Properties[name]), "true")
}

// disabled reports whether a config that is true by default is set to false.
func (c *Config) disabled(name string) bool {
	return strings.EqualFold(strings.TrimSpace(c.Properties[name]), "false")
}
