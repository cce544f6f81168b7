//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/internal/broker"
	"millrace/cmd/internal/gate"
	"millrace/cmd/internal/install"
	"millrace/internal/auth/authority"
	"millrace/net/ports"
)

// Each broker has two ports: one in plaintext, for what this program does itself, and one that lets clients in by TLS and a login.
// A place that is secure sends its clients to the other port.

// access is how clients come to the secure port. Programs get it by their environment; see variables.
type access struct {
	mechanism, user, password string
	dir                       string // of certificates
}

// The user as which all clients log in, who may do everything.
const (
	secureUser     = "compat"
	securePassword = "it's \"compat\""
)

// variables tell a program how to log in: its harness has one function that heeds them. Trust stores of old Java clients are
// PKCS12, with the password "millrace".
func (a *access) variables() []string {
	return []string{
		"COMPAT_MECHANISM=" + a.mechanism, "COMPAT_USER=" + a.user, "COMPAT_PASSWORD=" + a.password, "COMPAT_APPLICATION=" + applicationUser,
		"COMPAT_AUTHORITY=" + filepath.Join(a.dir, "authority.pem"), "COMPAT_TRUST=" + filepath.Join(a.dir, "trust.p12"),
	}
}

// arguments are the same for kcat.
func (a *access) arguments() []string {
	if a == nil {
		return nil
	}
	return []string{"-X", "security.protocol=SASL_SSL", "-X", "sasl.mechanism=" + a.mechanism, "-X", "sasl.username=" + a.user,
		"-X", "sasl.password=" + a.password, "-X", "ssl.ca.location=" + filepath.Join(a.dir, "authority.pem")}
}

// makeAccess makes certificates for brokers on this machine.
func makeAccess(ctx context.Context, dir string) (*access, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	now := time.Now()
	signer, own, err := authority.New("compat", now, now.Add(24*time.Hour))
	if err != nil {
		return nil, err
	}
	server, err := signer.Issue(authority.Request{Name: "broker", Hosts: []string{"127.0.0.1", "localhost"}, From: now.Add(-time.Hour), To: now.Add(24 * time.Hour)})
	if err != nil {
		return nil, err
	}
	for name, text := range map[string][]byte{"authority.pem": own.Certificate, "server.pem": append(server.Key, server.Certificate...)} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return nil, err
		}
	}
	a := &access{mechanism: "SCRAM-SHA-512", user: secureUser, password: securePassword, dir: dir}
	keytool, err := exec.LookPath("keytool")
	if err != nil {
		return a, nil // there is no Java, so nobody needs it
	}
	return a, install.Run(ctx, dir, keytool, "-importcert", "-noprompt", "-alias", "authority", "-file", "authority.pem", "-keystore", "trust.p12", "-storetype", "PKCS12", "-storepass", "millrace")
}

// secureSettings are the broker's side, the same for Millrace and Kafka. Who comes in plaintext is this program.
func secureSettings(dir string) []string {
	const modules = "org.apache.kafka.common.security."
	return []string{
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + filepath.Join(dir, "server.pem"),
		"sasl.enabled.mechanisms=SCRAM-SHA-512,SCRAM-SHA-256,PLAIN",
		"listener.name.clients.scram-sha-512.sasl.jaas.config=" + modules + "scram.ScramLoginModule required;",
		"listener.name.clients.scram-sha-256.sasl.jaas.config=" + modules + "scram.ScramLoginModule required;",
		"listener.name.clients.plain.sasl.jaas.config=" + modules + "plain.PlainLoginModule required user_" + secureUser + `="it's \\"compat\\"";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users=User:ANONYMOUS;User:" + secureUser,
	}
}

// secureLine gives the command line of a Millrace two ports instead of the one of --listen.
func secureLine(what string, login *access) string {
	if login == nil || what == "kafka" {
		return what
	}
	return strings.NewReplacer(" --listen {listen}", "", " --advertise {advertise}", "").Replace(what) + secureListeners
}

// securePorts gives each broker a second port.
func securePorts(c *broker.Cluster, login *access, err error) (*broker.Cluster, error) {
	if login == nil || err != nil {
		return c, err
	}
	free, err := ports.Addresses(len(c.Nodes))
	for i := range free {
		c.Nodes[i].Secure = free[i]
	}
	return c, err
}

const secureListeners = " --override listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:SASL_SSL --override listeners=PLAINTEXT://{listen},CLIENTS://{secure}" +
	" --override advertised.listeners=PLAINTEXT://{advertise},CLIENTS://{secure}"

// addUser makes the user, through the plaintext port.
func addUser(ctx context.Context, at []string) error {
	c, err := kgo.NewClient(kgo.SeedBrokers(at...))
	if err != nil {
		return err
	}
	defer c.Close()
	a := kadm.NewClient(c)
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		done, err := a.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: secureUser, Mechanism: m, Password: securePassword}})
		if err = errors.Join(err, done.Error()); err != nil {
			return fmt.Errorf("adding the user %s: %w", secureUser, err)
		}
	}
	return nil
}

// securePlace ends the names of secure places.
const securePlace = ", SASL_SSL"

// secured is the same place for clients that come to the secure ports.
func (p *place) secured(a *access) *place {
	s := *p
	s.name, s.login, s.ports = p.name+securePlace, a, secureAddresses(p.cluster)
	return &s
}

func secureAddresses(c *broker.Cluster) []string {
	var list []string
	for _, b := range c.Nodes {
		list = append(list, b.Secure)
	}
	return list
}

// The values of --ways: how clients come.
const (
	wayPlain  = "plain"
	waySecure = "secure"
	wayBoth   = "both"
	wayChance = "chance" // one of the two, drawn for each client
)

// places are where a client is checked: at all places, by the ways that were asked for.
func (c *client) places(all []*place, ways string, seed uint64) []*place {
	if ways == wayChance {
		ways = []string{wayPlain, waySecure}[gate.Pick(seed, c.name, 2)]
	}
	var chosen []*place
	for _, p := range all {
		open := p.login == nil
		if plain := c.alone || c.plain; (plain && open) || (!plain && (ways == wayBoth || open == (ways == wayPlain))) {
			chosen = append(chosen, p)
		}
	}
	return chosen
}

// prefix begins the names of what a client makes at a place.
func (p *place) prefix(client string) string {
	name := strings.NewReplacer(" ", "-", ".", "-", "/", "-", "@", "").Replace("compat-" + client)
	if p.login != nil {
		name += "-secure"
	}
	return name
}
