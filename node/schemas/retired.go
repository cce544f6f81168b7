package schemas

import (
	"bytes"
	"fmt"
	"slices"
)

// RetireIDs adds to the records of a subject's permanent deletion one for each id that loses its last version. Each has a key of
// its own, so compaction keeps it. Its subject and aliases are the evidence for MayHaveDeletedAliases.
func (m *Image) RetireIDs(subject string, deletion []Record) []Record {
	after := m
	for _, r := range deletion {
		after = after.Apply(0, r)
	}
	var records []Record
	for _, v := range m.Versions(subject, true) {
		if after.Schema(v.Context, v.ID) == nil {
			k := recordKey{Kind: kindNoop, Subject: Qualify(v.Context, fmt.Sprint("retired-id-", v.ID))}
			retired := &deletedID{Context: v.Context, ID: v.ID, Digest: m.Schema(v.Context, v.ID).Digest[:]}
			retired.Subject, retired.Aliases = v.Subject, v.HasAliases()
			records = append(records, Record{encode(k), encode(noopValue{Retired: retired})})
		}
	}
	return append(records, deletion...)
}

// retiredForAnother reports whether the unused id of s is known to have belonged to another schema.
func (m *Image) retiredForAnother(s *Schema) bool {
	if d, ok := m.retired.Get(key{name: s.Context, number: s.ID}); ok {
		return !bytes.Equal(d.Digest, s.Digest[:])
	}
	return slices.ContainsFunc(m.deleted, func(d deletedID) bool {
		return d.Context == s.Context && d.ID == s.ID && !bytes.Equal(d.Digest, s.Digest[:])
	})
}
