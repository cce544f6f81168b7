package schemas

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"uuid"
)

// Avro is the type of a schema whose record names none.
const Avro = "AVRO"

// Latest selects the highest version of a subject.
const Latest int32 = -1

// Content is what an id stands for.
type Content struct {
	// Type is AVRO, PROTOBUF or JSON.
	Type       string
	Text       string
	References []Reference
	// Metadata and RuleSet are stored and returned. Clients interpret them.
	Metadata, RuleSet Document
}

// Reference names a version that a schema depends on. A subject without a context is in that of the schema.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

// Schema is the content stored under an id. It must not be modified.
type Schema struct {
	Content
	Context string
	ID      int32
	GUID    GUID
	// Digest is equal for two schemas exactly if their contents are.
	Digest [sha256.Size]byte

	// computedGUID and formerGUID are those of the content, now and at feature level 6.
	computedGUID, formerGUID GUID
	// recordedGUID is set if the schema's records state its GUID.
	recordedGUID bool
	fingerprint  int32
}

// Version is one version of a subject. It must not be modified.
type Version struct {
	*Schema
	Subject string
	Number  int32
	// Deleted marks a soft-deleted version.
	Deleted bool
	// Offset is that of the version's first record among those read. It can differ between brokers after a compaction.
	Offset int64
	// Timestamp is the time of the registration in Unix milliseconds, or 0 if the record has none.
	Timestamp int64

	mixedIndexes bool
}

// GUID identifies a schema's content in all contexts. Serializers can put it in a record header instead of the id.
type GUID [16]byte

// String returns the GUID in the form of a UUID.
func (g GUID) String() string { return uuid.UUID(g).String() }

// ParseGUID is the inverse of GUID.String.
func ParseGUID(text string) (g GUID, ok bool) {
	id, err := uuid.Parse(text)
	return GUID(id), err == nil
}

func (c *Content) digest() [sha256.Size]byte {
	parts := []string{c.Type, c.Text, string(c.Metadata), string(c.RuleSet)}
	for _, r := range c.References {
		parts = append(parts, r.Name, r.Subject, fmt.Sprint(r.Version))
	}
	var b []byte
	for _, p := range parts {
		b = append(binary.AppendUvarint(b, uint64(len(p))), p...)
	}
	return sha256.Sum256(b)
}

func newSchema(context string, id int32, c Content) *Schema {
	guid := c.guid()
	s := &Schema{Content: c, Context: context, ID: id, GUID: guid, Digest: c.digest(),
		computedGUID: guid, formerGUID: guid, fingerprint: fingerprint(c.Text)}
	if c.Metadata != "" || c.RuleSet != "" {
		s.formerGUID = c.levelSixGUID()
	}
	return s
}

// sameReferences ignores the order of the references and the spelling of their subjects.
func sameReferences(context string, a, b []Reference) bool {
	within := func(list, other []Reference) bool {
		return !slices.ContainsFunc(list, func(x Reference) bool {
			return !slices.ContainsFunc(other, func(y Reference) bool {
				return x.Name == y.Name && x.Version == y.Version && Within(context, x.Subject) == Within(context, y.Subject)
			})
		})
	}
	return len(a) == len(b) && within(a, b) && within(b, a)
}

func (v *Version) softDeleted() *Version {
	deleted := *v
	deleted.Deleted = true
	return &deleted
}
