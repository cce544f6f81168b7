package core

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"millrace/internal/base/address"
	"millrace/net/peer"
	"millrace/node/access"
	"millrace/node/host"
)

// ErrConfig is wrapped by errors that report an invalid configuration.
var ErrConfig = errors.New("configuration")

// checkCluster validates the peer configuration. NodeID and Listeners must be set.
func (c *Config) checkCluster() error {
	fail := func(format string, args ...any) error {
		return fmt.Errorf("%w: %s", ErrConfig, fmt.Sprintf(format, args...))
	}
	if err := c.checkTransition(); err != nil || len(c.Peers) == 0 {
		return err
	}
	if n := len(c.Peers); n != 1 && n != 3 && n != 5 {
		return fail("%d peers: a new cluster must have one, three or five nodes", n)
	}
	own := ""
	for i, p := range c.Peers {
		if p.Node < 0 {
			return fail("peer %d@%s: the node id must not be negative", p.Node, p.Addr)
		}
		if _, _, err := address.Split(p.Addr); err != nil {
			return fail("peer %d: %v", p.Node, err)
		}
		if p.Node == c.NodeID {
			own = p.Addr
		}
		for _, q := range c.Peers[:i] {
			if p.Node == q.Node {
				return fail("peer %d is listed twice", p.Node)
			}
			if p.Addr == q.Addr {
				return fail("peers %d and %d have the same address %s", q.Node, p.Node, p.Addr)
			}
		}
	}
	if own == "" {
		return fail("node %d is not among the peers; for a new cluster the list is the same on every node and holds all of them; to join an existing one, add --cluster-id", c.NodeID)
	}
	if c.PeerListen == "" {
		c.PeerListen = own
	}
	if len(c.Peers) == 1 {
		return nil
	}
	beyond := slices.IndexFunc(c.Peers, func(p address.Peer) bool { return !isLoopback(p.Addr) })
	if beyond < 0 && !isLoopback(c.PeerListen) {
		beyond = 0
	}
	if beyond >= 0 && c.peersOpen() {
		return fail("the peer address %s is not on this machine, and there is neither a secret nor a certificate: any host that reaches the port could join", c.Peers[beyond].Addr)
	}
	for _, l := range c.Listeners {
		if l.Advertise == "" && isWildcard(l.Listen) {
			return fail("%s is a wildcard address, which other brokers cannot advertise to clients: set --advertise or advertised.listeners", l.Listen)
		}
	}
	return nil
}

// isLoopback reports whether an address is reachable from its own machine only.
func isLoopback(addr string) bool {
	name, _, err := address.Split(addr)
	if err != nil {
		return false
	}
	if ip, err := netip.ParseAddr(name); err == nil {
		return ip.IsLoopback()
	}
	return strings.EqualFold(name, "localhost")
}

// isWildcard reports whether a listen address covers all interfaces.
func isWildcard(addr string) bool {
	name, _, err := address.Split(addr)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(name)
	return name == "" || (err == nil && ip.IsUnspecified())
}

// checkAnonymous rejects the anonymous principal as a super user if a listener without authentication is reachable from other
// machines.
func (c *Config) checkAnonymous(h host.Host) error {
	rules, asks := rulesOf(c.Properties), false
	if rules == nil {
		return nil
	}
	super := slices.Contains(rules.SuperUsers, access.Anonymous)
	for _, l := range c.Listeners {
		if l.Protocol.Login() || (l.Protocol.TLS() && c.clientAuth(l.Name) == "required") {
			asks = true
		} else if super && !peer.Loopback(l.Listen) {
			return fmt.Errorf("%w: super.users names %s, which is every client of the listener %s at %s: "+
				"bind it to 127.0.0.1, or remove that principal from super.users", ErrConfig, access.Anonymous, l.Name, l.Listen)
		}
	}
	if !asks && !super && !rules.Lenient {
		h.Log.Warn("an authorizer is configured but no listener authenticates clients: they are limited to the ACLs of " + access.Anonymous + " or " + access.Everybody)
	}
	return nil
}

// clientAuth returns a listener's ssl.client.auth: none, requested or required.
func (c *Config) clientAuth(listener string) string {
	return cmp.Or(c.Properties["listener.name."+strings.ToLower(listener)+".ssl.client.auth"], c.Properties["ssl.client.auth"])
}
