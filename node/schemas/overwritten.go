package schemas

// noteOverwritten remembers a version that a record has replaced, if its id no longer resolves to its schema. No decision
// writes such a record: it comes from another history of the registry.
func (m *Image) noteOverwritten(old *Version) {
	served := m.Schema(old.Context, old.ID)
	if served == nil || served.fingerprint != old.fingerprint { // other registries may respell a text
		m.setOverwritten(key{name: old.Context, number: old.ID}, old)
	}
}

// Overwritten returns the versions that were replaced by another schema without being deleted, and whose ids are now unknown or
// stand for that schema. They are known only until compaction removes their records.
func (m *Image) Overwritten() (list []*Version) {
	for _, v := range m.overwritten.All {
		if !m.wasDeleted(v.Schema) {
			list = append(list, v)
		}
	}
	return list
}

// RestoreOverwritten adds the overwritten versions whose ids are unused, as soft-deleted versions of their subjects.
func (m *Image) RestoreOverwritten() Merge {
	other := new(Image)
	for _, v := range m.Overwritten() {
		if m.Schema(v.Context, v.ID) == nil && other.version(v.Subject, v.Number) == nil {
			other.insert(v)
		}
	}
	return m.mergeVersions(other)
}
