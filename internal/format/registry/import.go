package registry

import (
	"context"
	"fmt"

	"millrace/node/access"
	"millrace/node/schemas"
)

// CheckImport returns the error that Register would return in the mode IMPORT. It changes nothing.
func (s *Service) CheckImport(a Authorizer, subject string, r Registration) error {
	subject = schemas.Canonical(subject)
	for _, need := range []permission{onCluster(access.Alter), onSubject(a, access.Write, subject)} {
		if err := need.require(a); err != nil {
			return err
		}
	}
	if err := s.store().Writable(writeTimeout); err != nil {
		return public(err)
	}
	m, err := s.store().Latest(writeTimeout)
	if err != nil {
		return public(err)
	}
	m = m.Importing()
	if target := m.Target(subject); target != subject {
		return refuse(schemas.InvalidSubject, "The subject is an alias of '%s' here.", target)
	}
	_, _, err = s.decide(a, m, subject, r)
	return public(err)
}

// CheckConfig returns the error that SetConfig would return in the mode IMPORT. It changes nothing.
func (s *Service) CheckConfig(a Authorizer, scope string, c schemas.Config, unset ...string) error {
	if err := onCluster(access.Alter).require(a); err != nil {
		return err
	}
	m, err := s.store().Latest(writeTimeout)
	if err != nil {
		return public(err)
	}
	_, err = s.updateConfig(m.Importing(), schemas.Canonical(scope), c, unset)
	return public(err)
}

// ReserveIDs makes the ids of a context continue above highest, so that no new schema gets one that another registry has given out.
func (s *Service) ReserveIDs(ctx context.Context, a Authorizer, schemaContext string, highest int32) error {
	what := fmt.Sprintf("reserve the schema ids up to %d in context %q", highest, schemaContext)
	return s.manage(ctx, a, onCluster(access.Alter), what, func(m *schemas.Image) ([]schemas.Record, error) {
		if m.HighestID(schemaContext) >= highest {
			return nil, nil
		}
		return m.RaiseID(schemaContext, highest), nil
	})
}
