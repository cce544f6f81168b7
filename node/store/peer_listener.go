package store

import (
	"cmp"
	"fmt"
	"slices"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
)

// anyPort is the peer listen address when none is configured.
const anyPort = "127.0.0.1:0"

// listenForPeers starts links with this node's listener and credentials, and returns the address to advertise. last is
// the address before the restart, or "". An automatically chosen port is taken from it if that is still free.
func (o *Options) listenForPeers(
	h host.Host, p peer.Options, last string, handler peer.Handler,
) (links *peer.Links, address string, err error) {
	given := ""
	if i := slices.IndexFunc(o.Peers, func(p peer.Address) bool { return p.Node == o.Node }); i >= 0 {
		given = o.Peers[i].Addr
	}
	listen := cmp.Or(o.PeerListen, given, anyPort)
	name, port, ok := cutPort(listen)
	if !ok {
		return nil, "", fmt.Errorf("peer address %s has no port", listen)
	}
	p.Secret, p.Transport, p.Certified, p.Transition = o.Secret, o.PeerTransport, o.PeerTransport != nil, o.PeerTransition
	if port == "0" && last != "" && o.PeerAdvertise == "" {
		lastName, lastPort, _ := cutPort(last)
		if listen != anyPort {
			lastName = name
		}
		p.Listen = lastName + ":" + lastPort
		if links, err = peer.Start(h, p, handler); err != nil {
			h.Log.Warn("cannot listen on the previous peer address; advertising a new one", "address", last, "error", err)
		}
	}
	if links == nil && port == "0" && o.PeerPort != 0 {
		p.Listen = fmt.Sprint(name, ":", o.PeerPort)
		links, _ = peer.Start(h, p, handler) // any other port does too
	}
	if links == nil {
		p.Listen = listen
		if links, err = peer.Start(h, p, handler); err != nil {
			return nil, "", err
		}
	}
	return links, cmp.Or(o.PeerAdvertise, given, reachable(links.Addr(), o.PeerHost)), nil
}

// lastPeerAddress returns the peer address that a node advertised before the restart, or "".
func lastPeerAddress(identity *datadir.Identity, image *catalog.Image) string {
	if own, ok := image.Broker(identity.Node); ok && own.Peer != "" {
		return own.Peer
	}
	if i := slices.IndexFunc(identity.Peers, func(p peer.Address) bool { return p.Node == identity.Node }); i >= 0 {
		return identity.Peers[i].Addr
	}
	return ""
}
