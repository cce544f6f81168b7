package store

import (
	"encoding/binary"
	"slices"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/store/internal/peercall"
)

// A node registers its peer address in the catalog, but it can do so only once the others dial that address: Raft needs
// a connection in each direction. A node whose address has changed therefore announces it on the connections that it
// has dialled.

// These limits count rounds of the cluster task (one a second) in which a peer has not dialled back.
const (
	// announceAddressAfter is when a node announces an address that has not changed at this start: the peer may have
	// been offline during an earlier change.
	announceAddressAfter = 3
	logOneWayAfter       = 5
	logOneWayEvery       = 30
	// warnOneWayAfter allows for a peer's stale name cache.
	warnOneWayAfter = 60
)

// repeatAddress is how often a changed address is sent to a peer after its link has come up.
const repeatAddress = 3

const oneWayWarning = "a peer accepts connections from this node but does not connect back; " +
	"check that it can reach this node's peer address"

// addressMessage is a node's announcement of its peer address. previous is the address that it had before this start,
// if that differs.
type addressMessage struct {
	node              int32
	address, previous string
}

func (n addressMessage) encode() []byte {
	b := []byte{peercall.Version}
	for _, text := range []string{n.address, n.previous} {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	return b
}

func decodeAddressMessage(from int32, b []byte) (addressMessage, error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return addressMessage{}, peercall.ErrMalformed
	}
	n := addressMessage{node: from, address: string(f.Sized()), previous: string(f.Sized())}
	if _, _, ok := cutPort(n.address); !ok {
		return n, peercall.ErrMalformed
	}
	return n, f.Done()
}

// announcedAddress is an address that a peer has announced. registered is what the local catalog had for it at that
// time.
type announcedAddress struct {
	peer.Address
	registered string
}

// current reports whether the announced address still applies: the catalog has registered no other address for the node
// since the announcement.
func (a announcedAddress) current(image *catalog.Image) bool {
	now := registeredAddress(image, a.Node)
	return now == a.registered || now == a.Addr
}

func registeredAddress(image *catalog.Image, node int32) string {
	if b, ok := image.Broker(node); ok {
		return b.Peer
	}
	return ""
}

// handle records the address that a peer has announced. An address from Options.Peers may be a route that only this
// node uses, such as a proxy, so it is replaced only if it equals the peer's previous address or was already replaced.
func (n addressMessage) handle(c *cluster) {
	s, m := c.set, c.set.membership
	if !c.self.Load().Formed() || slices.Contains(m.peerList(), peer.Address{Node: n.node, Addr: n.address}) {
		return
	}
	all := *m.announced.Load()
	same := func(a announcedAddress) bool { return a.Node == n.node }
	if i := slices.IndexFunc(s.o.Peers, func(p peer.Address) bool { return p.Node == n.node }); i >= 0 {
		if s.o.Peers[i].Addr != n.previous && !slices.ContainsFunc(all, same) {
			return
		}
		s.host.Log.Warn("a peer has changed its address; update the peer list before this node restarts",
			"peer", n.node, "address", n.address)
	} else {
		s.host.Log.Info("peer announced its address", "peer", n.node, "address", n.address)
	}
	all = append(slices.DeleteFunc(slices.Clone(all), same),
		announcedAddress{peer.Address{Node: n.node, Addr: n.address}, registeredAddress(s.Catalog(), n.node)})
	m.announced.Store(&all)
	s.metadata.changes.Wake() // makes followPeers dial the new address
}

// withAnnounced replaces the addresses in list by those that the peers have announced since.
func (m *membership) withAnnounced(list []peer.Address, image *catalog.Image) []peer.Address {
	for _, a := range *m.announced.Peek() {
		if i := slices.IndexFunc(list, func(p peer.Address) bool { return p.Node == a.Node }); i >= 0 && a.current(image) {
			list[i] = a.Address
		}
	}
	return list
}

// announceAddress sends this node's address to the peers that it can dial but that do not dial back. A changed address
// also goes to each peer that comes up, because one that lacks it may be up through a relay. It yields only when it
// sends, so that it leaves other simulated schedules unchanged.
func (c *cluster) announceAddress() {
	s, m := c.set, c.set.membership
	if !c.self.Peek().Formed() {
		return
	}
	if last := lastPeerAddress(&s.identity, s.PeekCatalog()); last != "" && last != m.address {
		c.previousAddress = last
	}
	before := c.oneWay
	c.oneWay = nil
	for _, node := range s.links.Dialled() {
		rounds, up := before[node]+1, c.linked(node)
		changed := c.previousAddress != "" && (!up || c.addressRepeats[node] < repeatAddress)
		unreachable := !up && rounds >= announceAddressAfter
		if changed || unreachable {
			c.addressRepeats[node]++
			s.links.Tell(node, messageAddress, addressMessage{address: m.address, previous: c.previousAddress}.encode())
		}
		if up {
			continue
		}
		if c.oneWay == nil {
			c.oneWay = map[int32]int{}
		}
		c.oneWay[node] = rounds
		switch {
		case rounds%logOneWayEvery != logOneWayAfter:
		case rounds < warnOneWayAfter:
			s.host.Log.Info(oneWayWarning, "peer", node, "address", m.address)
		default:
			s.host.Log.Warn(oneWayWarning, "peer", node, "address", m.address)
		}
	}
}

// majorityConnected reports whether this node has connections to a majority of the voters, counting itself.
func (s *Set) majorityConnected() bool {
	if s.links == nil || len(s.links.Dialled()) == 0 {
		return false
	}
	voters, running := s.VotingNodes(), 0
	for _, node := range voters {
		if node == s.o.Node || s.links.Connected(node) {
			running++
		}
	}
	return running > len(voters)/2
}
