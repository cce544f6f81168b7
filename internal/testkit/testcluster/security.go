package testcluster

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"millrace"
	"millrace/internal/auth/authority"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/login"
)

// The super user of a cluster with SASL. The password is constant, so that it also opens a directory of an earlier run.
const (
	Username = "test"
	Password = "test-password"
)

// Security selects the protocol of the client listeners. The zero value is PLAINTEXT.
type Security struct {
	// TLS uses a certificate of a new CA, which Cluster.CA returns.
	TLS bool
	// SASL is the only mechanism that is accepted, or "".
	SASL string
}

// Protocol returns the clients' security.protocol.
func (s Security) Protocol() config.Protocol {
	switch {
	case s.TLS && s.SASL != "":
		return config.SASLSSL
	case s.TLS:
		return config.SSL
	case s.SASL != "":
		return config.SASLPlaintext
	}
	return config.Plaintext
}

// Check refuses an unsupported mechanism, and broker configs that the listener would ignore.
func (s Security) Check(properties map[string]string) error {
	if s == (Security{}) {
		return nil
	}
	if !slices.Contains([]string{"", config.Plain, config.ScramSHA256, config.ScramSHA512}, s.SASL) {
		return fmt.Errorf("a test cluster has the SASL mechanisms PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512, not %q", s.SASL)
	}
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		if strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "listener") {
			return fmt.Errorf("%s cannot be set: a test cluster configures TLS and SASL itself", name)
		}
	}
	return nil
}

// credentials are what the brokers of a cluster share to implement its Security.
type credentials struct {
	ca    []byte
	tls   *tls.Config
	sasl  config.SASL
	users []catalog.User
}

// CA returns the certificate that clients must trust, as PEM, or nil without TLS.
func (c *Cluster) CA() []byte { return slices.Clone(c.credentials.ca) }

func (c *Cluster) issueCertificate() error {
	now := time.Now() // virtual inside testing/synctest, as for the clients that verify it
	request := authority.Request{Name: "broker", Hosts: []string{"localhost", "127.0.0.1", "::1"}, From: now.Add(-time.Hour), To: now.AddDate(1, 0, 0)}
	for _, addr := range c.Addrs() {
		if name, _, _ := net.SplitHostPort(addr); !slices.Contains(request.Hosts, name) {
			request.Hosts = append(request.Hosts, name)
		}
	}
	ca, _, err := authority.New("Millrace test CA", now, request.To)
	if err != nil {
		return err
	}
	pair, err := ca.Issue(request)
	if err != nil {
		return err
	}
	certificate, err := tls.X509KeyPair(pair.Certificate, pair.Key)
	c.credentials.ca, c.credentials.tls = ca.PEM, &tls.Config{Certificates: []tls.Certificate{certificate}}
	return err
}

func (c *Cluster) prepareSASL() (err error) {
	user := catalog.User{Name: Username}
	for _, mechanism := range []catalog.Mechanism{catalog.SCRAMSHA256, catalog.SCRAMSHA512} {
		credential, err := login.NewCredential(mechanism, Password, []byte(rand.Text()), login.LeastIterations)
		if err != nil {
			return err
		}
		user.Credentials = append(user.Credentials, credential)
	}
	c.credentials.users = []catalog.User{user}
	properties := c.options.Properties
	if _, set := properties["authorizer.class.name"]; !set {
		properties["authorizer.class.name"] = config.StandardAuthorizer
	}
	if _, set := properties["super.users"]; !set && properties["authorizer.class.name"] != "" {
		properties["super.users"] = "User:" + Username
	}
	protocol, settings := c.options.Security.Protocol(), maps.Clone(properties)
	delete(properties, "connections.max.reauth.ms") // the listener has it; a broker would warn that no configured listener does
	settings["sasl.enabled.mechanisms"] = c.options.Security.SASL
	if c.credentials.sasl, err = (config.Listener{Name: protocol.String(), Protocol: protocol}).SASL(settings); err != nil {
		return fmt.Errorf("%w: %w", millrace.ErrConfig, err)
	}
	return nil
}

// checkUser detects a directory that was created without SASL: only a new cluster gets initial users.
func (c *Cluster) checkUser() error {
	if _, ok := node.Newest(c.Broker(1).Node()).User(Username); !ok {
		return fmt.Errorf("%w: the cluster in %s has no user %q: use SASL with an empty directory", millrace.ErrConfig, c.options.Dir, Username)
	}
	return nil
}

// secure replaces a broker's plaintext listener. The transport terminates TLS.
func (c *Cluster) secure(broker *node.Config, transport host.Transport) {
	protocol := c.options.Security.Protocol()
	if protocol == config.Plaintext {
		return
	}
	broker.Listeners = []node.Listener{{Name: protocol.String(), Protocol: protocol, Listen: broker.Listen, Transport: transport, SASL: c.credentials.sasl}}
	broker.Users = c.credentials.users
	if len(broker.Secret) == 0 && len(c.members) > 1 { // authentication of clients requires that of peers
		broker.Secret = []byte("the peer network is in memory, and needs no secret")
	}
}
