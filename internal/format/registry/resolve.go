package registry

import (
	"cmp"
	"context"
	"slices"

	"millrace/internal/api/schemaaccess"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

// Resolve returns the schema with an id or a GUID. The subject selects the context, and may be "". If it is not, the result is a
// version: the subject's own or else another one, provided that the user may describe it.
func (s *Service) Resolve(ctx context.Context, a Authorizer, subject string, ref schemas.Ref) (Registered, error) {
	m, found, err := s.resolve(ctx, a, subject, ref, true)
	if err != nil {
		return Registered{}, err
	}
	version := m.VersionOf(m.Target(schemas.Canonical(subject)), ref)
	if version == nil {
		version = firstUse(m, found)
	}
	r := s.ofSchema(found)
	r.Timestamp, r.Deleted = version.Timestamp, version.Deleted
	if subject != "" && visible(a, m, version.Subject) {
		r.Subject, r.Version = version.Subject, version.Number
	}
	return r, nil
}

// firstUse returns a version that has a schema's id. It is soft-deleted only if all are.
func firstUse(m *schemas.Image, s *schemas.Schema) (first *schemas.Version) {
	for v := range m.Uses(s) {
		if !v.Deleted {
			return v
		}
		first = cmp.Or(first, v)
	}
	return first
}

// resolve trusts the broker's own image only for an exact match: a fallback is wrong if that image lacks the match.
func (s *Service) resolve(ctx context.Context, a Authorizer, subject string, ref schemas.Ref, confirm bool,
) (_ *schemas.Image, _ *schemas.Schema, err error) {
	subject = schemas.Canonical(subject)
	m := s.store().Local()
	found := m.Resolve(m.Target(subject), ref)
	exact := found != nil && found.Context == schemas.ContextOf(subject) &&
		(subject == "" || found.Context != schemas.DefaultContext || m.VersionByID(subject, found.ID) != nil)
	if confirm && (!exact || (!s.options.OpenIDs && !schemaaccess.SchemaReadable(a, m, found))) {
		var fresh freshness
		if m, fresh, err = s.latest(ctx); err != nil {
			return nil, nil, err
		}
		defer fresh.qualify(&err)
		found = m.Resolve(m.Target(subject), ref)
	}
	if found == nil {
		return nil, nil, public(schemas.NoSchema())
	}
	if ref.ByGUID && !s.options.OpenIDs && !schemaaccess.SchemaReadable(a, m, found) { // another context may have a copy
		copies := m.WithGUID(ref.GUID)
		if i := slices.IndexFunc(copies, func(c *schemas.Schema) bool { return schemaaccess.SchemaReadable(a, m, c) }); i >= 0 {
			found = copies[i]
		}
	}
	return m, found, s.requireSchema(a, m, found, m.Target(subject))
}

// Decoder returns a decoder of records that reads schemas as the user. Their validations share one budget.
func (s *Service) Decoder(a Authorizer) *serde.Decoder {
	budget := new(schema.RequestBudget)
	return &serde.Decoder{Lookup: func(ctx context.Context, subject string, ref schemas.Ref, confirm bool) (serde.Schema, error) {
		m, found, err := s.resolve(ctx, a, subject, ref, confirm)
		if err != nil {
			return serde.Schema{}, err
		}
		parsed, err := s.Parse(s.ofSchema(found))
		parsed = budget.Limit(parsed)
		guessed := !m.Ties(schemas.Canonical(subject), found)
		return serde.Schema{Schema: parsed, ID: found.ID, Context: found.Context, Guessed: guessed, MixedIndexes: m.MixedIndexes(found)}, err
	}}
}

// Parsed returns the parsed schema with an id. The subject selects the context.
func (s *Service) Parsed(ctx context.Context, a Authorizer, id int32, subject string) (schema.Schema, error) {
	found, err := s.Decoder(a).Lookup(ctx, subject, schemas.Ref{ID: id}, true)
	return found.Schema, err
}

// WithGUID returns the schemas with a GUID that the user may read: at least one.
func (s *Service) WithGUID(ctx context.Context, a Authorizer, guid schemas.GUID) (list []Registered, err error) {
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	defer fresh.qualify(&err)
	err = public(schemas.NoSchema())
	for _, found := range m.WithGUID(guid) {
		if err = s.requireSchema(a, m, found, ""); err == nil {
			list = append(list, s.ofSchema(found))
		}
	}
	if list == nil {
		return nil, err
	}
	return list, nil
}

// Uses returns the versions that have an id, and that the user may describe.
func (s *Service) Uses(ctx context.Context, a Authorizer, id int32, subject string, deleted bool) (list []Registered, err error) {
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	defer fresh.qualify(&err)
	found := m.Find(m.Target(schemas.Canonical(subject)), id)
	if found == nil {
		return nil, public(schemas.NoSchema())
	}
	for v := range m.Uses(found) {
		if (deleted || !v.Deleted) && visible(a, m, v.Subject) {
			list = append(list, s.ofVersion(v))
		}
	}
	return list, fresh.unlessEmpty(len(list))
}
