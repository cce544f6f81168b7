package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/base/address"
	"millrace/net/peer"
	"millrace/node/config"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store"
)

// In a cluster that grows, a broker may join later and be assigned its id, and its configuration does not determine the number of
// brokers.

// ownID takes the node id from the data directory unless one is configured.
func (c *Config) ownID(h host.Host) {
	if c.NodeID != 0 || c.Properties["node.id"] != "" || c.Properties["broker.id"] != "" || len(c.Peers) > 0 {
		return
	}
	node, ok := datadir.NodeOf(h.Disk)
	if !ok && c.Join != nil {
		node = -1
	}
	if ok || c.Join != nil {
		c.given = &node
	}
}

// applyPin turns the peers of a pinned broker into the addresses to join through, if it is not one of them. All brokers of a
// cluster can then have the same configuration, however many there are.
func (c *Config) applyPin() error {
	switch {
	case !c.Pinned:
	case c.ClusterID == "":
		return fmt.Errorf("%w: a pinned broker needs a cluster id", ErrConfig)
	case c.Join == nil && len(c.Peers) > 0 && !slices.ContainsFunc(c.Peers, func(p address.Peer) bool { return p.Node == c.NodeID }):
		through := c.Peers
		c.Peers, c.Join = nil, func() ([]address.Peer, error) { return through, nil }
	}
	return nil
}

// joinCluster joins an existing cluster with an empty data directory, if that is configured or the broker is replaced automatically.
func (b *Broker) joinCluster() error {
	c := b.Config
	if c.given != nil {
		c.NodeID = *c.given
	}
	if c.Join != nil {
		if err := c.checkAdvertised(); err != nil {
			return err
		}
	}
	o := c.joinOptions()
	replaced, err := b.awaitReplacement(o)
	if err != nil {
		return fmt.Errorf("wait for automatic replacement: %w", err)
	}
	if c.Join != nil || replaced {
		node, err := store.Join(b.Host, o)
		if err != nil {
			return fmt.Errorf("join a cluster: %w", err)
		}
		c.NodeID = node
	}
	if c.NodeID != b.Config.NodeID {
		static := maps.Clone(b.Static)
		static["node.id"] = strconv.Itoa(int(c.NodeID))
		static["broker.id"] = static["node.id"]
		b.Settings = newSettings(c, config.Map(static))
	}
	return nil
}

func (c *Config) joinOptions() store.JoinOptions {
	o := store.JoinOptions{
		Node: c.NodeID, ClusterID: c.ClusterID, Listen: c.PeerListen, Host: c.peerHost(), Advertise: c.PeerAdvertise,
		Secret: c.Secret, Transport: c.PeerTransport, Transition: c.PeerTransition, Cancel: c.Cancel, Knows: c.Level,
		Through: func() ([]peer.Address, error) {
			through, err := c.contacts()
			var list []peer.Address
			for _, p := range through {
				list = append(list, peer.Address{Node: p.Node, Addr: p.Addr})
			}
			return list, err
		},
	}
	if i := slices.IndexFunc(c.Peers, func(p address.Peer) bool { return p.Node == c.NodeID }); i >= 0 {
		o.Advertise = cmp.Or(o.Advertise, c.Peers[i].Addr)
	}
	return o
}

// peerHost returns the host name for peers, which is the one advertised to clients.
func (c *Config) peerHost() string {
	for _, l := range c.Listeners {
		addr := l.Advertise
		if addr == "" && !isWildcard(l.Listen) {
			addr = l.Listen
		}
		if name, _, err := address.Split(addr); err == nil && name != "" {
			return name
		}
	}
	return ""
}

// checkAdvertised rejects listeners that have no address that other brokers could advertise.
func (c *Config) checkAdvertised() error {
	for _, l := range c.Listeners {
		if l.Advertise == "" && isWildcard(l.Listen) {
			return fmt.Errorf("%w: %s is a wildcard address, which other brokers cannot advertise to clients: set --advertise or advertised.listeners", ErrConfig, l.Listen)
		}
	}
	return nil
}

// listenersWithLastPorts returns the listeners. For a broker that has joined, port 0 becomes the previously registered port if
// that is free.
func (b *Broker) listenersWithLastPorts() []Listener {
	listeners := b.Config.Listeners
	own, ok := b.Store.Catalog().Broker(b.Config.NodeID)
	if !ok || b.Config.Join == nil {
		return listeners
	}
	listeners = slices.Clone(listeners)
	for i, l := range listeners {
		for _, known := range own.Listeners {
			at := strings.TrimSuffix(l.Listen, ":0") + ":" + strconv.Itoa(int(known.Port))
			if known.Name != l.Name || !strings.HasSuffix(l.Listen, ":0") {
				continue
			}
			if host.TryListen(b.Host.Transport, at) == nil {
				listeners[i].Listen = at
			}
		}
	}
	return listeners
}

// openTo returns the peer listen address. It is empty for a standalone broker that other machines could join without
// authentication.
func (c *Config) openTo(h host.Host) string {
	if c.Joinable && len(c.Peers) == 0 && c.PeerListen == "" && c.Join == nil {
		return "127.0.0.1:0"
	}
	if len(c.Peers) > 1 || c.PeerListen == "" || !c.peersOpen() || isLoopback(c.PeerListen) {
		return c.PeerListen
	}
	h.Log.Warn("other brokers cannot join: the peer address is reachable from other machines, and there is neither a secret nor a certificate", "address", c.PeerListen)
	return ""
}

// Standalone reports whether this is the only broker. It then needs no advertised address, since every client already has one.
func (s *Settings) Standalone() bool {
	if s.opened != nil {
		return s.opened.Alone()
	}
	return len(s.Config.Peers) <= 1
}

// voters returns the members of the controller quorum.
func (s *Settings) voters() []int32 {
	if s.opened != nil {
		return s.opened.VotingNodes()
	}
	var list []int32
	for _, p := range s.Config.Peers {
		list = append(list, p.Node)
	}
	return list
}

// preferredPeerPort derives a dynamic port from the client port of a standalone broker that others may join, or returns
// 0. The same command then listens at the same peer address on an empty directory too, where its cluster claims it.
func (c *Config) preferredPeerPort() int {
	// The modulus is a prime, so that the usual 9092, 19092 and 29092 get different ports.
	const firstDynamicPort, modulus = 49152, 16381
	if !c.Joinable || len(c.Peers) > 0 || c.Join != nil || len(c.Listeners) == 0 {
		return 0
	}
	_, text, _ := strings.CutLast(c.Listeners[0].Listen, ":")
	port, err := strconv.Atoi(text)
	if err != nil || port == 0 {
		return 0
	}
	return firstDynamicPort + port%modulus
}
