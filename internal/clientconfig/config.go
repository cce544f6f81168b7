package clientconfig

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"millrace/internal/textfile"
	"millrace/node/config"
)

// Config is what the properties say about connections.
type Config struct {
	// Brokers are bootstrap.servers, nil without.
	Brokers []string
	// Protocol is one of Protocols.
	Protocol string
	// TLS is nil for protocols without it.
	TLS *tls.Config
	// Mechanism is nil for protocols without a login, and Name is the SASL mechanism's.
	Mechanism sasl.Mechanism
	Name      string
	// User is who logs in, "" when a token says it.
	User string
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

// Parse makes a configuration of properties. Files that they name are read.
func Parse(given map[string]string) (*Config, error) {
	p, err := canonical(given)
	if err != nil {
		return nil, err
	}
	c := &Config{Protocol: strings.ToUpper(p["security.protocol"])}
	for _, b := range strings.Split(p["bootstrap.servers"], ",") {
		if b = strings.TrimSpace(b); b != "" {
			c.Brokers = append(c.Brokers, b)
		}
	}
	if c.Protocol == "" {
		// A password or an authority beside no protocol is no wish for an open connection, which is what Java would make of it.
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

// Options make a client of franz-go connect and log in so.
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

// foreign are librdkafka's names of settings that Java's clients name otherwise.
var foreign = map[string]string{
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

// honoured are the settings that count here, by Java's names.
var honoured = []string{
	"bootstrap.servers", "security.protocol", "sasl.mechanism", "sasl.jaas.config", "sasl.oauthbearer.token.endpoint.url",
	"sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.scope",
	"ssl.enabled.protocols", "ssl.endpoint.identification.algorithm", "ssl.truststore.certificates", "ssl.truststore.location",
	"ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location",
}

// canonical gives settings Java's names. One that is nearly the name of one that counts is an error: what it was to guard would be open.
func canonical(given map[string]string) (map[string]string, error) {
	p := map[string]string{}
	for name, value := range given {
		value = strings.TrimSpace(value)
		meant, known := foreign[name]
		if meant != "" {
			if given[meant] != "" {
				return nil, fmt.Errorf("%s and %s are the same setting", name, meant)
			}
			name = meant
		}
		if known = known || slices.Contains(honoured, name) || config.Security(name); !known {
			if meant := config.Mistyped(name, honoured); meant != "" {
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
