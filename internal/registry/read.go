package registry

import (
	"context"
	"slices"
	"strings"

	"millrace/internal/schema"
	"millrace/node/access"
	"millrace/node/schemas"
)

// Latest selects the highest version of a subject.
const Latest = schemas.Latest

// Registered is a stored schema. Subject and Version are zero if it was found by its id.
type Registered struct {
	Subject           string
	Version, ID       int32
	GUID              schemas.GUID
	Type              schema.Type
	Text              string
	References        []schemas.Reference
	Metadata, RuleSet schemas.Document
	Deleted           bool
	// Offset orders versions by the time of their registration.
	Offset int64

	stored *schemas.Schema
}

func ofSchema(s *schemas.Schema) Registered {
	return Registered{ID: s.ID, GUID: s.GUID, Type: schema.Type(s.Type), Text: s.Text, References: s.References,
		Metadata: s.Metadata, RuleSet: s.RuleSet, stored: s}
}

func ofVersion(v *schemas.Version) Registered {
	r := ofSchema(v.Schema)
	r.Subject, r.Version, r.Deleted, r.Offset = v.Subject, v.Number, v.Deleted, v.Offset
	return r
}

// Context is the context to which the schema's id belongs.
func (r Registered) Context() string { return r.stored.Context }

// ByID returns the schema with an id. The subject selects the context, and may be "".
func (s *Service) ByID(ctx context.Context, id int32, subject string) (Registered, error) {
	subject = schemas.Canonical(subject)
	found := s.store().Local().Find(subject, id)
	if found == nil {
		found = s.latest(ctx).Find(subject, id)
	}
	if found == nil {
		return Registered{}, public(schemas.NoSchema())
	}
	return ofSchema(found), nil
}

// ByGUID returns the schemas with a GUID: at least one.
func (s *Service) ByGUID(ctx context.Context, guid schemas.GUID) (list []Registered, err error) {
	for _, found := range s.latest(ctx).WithGUID(guid) {
		list = append(list, ofSchema(found))
	}
	if list == nil {
		return nil, public(schemas.NoSchema())
	}
	return list, nil
}

// Parsed is like ByID, and parses the schema. The result is cached.
func (s *Service) Parsed(ctx context.Context, id int32, subject string) (schema.Schema, error) {
	r, err := s.ByID(ctx, id, subject)
	if err != nil {
		return nil, err
	}
	return s.Parse(r)
}

// Parse parses a schema that the service has returned. The result is cached.
func (s *Service) Parse(r Registered) (schema.Schema, error) {
	parsed, err := s.cache.parse(s.store().Local(), r.stored)
	if err != nil {
		return nil, refuse(schemas.InvalidSchema, "Invalid schema: %s", unparsable(r.stored, err))
	}
	return parsed, nil
}

// HighestID returns the highest id that a context has ever had.
func (s *Service) HighestID(ctx context.Context, schemaContext string) int32 {
	return s.latest(ctx).HighestID(schemaContext)
}

// Uses returns the versions that have an id, and that the user may describe.
func (s *Service) Uses(ctx context.Context, a Authorizer, id int32, subject string, deleted bool) (list []Registered, err error) {
	m := s.latest(ctx)
	found := m.Find(schemas.Canonical(subject), id)
	if found == nil {
		return nil, public(schemas.NoSchema())
	}
	for v := range m.Uses(found) {
		if (deleted || !v.Deleted) && visible(a, v.Subject) {
			list = append(list, ofVersion(v))
		}
	}
	return list, nil
}

// Filter selects versions.
type Filter struct {
	// Prefix is the beginning of the subjects, in the default context unless it names one. ":*:" names all contexts.
	Prefix string
	// Deleted includes soft-deleted versions.
	Deleted    bool
	LatestOnly bool
}

// AllContexts is the Filter.Prefix that matches every subject.
const AllContexts = ":*:"

// List returns the versions that the user may describe, by subject and version.
func (s *Service) List(ctx context.Context, a Authorizer, f Filter) (list []Registered) {
	name, everywhere := strings.CutPrefix(f.Prefix, AllContexts)
	prefix := schemas.Canonical(f.Prefix)
	if everywhere {
		prefix = ""
	}
	for v := range s.latest(ctx).WithPrefix(prefix) {
		_, its := schemas.Split(v.Subject)
		matches := everywhere && strings.HasPrefix(its, name) || !everywhere && v.Context == schemas.ContextOf(prefix)
		if !matches || v.Deleted && !f.Deleted || !visible(a, v.Subject) {
			continue
		}
		if f.LatestOnly && len(list) > 0 && list[len(list)-1].Subject == v.Subject {
			list = list[:len(list)-1]
		}
		list = append(list, ofVersion(v))
	}
	return list
}

// Subjects returns the subjects of all contexts that the user may describe.
func (s *Service) Subjects(ctx context.Context, a Authorizer, deleted bool) []string {
	names := []string{}
	for _, r := range s.List(ctx, a, Filter{AllContexts, deleted, true}) {
		names = append(names, r.Subject)
	}
	return names
}

// Contexts returns the names of the contexts.
func (s *Service) Contexts(ctx context.Context) []string { return s.latest(ctx).Contexts() }

// describe returns the latest image and the subject that a name stands for, if the user may describe it.
func (s *Service) describe(ctx context.Context, a Authorizer, name string) (*schemas.Image, string, error) {
	m := s.latest(ctx)
	subject := m.Target(schemas.Canonical(name))
	return m, subject, onSubject(access.Describe, subject).require(a)
}

// Versions returns a subject's versions in ascending order: at least one.
func (s *Service) Versions(ctx context.Context, a Authorizer, subject string, deleted bool) (list []Registered, err error) {
	m, subject, err := s.describe(ctx, a, subject)
	if err != nil {
		return nil, err
	}
	for _, v := range m.Versions(subject, deleted) {
		list = append(list, ofVersion(v))
	}
	if list == nil {
		return nil, public(schemas.NoSubject(subject))
	}
	return list, nil
}

// Version returns one version of a subject, or the Latest.
func (s *Service) Version(ctx context.Context, a Authorizer, subject string, version int32) (Registered, error) {
	return s.FindVersion(ctx, a, subject, version, false)
}

// FindVersion is like Version, and can include soft-deleted versions.
func (s *Service) FindVersion(ctx context.Context, a Authorizer, subject string, version int32, deleted bool) (Registered, error) {
	m := s.latest(ctx)
	subject = m.Target(schemas.Canonical(subject))
	v, err := m.Version(subject, version, deleted)
	if err != nil || version == Latest || !readable(a, m, v) {
		if denied := onSubject(access.Describe, subject).require(a); denied != nil {
			return Registered{}, denied
		}
	}
	if err != nil {
		return Registered{}, public(err)
	}
	return ofVersion(v), nil
}

// ReferencedBy returns the ids of the schemas that refer to a version and are not deleted.
func (s *Service) ReferencedBy(ctx context.Context, a Authorizer, subject string, version int32) ([]int32, error) {
	m, subject, err := s.describe(ctx, a, subject)
	if err != nil {
		return nil, err
	}
	v, err := m.Version(subject, version, version != Latest)
	if err != nil {
		return nil, public(err)
	}
	ids := []int32{}
	for referrer := range m.Referrers(v) {
		if !referrer.Deleted {
			ids = append(ids, referrer.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}
