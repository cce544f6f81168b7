package shard

import (
	"errors"

	"millrace/internal/base/sections"
	"millrace/node/shard/internal/entry"
)

// manifest is the decoded data of a Raft snapshot.
type manifest struct {
	entry.Snapshot
	// members is nil unless the membership has ever changed. The snapshot's ConfState identifies the voters.
	members []Member
	lineage lineage
}

// encode returns the manifest as the data of a snapshot.
func (m *manifest) encode() []byte {
	s := m.Snapshot
	if len(m.members) > 0 {
		s.Members = appendMembers(nil, m.members)
	}
	s.Lineage = m.lineage.appendTo(nil)
	return s.Encode()
}

// decodeManifest is the inverse of encode.
func decodeManifest(b []byte) (*manifest, error) {
	s, err := entry.DecodeSnapshot(b)
	if err != nil {
		return nil, err
	}
	members, leaderships := sections.Fields{Left: s.Members}, sections.Fields{Left: s.Lineage}
	m := &manifest{Snapshot: *s, lineage: readLineage(&leaderships)}
	if s.Members != nil {
		m.members = readMembers(&members)
	}
	if !members.Whole() || !leaderships.Whole() {
		return nil, errors.New("snapshot is corrupt")
	}
	return m, nil
}
