package login

import (
	"slices"

	"millrace/node/catalog"
)

// A user has one credential per SCRAM mechanism. Kafka's API changes them one at a time, so they can belong to different
// passwords, and PLAIN has to know which was set last.
//
// The order is recorded as a revision: one to three zero bytes after the server key. HMAC pads its key with zeros (RFC 2104),
// so every release computes the same SCRAM signatures from such a key, and the catalog's format needs no new level.
const revisions = 3

// revision is 0 for a credential that was stored without one.
func revision(c *catalog.Credential) int { return len(c.ServerKey) - hashOf(c.Mechanism)().Size() }

func nextRevision(c *catalog.Credential) int { return max(revision(c), 0)%revisions + 1 }

// Supersede returns c marked as newer than the user's credential for the other mechanism.
func Supersede(u *catalog.User, c catalog.Credential) catalog.Credential {
	for i := range u.Credentials {
		if other := &u.Credentials[i]; other.Mechanism != c.Mechanism {
			c.ServerKey = slices.Concat(c.ServerKey, make([]byte, nextRevision(other)))
			break
		}
	}
	return c
}

// latest returns the credentials that a PLAIN password must match: the newest, or all if their order is unknown, so that
// a replaced password is never accepted.
func latest(u *catalog.User) []catalog.Credential {
	all := u.Credentials
	switch {
	case len(all) != 2:
		return all
	case revision(&all[0]) == nextRevision(&all[1]):
		return all[:1]
	case revision(&all[1]) == nextRevision(&all[0]):
		return all[1:]
	}
	return all
}
