package registry

import (
	"cmp"
	"context"
	"strings"
	"time"

	"millrace/node/access"
	"millrace/node/schemas"
)

// Register adds a schema to a subject, or returns the version that it is already.
func (s *Service) Register(ctx context.Context, a Authorizer, name string, r Registration) (Registered, error) {
	m, subject := s.target(ctx, name)
	need := onSubject(a, access.Write, subject)
	topic, createOnly := onNewSubject(a, subject)
	createOnly = createOnly && !need.allowed(a) && r.Text != "" && r.ID <= 0
	if createOnly {
		need = topic
	}
	if err := need.require(a); err != nil {
		return Registered{}, err
	}
	r.memo = &memo{comparisons: map[comparison][]string{}}
	var v *schemas.Version
	var records []schemas.Record
	var decidedOn *schemas.Image
	var err error
	decide := func(m *schemas.Image) ([]schemas.Record, error) {
		if err := requireTarget(m, name, subject); err != nil {
			return nil, err
		}
		if m != decidedOn {
			v, records, err = s.decide(a, m, subject, r)
			decidedOn = m
			if createOnly && (err != nil || len(records) > 0) && len(m.Versions(subject, true)) > 0 {
				err = cmp.Or(onTopic(access.Write, access.SubjectPrefix+subject).require(a), err)
			}
		}
		return records, err
	}
	// Serializers register their schema at each start. That must also work while the log cannot be written.
	if records, err := decide(m); err == nil && len(records) == 0 {
		return s.ofVersion(v), nil
	}
	wrote, err := s.change(ctx, decide)
	if err != nil {
		return Registered{}, err
	}
	if wrote {
		need.audit(a, "register version %d of subject %q with schema id %d", v.Number, subject, v.ID)
	}
	return s.ofVersion(v), nil
}

// decide returns the version of a registration, and the records that add it.
func (s *Service) decide(a Authorizer, m *schemas.Image, subject string, r Registration) (*schemas.Version, []schemas.Record, error) {
	if err := requireReferences(a, m, subject, r.References); err != nil {
		return nil, nil, err
	}
	importing := r.ID > 0 && m.Mode(subject) == schemas.Import
	c, parsed, err := s.candidate(m, subject, r, importing)
	switch {
	case err == nil:
	case importing && r.Text != "": // records have its id, and the source's clients can parse it
		c = r.verbatim()
	default:
		if known, lookupErr := s.lookup(m, subject, r, false); lookupErr == nil && r.ID <= 0 && r.Version <= 0 {
			return known, nil, nil // an earlier registry accepted it
		}
		return nil, nil, err
	}
	c.Timestamp, c.MixedIndexes = time.Now().UnixMilli(), r.MixedIndexes
	v, records, err := m.Register(subject, c)
	if len(records) > 0 && !importing {
		if reasons := reservedFieldConflicts(m, subject, parsed, v.Metadata); len(reasons) > 0 {
			return nil, nil, refuse(codeIncompatible, "Incompatible schema, validateFields=true: %s", strings.Join(reasons, ", "))
		}
	}
	return v, records, err
}

// Lookup returns the version of a subject that is the given schema.
func (s *Service) Lookup(ctx context.Context, a Authorizer, subject string, r Registration, deleted bool) (_ Registered, err error) {
	m, fresh, subject, err := s.describe(ctx, a, subject)
	defer fresh.qualify(&err)
	if err != nil {
		return Registered{}, err
	}
	if err := requireReferences(a, m, subject, r.References); err != nil {
		return Registered{}, err
	}
	v, err := s.lookup(m, subject, r, deleted)
	if err != nil {
		if v = s.lookupWithMapFields(m, subject, r, deleted); v == nil {
			return Registered{}, public(err)
		}
		r.Counting = cmp.Or(r.Counting, WithEntries)
	}
	s.NoteCounting(a, s.ofVersion(v), r.Counting)
	return s.ofVersion(v), nil
}

func (s *Service) lookup(m *schemas.Image, subject string, r Registration, deleted bool) (*schemas.Version, error) {
	if _, err := m.Version(subject, Latest, deleted); err != nil {
		return nil, err
	}
	c, _, err := s.candidate(m, subject, r, true)
	if err != nil {
		// An imported schema need not parse.
		if v, lookupErr := m.Lookup(subject, r.verbatim(), deleted); lookupErr == nil {
			return v, nil
		}
		return nil, err
	}
	return m.Lookup(subject, c, deleted)
}
