package schemas

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"

	"millrace/internal/base/ordered"
)

// Apply returns the image after one more record. A record that cannot be read is counted and skipped.
func (m *Image) Apply(offset int64, r Record) *Image {
	next := *m
	if !next.apply(offset, r) {
		next.unreadable++
		next.lastUnreadable = offset
	}
	return &next
}

// apply, like the other methods in this file, modifies an image that is not yet shared. It reports whether the record was readable.
func (m *Image) apply(offset int64, r Record) bool {
	k, ok := parseKey(r.Key)
	if !ok {
		return false
	}
	if k.Kind == kindSchema || k.Kind == kindConfig || k.Kind == kindMode || k.Kind == kindContext {
		m.noteSpelling(k, r)
	}
	value := r.Value
	if len(value) == 0 { // Karapace deletes with an empty value
		value = nil
	}
	if k.Seq != nil && value != nil {
		if *k.Seq < m.nextSeq {
			return true
		}
		m.nextSeq = *k.Seq + 1
	}
	switch k.Kind {
	case kindSchema:
		return m.applySchema(offset, k, value)
	case kindConfig:
		return m.applyConfig(ordered.String(k.Subject), value)
	case kindMode:
		return m.applyMode(ordered.String(k.Subject), value)
	case kindDeleteSubject:
		return value == nil || m.applyDeleteSubject(k.Subject, value)
	case kindClearSubject:
		if value != nil {
			m.clear(k.Subject)
		}
		return true
	case kindContext:
		return m.applyContext(k.Context, value)
	case kindNoop:
		return value == nil || m.applyNoop(value)
	}
	return false
}

func (m *Image) noteSpelling(k recordKey, r Record) {
	var list []spelling
	if old, ok := m.spellings.Get(k.logical()); ok {
		m.bytes -= old.bytes()
		list = slices.DeleteFunc(slices.Clone(old.list), func(s spelling) bool { return s.raw == string(r.Key) })
	}
	if r.Value != nil {
		list = append(list, spelling{string(r.Key), k.Seq != nil, spellingBytes(k, r)})
	}
	m.bytes += (&spellings{list}).bytes()
	if len(list) == 0 {
		m.spellings = m.spellings.Delete(k.logical())
	} else {
		m.spellings = m.spellings.Set(k.logical(), &spellings{list})
	}
}

func (m *Image) applySchema(offset int64, k recordKey, value []byte) bool {
	if k.Subject == "" || k.Version < 1 {
		return false
	}
	old := m.version(k.Subject, k.Version)
	if value == nil {
		if old != nil {
			m.remove(old)
		}
		return true
	}
	var v schemaValue
	if json.Unmarshal(value, &v) != nil || v.Text == nil || v.ID < 0 {
		return false
	}
	s := newSchema(ContextOf(k.Subject), v.ID, Content{cmp.Or(v.Type, Avro), *v.Text, v.References, v.Metadata, v.RuleSet})
	if guid, ok := ParseGUID(v.GUID); ok {
		s.setGUID(guid)
	} else if sum, _ := base64.StdEncoding.DecodeString(v.MD5); len(sum) == len(s.GUID) {
		s.GUID = GUID(sum)
	}
	if known := m.Schema(s.Context, s.ID); known != nil && known.Digest == s.Digest {
		s = known
	}
	if old != nil && old.Schema != s {
		m.remove(old)
	} else if old != nil {
		offset = old.Offset
	}
	m.insert(&Version{Schema: s, Subject: k.Subject, Number: k.Version, Deleted: v.Deleted, Offset: offset,
		Timestamp: v.Timestamp, mixedIndexes: v.MixedIndexes})
	if old != nil {
		m.noteOverwritten(old)
	}
	return true
}

// insert adds a version, or replaces one with the same schema.
func (m *Image) insert(v *Version) {
	if !m.isUsed(v.Schema) {
		m.bytes += v.bytes()
	}
	m.versions = m.versions.Set(key{name: v.Subject, number: v.Number}, v)
	m.uses = m.uses.Set(key{v.Context, v.ID, v.Subject, v.Number}, v)
	for _, r := range v.References {
		m.referrers = m.referrers.Set(key{Within(v.Context, r.Subject), r.Version, v.Subject, v.Number}, v)
	}
	if m.Schema(v.Context, v.ID) == nil {
		m.serve(v.Schema)
	}
	m.raise(v.Context, v.ID)
}

