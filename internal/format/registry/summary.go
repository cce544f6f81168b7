package registry

import (
	"context"

	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// Summary describes a subject by its latest version. A subject whose versions are all soft-deleted is Deleted, and described by those.
type Summary struct {
	Subject  string        `json:"subject"`
	Type     schema.Type   `json:"type"`
	Version  int32         `json:"version"`
	ID       int32         `json:"id"`
	Versions int           `json:"versions"`
	Level    schemas.Level `json:"compatibility"`
	Deleted  bool          `json:"deleted"`
}

// Summaries returns the subjects of all contexts that the user may describe, including soft-deleted ones.
func (s *Service) Summaries(ctx context.Context, a Authorizer) (list []Summary, _ error) {
	m, fresh, err := s.latest(ctx)
	if err != nil {
		return nil, err
	}
	for v := range m.WithPrefix("") {
		if len(list) == 0 || list[len(list)-1].Subject != v.Subject {
			if !visible(a, m, v.Subject) {
				continue
			}
			list = append(list, Summary{Subject: v.Subject, Level: m.Config(v.Subject).Level, Deleted: true})
		}
		last := &list[len(list)-1]
		if last.Deleted && !v.Deleted {
			last.Deleted, last.Versions = false, 0
		}
		if last.Deleted == v.Deleted {
			last.Type, last.Version, last.ID, last.Versions = schema.Type(v.Type), v.Number, v.ID, last.Versions+1
		}
	}
	return list, fresh.unlessEmpty(len(list))
}

// Referrers returns the versions that refer to a version and are not deleted. Those that the user may not describe are only counted.
func (s *Service) Referrers(ctx context.Context, a Authorizer, subject string, version int32) (list []Registered, hidden int, err error) {
	m, fresh, subject, err := s.describe(ctx, a, subject)
	defer fresh.qualify(&err)
	if err != nil {
		return nil, 0, err
	}
	v, err := m.Version(subject, version, version != Latest)
	if err != nil {
		return nil, 0, public(err)
	}
	for referrer := range m.Referrers(v) {
		switch {
		case referrer.Deleted:
		case visible(a, m, referrer.Subject):
			list = append(list, s.ofVersion(referrer))
		default:
			hidden++
		}
	}
	return list, hidden, nil
}
