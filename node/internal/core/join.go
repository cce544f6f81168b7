package core

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"millrace/net/peer"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/store"
)

// A node that belongs to a cluster that grows: it may join one that is there, its id may be one that the cluster has given it, and
// what it was started with says nothing about how many others there are.

// ownID takes the node id of the data directory when nobody says another one.
func (c *Config) ownID(h host.Host) {
	if c.NodeID != 0 || c.Properties["node.id"] != "" || c.Properties["broker.id"] != "" || len(c.Peers) > 0 {
		return
	}
	node, ok := store.NodeOf(h.Disk)
	if !ok && c.Join != nil {
		node = -1
	}
	if ok || c.Join != nil {
		c.given = &node
	}
}

// joinCluster makes an empty data directory that of a new broker of a cluster, if the configuration says so.
func (b *Broker) joinCluster() error {
	c := b.Config
	if c.given != nil {
		c.NodeID = *c.given
	}
	if c.Join != nil {
		if err := c.checkAdvertised(); err != nil {
			return err
		}
		o := store.JoinOptions{
			Node: c.NodeID, Listen: c.PeerListen, Host: c.peerHost(), Advertise: c.PeerAdvertise, Secret: c.Secret, Transport: c.PeerTransport, Cancel: c.Cancel, Knows: c.Level,
			Through: func() ([]peer.Address, error) {
				through, err := c.Join()
				var list []peer.Address
				for _, p := range through {
					list = append(list, peer.Address{Node: p.Node, Addr: p.Addr})
				}
				return list, err
			},
		}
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

// peerHost is the name by which other machines know this one: that which clients are told.
func (c *Config) peerHost() string {
	for _, l := range c.Listeners {
		addr := l.Advertise
		if addr == "" && !isWildcard(l.Listen) {
			addr = l.Listen
		}
		if name, _, err := SplitAddress(addr); err == nil && name != "" {
			return name
		}
	}
	return ""
}

// checkAdvertised refuses listeners of which other nodes could not tell clients.
func (c *Config) checkAdvertised() error {
	for _, l := range c.Listeners {
		if l.Advertise == "" && isWildcard(l.Listen) {
			return fmt.Errorf("%w: %s is every address of this machine, which is nothing that the other nodes could tell clients: say with advertise where clients reach this node", ErrConfig, l.Listen)
		}
	}
	return nil
}

// listenersWithLastPorts are the listeners of a node that has joined, with the ports that clients know from before, where any free one will do.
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

// openTo is where other nodes reach this one. A lone one that they could only reach without a secret is closed to them.
func (c *Config) openTo(h host.Host) string {
	if c.Joinable && len(c.Peers) == 0 && c.PeerListen == "" && c.Join == nil {
		return "127.0.0.1:0"
	}
	if len(c.Peers) > 1 || c.PeerListen == "" || len(c.Secret) > 0 || c.PeerTransport != nil || isLoopback(c.PeerListen) {
		return c.PeerListen
	}
	h.Log.Warn("other brokers cannot join this one: its address for them can be reached from other machines, and there is neither a secret nor a certificate", "address", c.PeerListen)
	return ""
}

// Standalone says that the cluster is this node, which then needs no address of its own: each client knows one.
func (s *Settings) Standalone() bool {
	if s.opened != nil {
		return store.Alone(s.opened)
	}
	return len(s.Config.Peers) <= 1
}

// voters are the nodes whose majority changes the catalog.
func (s *Settings) voters() []int32 {
	if s.opened != nil {
		return store.VotingNodes(s.opened)
	}
	var list []int32
	for _, p := range s.Config.Peers {
		list = append(list, p.Node)
	}
	return list
}
