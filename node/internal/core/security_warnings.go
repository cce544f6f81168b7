package core

import (
	"fmt"
	"slices"
	"strings"

	"millrace/node/config"
)

const minEncoderSecret = 16

// Risk is a security warning about the configuration. It is reported at every start.
type Risk struct {
	// Listener names the affected listener, or is "" if the warning is not about one. Listen is its address.
	Listener, Listen string
	Message          string
}

// Risks returns the security warnings for the broker's configuration.
func (b *Broker) Risks() []Risk {
	c := b.Config
	c.Listeners = b.Listeners()
	return append(c.risks(), c.transitionRisks()...)
}

func (c *Config) risks() []Risk {
	set := func(name string) string { return strings.TrimSpace(c.Properties[name]) }
	decides := set("authorizer.class.name") != ""
	var list []Risk
	for _, l := range c.Listeners {
		settings := config.Listener{Name: l.Name, Protocol: l.Protocol}
		mechanisms, _ := settings.Setting(c.Properties, "sasl.enabled.mechanisms")
		known := c.authenticatesOn(l)
		if isLoopback(l.Listen) {
			continue
		}
		message := ""
		switch {
		case !known && !decides:
			message = "no authentication: anyone who reaches this address can read and write everything; keep it on a trusted network"
		case l.Protocol == config.SASLPlaintext && strings.Contains(mechanisms, "PLAIN"):
			message = "clients send their passwords unencrypted to this address: use SASL_SSL"
		case !l.Protocol.TLS():
			message = "client traffic to this address is not encrypted: use SSL or SASL_SSL"
		}
		if message != "" {
			list = append(list, Risk{l.Name, l.Listen, message})
		}
	}
	if c.authenticates() && !decides {
		list = append(list, Risk{Message: "there is no authorizer, so every authenticated client may do everything: set authorizer.class.name"})
	}
	if decides && strings.EqualFold(set("allow.everyone.if.no.acl.found"), "true") {
		list = append(list, Risk{Message: "every client may use resources without an ACL, because allow.everyone.if.no.acl.found is set"})
	}
	if secret := set(config.EncoderSecret); secret != "" && len(secret) < minEncoderSecret {
		list = append(list, Risk{Message: config.EncoderSecret + " is short enough to be guessed: use one from `openssl rand -base64 32`"})
	}
	return append(list, c.peerRisks()...)
}

// authenticatesOn reports whether clients of a listener must authenticate.
func (c *Config) authenticatesOn(l Listener) bool {
	certificate, _ := config.Listener{Name: l.Name, Protocol: l.Protocol}.Setting(c.Properties, "ssl.client.auth")
	return l.Protocol.Login() || (l.Protocol == config.SSL && certificate == "required")
}

// authenticates reports whether clients of any listener must.
func (c *Config) authenticates() bool { return slices.ContainsFunc(c.Listeners, c.authenticatesOn) }

// Authenticates reports whether the broker has a listener whose clients must authenticate.
func (b *Broker) Authenticates() bool { return b.Config.authenticates() }

// peersBypassAuthentication reports whether a program could avoid client authentication by connecting as a broker.
func (c *Config) peersBypassAuthentication() bool {
	return c.peersOpen() && c.authenticates()
}

// peerRisks are those of the links between brokers.
func (c *Config) peerRisks() []Risk {
	if c.peersBypassAuthentication() && (len(c.Peers) > 1 || c.Join != nil) {
		return []Risk{{Message: "clients must authenticate but brokers need not, so any program on this machine can read and write everything " +
			"through the peer port: use --secret-file or --peer-certificate"}}
	}
	if (c.PeerTransport != nil && !c.PeerTransition.Plaintext) || c.peersOpen() { // without a secret, links stay on this machine
		return nil
	}
	addresses := []string{c.PeerListen, c.PeerAdvertise}
	if len(c.Peers) > 1 {
		for _, p := range c.Peers {
			addresses = append(addresses, p.Addr)
		}
	}
	if c.Join != nil && c.PeerListen == "" { // it listens on the interface that leads to the cluster
		addresses = append(addresses, c.peerHost()+":0")
	}
	for _, addr := range addresses {
		if addr != "" && !isLoopback(addr) {
			return []Risk{{Message: "peer links between brokers are not encrypted (" + addr + "), so records and credentials can be read and changed " +
				"on the network: use --peer-certificate, --peer-key and --peer-authority"}}
		}
	}
	return nil
}

// checkStrict refuses a configuration with risks when millrace.security=strict asks for that.
func (c *Config) checkStrict() error {
	if !config.Strict(c.Properties) {
		return nil
	}
	var all []string
	for _, r := range c.risks() {
		if r.Listener != "" {
			r.Message = fmt.Sprintf("%s at %s: %s", r.Listener, r.Listen, r.Message)
		}
		all = append(all, r.Message)
	}
	if len(all) == 0 {
		return nil
	}
	return fmt.Errorf("%w: millrace.security=strict, and the configuration has security warnings:\n  %s", ErrConfig, strings.Join(all, "\n  "))
}