// serve makes a schema the answer for its id.
func (m *Image) serve(s *Schema) {
	id := key{name: s.Context, number: s.ID}
	m.ids = m.ids.Set(id, s)
	if old, ok := m.overwritten.Get(id); ok && old.fingerprint == s.fingerprint {
		m.setOverwritten(id, nil)
	}
	m.similar = m.similar.Set(s.fingerprintKey(), s)
	for _, guid := range s.guids() {
		m.guids = m.guids.Set(guidKey{guid, id}, s)
	}
}

func (m *Image) remove(v *Version) {
	m.versions = m.versions.Delete(key{name: v.Subject, number: v.Number})
	m.uses = m.uses.Delete(key{v.Context, v.ID, v.Subject, v.Number})
	if !m.isUsed(v.Schema) {
		m.bytes -= v.bytes()
	}
	for _, r := range v.References {
		m.referrers = m.referrers.Delete(key{Within(v.Context, r.Subject), r.Version, v.Subject, v.Number})
	}
	served := m.Schema(v.Context, v.ID)
	var successor *Schema
	for use := range m.Uses(served) {
		if use.Digest == served.Digest {
			return
		}
		successor = cmp.Or(successor, use.Schema)
	}
	id := key{name: v.Context, number: v.ID}
	m.ids = m.ids.Delete(id)
	m.similar = m.similar.Delete(served.fingerprintKey())
	for _, guid := range served.guids() {
		m.guids = m.guids.Delete(guidKey{guid, id})
	}
	if successor != nil {
		m.serve(successor)
	}
}

func (m *Image) raise(context string, id int32) {
	own, known := m.highest.Get(ordered.String(context))
	if id <= own {
		return
	}
	if !known {
		m.bytes += int64(entryBytes + len(context))
	}
	m.highest = m.highest.Set(ordered.String(context), id)
}

func (m *Image) applyConfig(scope ordered.String, value []byte) bool {
	if value == nil {
		m.configs = m.configs.Delete(scope)
		return true
	}
	var v configValue
	if json.Unmarshal(value, &v) != nil || (v.Level != "" && !v.Level.valid()) {
		return false
	}
	m.configs = m.configs.Set(scope, v.Config)
	return true
}

func (m *Image) applyMode(scope ordered.String, value []byte) bool {
	if value == nil {
		m.modes = m.modes.Delete(scope)
		return true
	}
	var v modeValue
	if json.Unmarshal(value, &v) != nil || v.Mode == "" {
		return false
	}
	m.modes = m.modes.Set(scope, v.Mode)
	return true
}

func (m *Image) applyDeleteSubject(subject string, value []byte) bool {
	var upTo deleteSubjectValue
	if json.Unmarshal(value, &upTo) != nil {
		return false
	}
	for _, v := range m.Versions(subject, false) {
		if v.Number <= upTo.Version || upTo.Version == 0 { // Redpanda names no version
			m.insert(v.softDeleted())
		}
	}
	return true
}

func (m *Image) clear(scope string) {
	for _, v := range m.inScope(scope) {
		if v.Deleted {
			m.remove(v)
		}
	}
}

func (m *Image) applyContext(context string, value []byte) bool {
	switch {
	case context == "" || context[0] != '.':
		return false
	case value == nil:
		m.contexts = m.contexts.Delete(ordered.String(context))
	default:
		m.contexts = m.contexts.Set(ordered.String(context), true)
	}
	return true
}

func (m *Image) applyNoop(value []byte) bool {
	var v noopValue
	if json.Unmarshal(value, &v) != nil {
		return false
	}
	if d := v.Retired; d != nil {
		id := key{name: d.Context, number: d.ID}
		old, _ := m.retired.Get(id)
		m.bytes += d.bytes() - old.bytes()
		m.retired = m.retired.Set(id, d)
		return true
	}
	for _, context := range slices.Sorted(maps.Keys(v.IDs)) {
		m.raise(context, v.IDs[context])
	}
	m.deleted = v.Deleted
	return true
}
