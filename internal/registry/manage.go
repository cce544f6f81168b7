package registry

import (
	"context"
	"encoding/json"
	"fmt"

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

func deletion(subject string, permanent bool) (need permission, verb string) {
	if permanent {
		return onCluster(access.Alter), "permanently delete"
	}
	return onSubject(access.Write, subject), "soft-delete"
}

// DeleteSubject deletes all versions of a subject, and returns their numbers.
func (s *Service) DeleteSubject(ctx context.Context, a Authorizer, subject string, permanent bool) (versions []int32, err error) {
	subject = s.latest(ctx).Target(schemas.Canonical(subject))
	need, verb := deletion(subject, permanent)
	err = s.manage(ctx, a, need, fmt.Sprintf("%s subject %q", verb, subject), func(m *schemas.Image) (records []schemas.Record, err error) {
		versions, records, err = m.DeleteSubject(subject, permanent)
		return records, err
	})
	return versions, err
}

// DeleteVersion deletes a version, or the Latest, and returns its number.
func (s *Service) DeleteVersion(ctx context.Context, a Authorizer, subject string, version int32, permanent bool) (number int32, err error) {
	subject = s.latest(ctx).Target(schemas.Canonical(subject))
	need, verb := deletion(subject, permanent)
	if err := need.require(a); err != nil {
		return 0, err
	}
	wrote, err := s.change(ctx, func(m *schemas.Image) (records []schemas.Record, err error) {
		number, records, err = m.DeleteVersion(subject, version, permanent)
		return records, err
	})
	if wrote {
		need.audit(a, "%s version %d of subject %q", verb, number, subject)
	}
	return number, err
}

// DeleteContext removes an empty context.
func (s *Service) DeleteContext(ctx context.Context, a Authorizer, name string) error {
	return s.manage(ctx, a, onCluster(access.Alter), fmt.Sprintf("delete schema context %q", name), func(m *schemas.Image) ([]schemas.Record, error) {
		return m.DeleteContext(name)
	})
}

// Config returns the settings of a scope: a subject, a context (":.x:"), or the whole registry (""). Unless inherit is set, a subject
// or context must have its own.
func (s *Service) Config(ctx context.Context, a Authorizer, scope string, inherit bool) (schemas.Config, error) {
	scope = schemas.Canonical(scope)
	if err := onSubject(access.Describe, scope).require(a); err != nil {
		return schemas.Config{}, err
	}
	m := s.latest(ctx)
	if inherit || scope == "" {
		return m.Config(scope), nil
	}
	if own, ok := m.OwnConfig(scope); ok {
		return own, nil
	}
	return schemas.Config{}, refuse(schemas.ConfigNotFound, "Subject '%s' does not have subject-level compatibility configured", scope)
}

// SetConfig changes the settings that are set in c.
func (s *Service) SetConfig(ctx context.Context, a Authorizer, scope string, c schemas.Config) error {
	text, err := json.Marshal(c)
	if err != nil {
		return public(err)
	}
	return s.manage(ctx, a, onCluster(access.Alter), fmt.Sprintf("set schema config of %q to %.300s", scope, text), func(m *schemas.Image) ([]schemas.Record, error) {
		return m.SetConfig(schemas.Canonical(scope), c)
	})
}

// DeleteConfig removes a scope's own settings. It returns them, and the level that is then in effect.
func (s *Service) DeleteConfig(ctx context.Context, a Authorizer, scope string) (old schemas.Config, now schemas.Level, err error) {
	scope = schemas.Canonical(scope)
	err = s.manage(ctx, a, onCluster(access.Alter), fmt.Sprintf("delete schema config of %q", scope), func(m *schemas.Image) (records []schemas.Record, err error) {
		old, records, err = m.DeleteConfig(scope)
		return records, err
	})
	return old, s.store().Local().Config(scope).Level, err
}

// Mode returns the mode of a scope. Unless inherit is set, a subject or context must have its own.
func (s *Service) Mode(ctx context.Context, a Authorizer, scope string, inherit bool) (schemas.Mode, error) {
	scope = schemas.Canonical(scope)
	if err := onSubject(access.Describe, scope).require(a); err != nil {
		return "", err
	}
	m := s.latest(ctx)
	if _, ok := m.OwnMode(scope); ok || inherit || scope == "" {
		return m.Mode(scope), nil
	}
	return "", refuse(schemas.ModeNotFound, "Subject '%s' does not have subject-level mode configured", scope)
}

// SetMode sets the mode of a scope.
func (s *Service) SetMode(ctx context.Context, a Authorizer, scope string, mode schemas.Mode, force bool) error {
	return s.manage(ctx, a, onCluster(access.Alter), fmt.Sprintf("set schema mode of %q to %s", scope, mode), func(m *schemas.Image) ([]schemas.Record, error) {
		return m.SetMode(schemas.Canonical(scope), mode, force)
	})
}

// DeleteMode removes a scope's own mode, and returns it.
func (s *Service) DeleteMode(ctx context.Context, a Authorizer, scope string) (old schemas.Mode, err error) {
	err = s.manage(ctx, a, onCluster(access.Alter), fmt.Sprintf("delete schema mode of %q", scope), func(m *schemas.Image) (records []schemas.Record, err error) {
		old, records, err = m.DeleteMode(schemas.Canonical(scope))
		return records, err
	})
	return old, err
}
