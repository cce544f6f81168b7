package store

import (
	"slices"
	"time"

	"millrace/net/peer"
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
