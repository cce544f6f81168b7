package registry

import (
	"slices"

	"millrace/internal/format/schema"
	"millrace/node/access"
	"millrace/node/schemas"
)

// Counting says whether a client's Protobuf message indexes count map entries.
type Counting int

// The ways of counting. AsDeclared counts the entries that the client's schema declares as messages.
const (
	AsDeclared Counting = iota
	WithEntries
	WithoutEntries
)

// NoteCounting records that a version was given to a producer whose message indexes differ from those of the text. Decoders then
// refuse the records that can be either of two messages.
func (s *Service) NoteCounting(a Authorizer, r Registered, counting Counting) {
	if counting == AsDeclared || r.Type != schema.Protobuf {
		return
	}
	parsed, err := s.Parse(r)
	differs := (counting == WithEntries && schema.SkipsMapEntries(parsed)) || (counting == WithoutEntries && schema.CountsMapEntries(parsed))
	if err != nil || !differs || s.store().Local().MarkMixedIndexes(r.Subject, r.Version) == nil {
		return
	}
	if _, creates := onNewSubject(a, r.Subject); !creates && !onSubject(a, access.Write, r.Subject).allowed(a) {
		return
	}
	// Serializers must be able to start while the log cannot be written. Their next start repeats the attempt.
	_, _ = s.store().Change(readTimeout, func(m *schemas.Image) ([]schemas.Record, error) {
		return m.MarkMixedIndexes(r.Subject, r.Version), nil
	})
}

// lookupWithMapFields finds a schema with declared map entries among the versions that have map fields instead, or returns nil.
// Confluent does so under normalization. Feature level 6 always did, and the producers of its versions depend on that.
func (s *Service) lookupWithMapFields(m *schemas.Image, subject string, r Registration, deleted bool) *schemas.Version {
	if r.Type != schema.Protobuf {
		return nil
	}
	c, sent, err := s.candidate(m, subject, r, true)
	if err != nil || !schema.CountsMapEntries(sent) {
		return nil
	}
	normalize := r.Normalize || isSet(m.Config(subject).Normalize)
	c.Same = func(stored *schemas.Schema) bool {
		ofLevelSix := func(v *schemas.Version) bool { return v.Subject == subject && v.Timestamp == 0 }
		if !normalize && !slices.ContainsFunc(slices.Collect(m.Uses(stored)), ofLevelSix) {
			return false
		}
		parsed, err := s.cache.parse(m, stored)
		return err == nil && parsed.Normalized() == sent.Normalized()
	}
	v, _ := m.Lookup(subject, c, deleted)
	return v
}
