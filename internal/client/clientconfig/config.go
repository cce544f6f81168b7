package clientconfig

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"millrace/internal/system/textfile"
	"millrace/node/config"
)

// Config holds a client's connection settings.
type Config struct {
	// Brokers are bootstrap.servers, nil without.
	Brokers []string
	// Protocol is one of Protocols.
	Protocol string
	// TLS is nil for protocols without it.
	TLS *tls.Config
	// Mechanism is nil for protocols without SASL. Name is the mechanism's name.
	Mechanism sasl.Mechanism
	Name      string
	// User is the SASL user name; it is empty for OAUTHBEARER.
	User string
	// Login is nil unless the tokens for OAUTHBEARER come from `millrace login`.
	Login *Login

	// password or bearer are the SASL credentials, and properties are all settings. They serve for the Schema Registry.
	password   string
	bearer     func(context.Context) (string, error)
	properties map[string]string
}

// Protocols are the values of security.protocol.
var Protocols = []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}

// Load reads a properties file.
func Load(file string) (*Config, error) {
	text, err := textfile.Load(file)
	if err != nil {
		return nil, err
	}
	properties, err := config.ParseProperties(text)
	if err == nil {
		var c *Config
		if c, err = Parse(properties); err == nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", file, err)
}

// Parse builds a Config from properties, reading the files that they refer to.
func Parse(given map[string]string) (*Config, error) {
	p, err := canonical(given)
	if err != nil {
		return nil, err
	}
	c := &Config{Protocol: strings.ToUpper(p["security.protocol"]), properties: p}
	for b := range strings.SplitSeq(p["bootstrap.servers"], ",") {
		if b = strings.TrimSpace(b); b != "" {
			c.Brokers = append(c.Brokers, b)
		}
	}
	if c.Protocol == "" {
		// Java would silently connect in plaintext, which nobody wants who configures credentials or a CA.
		for _, name := range []string{"sasl.jaas.config", "sasl.mechanism", "ssl.truststore.location", "ssl.truststore.certificates", "ssl.keystore.location", "ssl.keystore.key"} {
			if p[name] != "" {
				return nil, fmt.Errorf("%s is set, but no security.protocol; use one of %s", name, strings.Join(Protocols, ", "))
			}
		}
		c.Protocol = "PLAINTEXT"
	}
	if !slices.Contains(Protocols, c.Protocol) {
		return nil, fmt.Errorf("security.protocol=%s: must be one of %s", c.Protocol, strings.Join(Protocols, ", "))
	}
	if c.Login, err = readLogin(p); err != nil {
		return nil, err
	}
	if strings.HasSuffix(c.Protocol, "SSL") {
		if c.TLS, err = transport(p); err != nil {
			return nil, err
		}
	}
	if strings.HasPrefix(c.Protocol, "SASL") {
		if err := c.login(p); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Options returns the TLS and SASL options for a franz-go client.
func (c *Config) Options(dialTime time.Duration) []kgo.Opt {
	var opts []kgo.Opt
	if c.TLS != nil {
		opts = append(opts, kgo.Dialer(c.dialer(dialTime)))
	}
	if c.Mechanism != nil {
		opts = append(opts, kgo.SASL(c.Mechanism))
	}
	return opts
}

// librdkafkaNames maps librdkafka's names to Java's, or to "" where Java has no equivalent.
var librdkafkaNames = map[string]string{
	"metadata.broker.list":                "bootstrap.servers",
	"sasl.mechanisms":                     "sasl.mechanism",
	"ssl.ca.location":                     "ssl.truststore.location",
	"ssl.ca.pem":                          "ssl.truststore.certificates",
	"ssl.key.pem":                         "ssl.keystore.key",
	"ssl.certificate.pem":                 "ssl.keystore.certificate.chain",
	"enable.ssl.certificate.verification": "",
	"ssl.certificate.location":            "",
	"ssl.key.location":                    "",
	"sasl.username":                       "",
	"sasl.password":                       "",
}

// supported are the supported settings, by Java's names.
var supported = []string{
	"isolation.level",
	"bootstrap.servers", "security.protocol", "sasl.mechanism", "sasl.jaas.config", "sasl.oauthbearer.token.endpoint.url",
	"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.scope",
	"ssl.enabled.protocols", "ssl.endpoint.identification.algorithm", "ssl.truststore.certificates", "ssl.truststore.location",
	"ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location",
	config.SSOIssuer, config.SSOClientID, config.SSOClientSecret, config.SSOScopes, config.SSOTrustStore, ssoAudience, ssoRedirect, ssoToken,
}

// canonical translates settings to Java's names. A near miss of a supported name is an error, because ignoring it could disable
// a security setting.
func canonical(given map[string]string) (map[string]string, error) {
	p := map[string]string{}
	for name, value := range given {
		value = strings.TrimSpace(value)
		meant, known := librdkafkaNames[name]
		if meant != "" {
			if given[meant] != "" {
				return nil, fmt.Errorf("%s and %s are the same setting", name, meant)
			}
			name = meant
		}
		if known = known || slices.Contains(supported, name) || config.Security(name); !known {
			if meant := config.Mistyped(name, supported); meant != "" {
				return nil, fmt.Errorf("unknown client setting %s; did you mean %s?", name, meant)
			}
		}
		p[name] = value
	}
	if strings.EqualFold(p["enable.ssl.certificate.verification"], "false") {
		return nil, errors.New("enable.ssl.certificate.verification=false would let anyone impersonate the broker; set ssl.ca.location to its CA instead")
	}
	return p, nil
}

// ReadCommitted returns what isolation.level says, or else the default.
func (c *Config) ReadCommitted(byDefault bool) (bool, error) {
	switch level := c.properties["isolation.level"]; strings.ToLower(level) {
	case "":
		return byDefault, nil
	case "read_committed":
		return true, nil
	case "read_uncommitted":
		return false, nil
	default:
		return false, fmt.Errorf("isolation.level=%s: must be read_committed or read_uncommitted", level)
	}
}
