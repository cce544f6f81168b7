package registry

import (
	"context"

	"millrace/node/access"
	"millrace/node/schemas"
)

// Register adds a schema to a subject, or returns the version that it is already.
func (s *Service) Register(ctx context.Context, a Authorizer, subject string, r Registration) (Registered, error) {
	m := s.latest(ctx)
	subject = m.Target(schemas.Canonical(subject))
	need := onSubject(access.Write, subject)
	if err := need.require(a); err != nil {
		return Registered{}, err
	}
	var v *schemas.Version
	var records []schemas.Record
	var decidedOn *schemas.Image
	var err error
	decide := func(m *schemas.Image) ([]schemas.Record, error) {
		if m != decidedOn {
			var c schemas.Candidate
			if c, _, err = s.candidate(m, subject, r, r.ID > 0 && m.Mode(subject) == schemas.Import); err == nil {
				v, records, err = m.Register(subject, c)
			} else if known, lookupErr := s.lookup(m, subject, r, false); lookupErr == nil && r.ID <= 0 && r.Version <= 0 {
				v, records, err = known, nil, nil // an earlier registry accepted it
			}
			decidedOn = m
		}
		return records, err
	}
	// Serializers register their schema at each start. That must also work while the log cannot be written.
	if records, err := decide(m); err == nil && len(records) == 0 {
		return ofVersion(v), nil
	}
	wrote, err := s.change(ctx, decide)
	if err != nil {
		return Registered{}, err
	}
	if wrote {
		need.audit(a, "register version %d of subject %q with schema id %d", v.Number, subject, v.ID)
	}
	return ofVersion(v), nil
}

// Lookup returns the version of a subject that is the given schema.
func (s *Service) Lookup(ctx context.Context, a Authorizer, subject string, r Registration, deleted bool) (Registered, error) {
	m, subject, err := s.describe(ctx, a, subject)
	if err != nil {
		return Registered{}, err
	}
	v, err := s.lookup(m, subject, r, deleted)
	if err != nil {
		return Registered{}, public(err)
	}
	return ofVersion(v), nil
}

func (s *Service) lookup(m *schemas.Image, subject string, r Registration, deleted bool) (*schemas.Version, error) {
	if _, err := m.Version(subject, Latest, deleted); err != nil {
		return nil, err
	}
	c, _, err := s.candidate(m, subject, r, true)
	if err != nil {
		return nil, err
	}
	return m.Lookup(subject, c, deleted)
}

// Check returns the reasons why a schema is not compatible with a version. Version 0 and Latest compare it with the versions that a
// registration would, so a subject without versions has no reasons. Verbose reasons have the rule, the path and the remedy.
func (s *Service) Check(ctx context.Context, a Authorizer, subject string, version int32, r Registration, verbose bool) ([]string, error) {
	m, subject, err := s.describe(ctx, a, subject)
	if err != nil {
		return nil, err
	}
	c, parsed, err := s.candidate(m, subject, r, false)
	if err != nil {
		return nil, public(err)
	}
	c.Check = s.checker(m, parsed, asSummary)
	if verbose {
		c.Check = s.checker(m, parsed, asDetail)
	}
	if version <= 0 {
		return m.Incompatibilities(subject, c), nil
	}
	v, err := m.Version(subject, version, false)
	if err != nil {
		return nil, public(schemas.NoVersion(version))
	}
	return c.Check(m.Config(subject).Level, v), nil
}
