// Package httpmember defines the member IDs with which the HTTP server uses share groups (decisions 70, 85 and 86).
//
// Brokers serve such a member without a share session. A session is what ties other members to their user, so the ID
// does that instead: it is a prefix, a random nonce, and a hash of the nonce, the user and the group.
package httpmember

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
)

const (
	// Prefix begins every ID. Kafka's clients use UUIDs, which have no colon in any encoding.
	Prefix = "http:"
	// length is the protocol's limit. It leaves 96 bits for the hash, after the 15 characters of the nonce.
	length   = 36
	nonceEnd = len(Prefix) + 15
)

// Nonce is the random part of an ID.
type Nonce [11]byte

// New returns an ID that only one user can use, in one group.
func New(nonce Nonce, user, group string) string {
	return withHash(Prefix+base64.RawURLEncoding.EncodeToString(nonce[:]), user, group)
}

func withHash(head, user, group string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s%d:%s%s", head, len(user), user, group))
	return head + base64.RawURLEncoding.EncodeToString(sum[:12])
}

// Is reports whether a member ID has the form that New returns.
func Is(id string) bool { return len(id) == length && strings.HasPrefix(id, Prefix) }

// BelongsTo reports whether an ID was created for a user and a group.
func BelongsTo(id, user, group string) bool {
	return Is(id) && id == withHash(id[:nonceEnd], user, group)
}

// topicBytes is how much of a topic's ID a nonce can begin with: one group of base64, which leaves 64 random bits.
const topicBytes = 3

// ForTopic returns the nonce with a mark of the topic whose records its ID will lock.
func (n Nonce) ForTopic(topicID [16]byte) Nonce {
	copy(n[:], topicID[len(topicID)-topicBytes:])
	return n
}

// IsForTopic reports whether an ID has the mark of a topic. It detects mistakes, and is no protection.
func IsForTopic(id string, topicID [16]byte) bool {
	return strings.HasPrefix(id, Prefix+base64.RawURLEncoding.EncodeToString(topicID[len(topicID)-topicBytes:]))
}
