package store

import (
	"slices"
	"time"

	"millrace/net/peer"
	"millrace/node/datadir"
	"millrace/node/host"
)

// A guest of a large cluster dials contactsAtOnce brokers, and as many more after each widenContactsEvery. Any one can
// answer its request, and dialling all would make every broker pay for every join.
const (
	contactsAtOnce     = 3
	widenContactsEvery = time.Second
)

// joinContacts selects the brokers that a guest dials: the first count of all.
type joinContacts struct {
	all     []peer.Address
	count   int
	widenAt host.Instant
}

func newJoinContacts(h host.Host, all []peer.Address) *joinContacts {
	if len(all) <= MaxFullMesh {
		return &joinContacts{all: all, count: len(all)}
	}
	// A random start keeps repeated attempts from trying the same failed brokers.
	first := h.Random.Uint64("join-contacts") % uint64(len(all))
	return &joinContacts{slices.Concat(all[first:], all[:first]), contactsAtOnce, h.Clock.Now().Add(widenContactsEvery)}
}

func (c *joinContacts) dialled() []peer.Address { return c.all[:c.count] }

// widen selects more brokers if that is due, and reports whether it did.
func (c *joinContacts) widen(now host.Instant) bool {
	if c.count == len(c.all) || now < c.widenAt {
		return false
	}
	c.count, c.widenAt = min(c.count+contactsAtOnce, len(c.all)), now.Add(widenContactsEvery)
	return true
}

// guestLinks are the connections of a guest to its contacts.
type guestLinks struct {
	links    *peer.Links
	handler  *joinHandler
	contacts *joinContacts
}

// dialAsGuest starts to dial brokers of a cluster. The caller closes the links.
func dialAsGuest(h host.Host, identity *datadir.Identity, o *JoinOptions, through []peer.Address) (*guestLinks, error) {
	self := identity.Hello()
	self.Node = guestNode(identity)
	handler, contacts := newJoinHandler(h.Tasks, o.ClusterID), newJoinContacts(h, through)
	handler.admitted = o.admitted
	links, err := peer.Start(h, peer.Options{
		Self: self, Peers: contacts.dialled(), Secret: o.Secret, Transport: o.Transport, Certified: o.Transport != nil,
		Transition: o.Transition,
	}, handler)
	if err != nil {
		return nil, err
	}
	return &guestLinks{links, handler, contacts}, nil
}

// dialled returns the contacts to ask, after it has dialled more if that is due.
func (g *guestLinks) dialled(now host.Instant) []peer.Address {
	if g.contacts.widen(now) {
		g.links.SetPeers(g.contacts.dialled())
	}
	return g.contacts.dialled()
}

// verdict is joinHandler.verdict for all contacts.
func (g *guestLinks) verdict(now host.Instant) (reason string, final bool) {
	return g.handler.verdict(g.contacts.all, len(g.links.Dialled()) > 0, now)
}
