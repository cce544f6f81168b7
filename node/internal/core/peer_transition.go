package core

import (
	"bytes"
	"fmt"
	"slices"

	"millrace/internal/base/address"
	"millrace/net/peer"
)

// PeerTransition lists the credentials that a broker accepts from other brokers besides its own.
type PeerTransition = peer.Transition

// peersOpen reports whether a program without a secret or a certificate can connect as a broker.
func (c *Config) peersOpen() bool { return c.PeerTransition.Open(c.Secret, c.PeerTransport != nil) }

// checkTransition refuses a transition that has no effect, or that opens the peer port to other machines.
func (c *Config) checkTransition() error {
	t, problem := c.PeerTransition, ""
	exposed := (c.PeerListen != "" && !isLoopback(c.PeerListen)) || slices.ContainsFunc(c.Peers, func(p address.Peer) bool { return !isLoopback(p.Addr) })
	switch {
	case t.Plaintext && c.PeerTransport == nil:
		problem = "--peer-allow-plaintext requires peer certificates"
	case t.NoSecret && len(c.Secret) == 0:
		problem = "--previous-secret-file none requires --secret-file"
	case len(t.PreviousSecret) > 0 && bytes.Equal(t.PreviousSecret, c.Secret):
		problem = "--previous-secret-file and --secret-file hold the same secret"
	case (t.Plaintext || t.NoSecret) && c.peersOpen() && exposed:
		problem = "--peer-allow-plaintext or --previous-secret-file none would admit any host that reaches the peer port: keep the cluster's --secret-file"
	default:
		return nil
	}
	return fmt.Errorf("%w: %s", ErrConfig, problem)
}

// transitionRisks remind the operator to finish a transition. They are not fatal in strict mode, which must be able to rotate
// too; what a transition exposes is among the other risks.
func (c *Config) transitionRisks() (list []Risk) {
	if t := c.PeerTransition; len(t.PreviousSecret) > 0 || t.NoSecret {
		list = append(list, Risk{Message: "brokers without the current secret are still accepted: remove --previous-secret-file once all brokers have it"})
	}
	if c.PeerTransition.Plaintext {
		list = append(list, Risk{Message: "brokers without TLS are still accepted: remove --peer-allow-plaintext once all brokers have certificates"})
	}
	return list
}
