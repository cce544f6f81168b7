package registry

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"millrace/node/access"
	"millrace/node/schemas"
)

// manage makes a change under a permission, and audits it.
func (s *Service) manage(ctx context.Context, a Authorizer, need permission, what string, decide func(*schemas.Image) ([]schemas.Record, error)) error {
	if err := need.require(a); err != nil {
		return err
	}
	wrote, err := s.change(ctx, decide)
	if wrote {
		need.audit(a, "%s", what)
	}
	return err
}

func deletion(a Authorizer, subject string, permanent bool) (need permission, verb string) {
	if permanent {
		return onSubject(a, access.Delete, subject), "permanently delete"
	}
	return onSubject(a, access.Write, subject), "soft-delete"
}

// DeleteSubject deletes all versions of a subject, and returns their numbers.
func (s *Service) DeleteSubject(ctx context.Context, a Authorizer, name string, permanent bool) (versions []int32, err error) {
	_, subject := s.target(ctx, name)
	need, verb := deletion(a, subject, permanent)
	err = s.manage(ctx, a, need, fmt.Sprintf("%s subject %q", verb, subject), func(m *schemas.Image) (records []schemas.Record, err error) {
		if err := requireTarget(m, name, subject); err != nil {
			return nil, err
		}
		versions, records, err = m.DeleteSubject(subject, permanent)
		return m.RetireIDs(subject, records), nameReferrers(a, m, err)
	})
	return versions, err
}

// DeleteVersion deletes a version, or the Latest, and returns its number.
func (s *Service) DeleteVersion(ctx context.Context, a Authorizer, name string, version int32, permanent bool) (number int32, err error) {
	_, subject := s.target(ctx, name)
	need, verb := deletion(a, subject, permanent)
	if err := need.require(a); err != nil {
		return 0, err
	}
	wrote, err := s.change(ctx, func(m *schemas.Image) (records []schemas.Record, err error) {
		if err := requireTarget(m, name, subject); err != nil {
			return nil, err
		}
		number, records, err = m.DeleteVersion(subject, version, permanent)
		return m.RetireIDs(subject, records), nameReferrers(a, m, err)
	})
	if wrote {
		need.audit(a, "%s version %d of subject %q", verb, number, subject)
	}
	return number, err
}

// DeleteContext removes an empty context.
func (s *Service) DeleteContext(ctx context.Context, a Authorizer, name string) error {
	need := onSubject(a, access.Delete, schemas.Qualify(name, ""))
	return s.manage(ctx, a, need, fmt.Sprintf("delete schema context %q", name), func(m *schemas.Image) ([]schemas.Record, error) {
		return m.DeleteContext(name)
	})
}

// Config returns the settings of a scope: a subject, a context (":.x:"), or the whole registry (""). Unless inherit is set, a subject
// or context must have its own.
func (s *Service) Config(ctx context.Context, a Authorizer, scope string, inherit bool) (_ schemas.Config, err error) {
	scope = schemas.Canonical(scope)
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return schemas.Config{}, err
	}
	defer fresh.qualify(&err)
	if err := toRead(a, m, scope).require(a); err != nil {
		return schemas.Config{}, err
	}
	if inherit || scope == "" {
		return m.Config(scope), nil
	}
	if own, ok := m.OwnConfig(scope); ok {
		return own, nil
	}
	return schemas.Config{}, refuse(schemas.ConfigNotFound, "Subject '%s' does not have subject-level compatibility configured", scope)
}

// SetConfig changes the settings that are set in c, and removes those whose JSON names are in unset.
func (s *Service) SetConfig(ctx context.Context, a Authorizer, scope string, c schemas.Config, unset ...string) error {
	text, err := json.Marshal(c)
	if err != nil {
		return public(err)
	}
	scope = schemas.Canonical(scope)
	what := fmt.Sprintf("set schema config of %q to %.300s", scope, text)
	if len(unset) > 0 {
		what += fmt.Sprintf(" without %.300s", strings.Join(unset, ", "))
	}
	return s.manage(ctx, a, onSubject(a, access.AlterConfigs, scope), what, func(m *schemas.Image) ([]schemas.Record, error) {
		return s.updateConfig(m, scope, c, unset)
	})
}

// OwnConfig returns a scope's own settings after SetConfig. It checks no permission.
func (s *Service) OwnConfig(scope string) schemas.Config {
	c, _ := s.store().Local().OwnConfig(schemas.Canonical(scope))
	return c
}

func (s *Service) updateConfig(m *schemas.Image, scope string, c schemas.Config, unset []string) ([]schemas.Record, error) {
	return m.UpdateConfig(scope, c, unset)
}

// DeleteConfig removes a scope's own settings. It returns them, and the level that is then in effect.
func (s *Service) DeleteConfig(ctx context.Context, a Authorizer, scope string) (old schemas.Config, now schemas.Level, err error) {
	scope = schemas.Canonical(scope)
	need := onSubject(a, access.AlterConfigs, scope)
	err = s.manage(ctx, a, need, fmt.Sprintf("delete schema config of %q", scope), func(m *schemas.Image) (records []schemas.Record, err error) {
		old, records, err = m.DeleteConfig(scope)
		return records, err
	})
	return old, s.store().Local().Config(scope).Level, err
}

// Mode returns the mode of a scope. Unless inherit is set, a subject or context must have its own.
func (s *Service) Mode(ctx context.Context, a Authorizer, scope string, inherit bool) (_ schemas.Mode, err error) {
	scope = schemas.Canonical(scope)
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return "", err
	}
	defer fresh.qualify(&err)
	if err := toRead(a, m, scope).require(a); err != nil {
		return "", err
	}
	if _, ok := m.OwnMode(scope); ok || inherit || scope == "" {
		return m.Mode(scope), nil
	}
	return "", refuse(schemas.ModeNotFound, "Subject '%s' does not have subject-level mode configured", scope)
}

// SetMode sets the mode of a scope.
func (s *Service) SetMode(ctx context.Context, a Authorizer, scope string, mode schemas.Mode, force bool) error {
	scope = schemas.Canonical(scope)
	what := fmt.Sprintf("set schema mode of %q to %s", scope, mode)
	return s.manage(ctx, a, onMode(a, scope, mode), what, func(m *schemas.Image) ([]schemas.Record, error) {
		return m.SetMode(scope, mode, force)
	})
}

// DeleteMode removes a scope's own mode, and returns it. With recursive, it need not have one, and a context's subjects lose theirs.
func (s *Service) DeleteMode(ctx context.Context, a Authorizer, scope string, recursive bool) (old schemas.Mode, err error) {
	scope = schemas.Canonical(scope)
	what := fmt.Sprintf("delete schema mode of %q", scope)
	if recursive {
		what += " and of its subjects"
	}
	err = s.manage(ctx, a, onSubject(a, access.Alter, scope), what, func(m *schemas.Image) (records []schemas.Record, err error) {
		old, records, err = m.DeleteMode(scope)
		if !recursive {
			return records, err
		}
		for _, subject := range m.SubjectsWithMode(scope) {
			if err := onSubject(a, access.Alter, subject).require(a); err != nil {
				return nil, err
			}
			_, tombstones, _ := m.DeleteMode(subject) // it has one
			records = append(records, tombstones...)
		}
		return records, nil
	})
	return old, err
}
