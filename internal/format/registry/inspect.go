package registry

import (
	"context"
	"fmt"

	"millrace/internal/api/schemaaccess"
	"millrace/node/access"
	"millrace/node/schemas"
)

// Report is the result of checking what is stored.
type Report struct {
	Schemas  int       `json:"schemas"`
	Problems []Problem `json:"problems"`
	// WithoutTopic lists the subjects that belong to no topic, so that READ on a topic does not cover them.
	WithoutTopic []UngrantedSubject `json:"subjectsWithoutTopic,omitempty"`
}

// UngrantedSubject is a subject whose readers need an ACL on it.
type UngrantedSubject struct {
	Subject string `json:"subject"`
	// Referenced means that other schemas refer to it. Their readers need no ACL for the versions that they refer to.
	Referenced bool `json:"referenced"`
}

// withoutTopic returns the subjects of no topic that the user may describe. Soft-deleted ones count, because records
// may still have their ids.
func withoutTopic(a Authorizer, m *schemas.Image) (list []UngrantedSubject) {
	previous, listed := "", false
	for v := range m.WithPrefix("") {
		if v.Subject != previous {
			previous, listed = v.Subject, !schemaaccess.HasTopic(m, v.Subject) && visible(a, m, v.Subject)
			if listed {
				list = append(list, UngrantedSubject{Subject: v.Subject})
			}
		}
		if !listed {
			continue
		}
		for range m.Referrers(v) {
			list[len(list)-1].Referenced = true
			break
		}
	}
	return list
}

// Problem is one finding of Inspect.
type Problem struct {
	// Kind is RECORDS_LOST, UNPARSABLE_SCHEMA, CONFLICTING_REFERENCES, ID_CONFLICT, ID_OVERWRITTEN,
	// MISSING_TOMBSTONES or UNREADABLE_RECORDS.
	Kind    string `json:"kind"`
	Message string `json:"message"`
	// Repairable problems are fixed by EndLoss, RestoreOverwritten and WriteTombstones.
	Repairable bool `json:"repairable"`
}

// Inspect checks every stored schema.
func (s *Service) Inspect(ctx context.Context, a Authorizer) (Report, error) {
	if err := onCluster(access.Describe).require(a); err != nil {
		return Report{}, err
	}
	m, err := s.confirmed(ctx)
	if err != nil {
		return Report{}, err
	}
	report := Report{Schemas: m.Len(), Problems: []Problem{}, WithoutTopic: withoutTopic(a, m)}
	add := func(kind, format string, args ...any) {
		repairable := kind == "MISSING_TOMBSTONES" || kind == "RECORDS_LOST" || kind == "ID_OVERWRITTEN"
		report.Problems = append(report.Problems, Problem{kind, fmt.Sprintf(format, args...), repairable})
	}
	if s.store().NeedsRepair() {
		add("RECORDS_LOST", "%s may have lost records, so the registry is read-only until a repair raises its ids", schemas.Topic)
	}
	for stored := range m.Schemas {
		if ctx.Err() != nil {
			return Report{}, public(ctx.Err())
		}
		if _, err := s.cache.parse(m, stored); err != nil {
			add("UNPARSABLE_SCHEMA", "context %s: %s", stored.Context, unparsable(stored, err))
		}
		if err := m.ConflictingReferences(stored.Context, stored.References); err != nil {
			add("CONFLICTING_REFERENCES", "context %s, schema id %d: %v", stored.Context, stored.ID, err)
		}
		for v := range m.Uses(stored) {
			if v.Digest != stored.Digest {
				add("ID_CONFLICT", "version %d of subject %q has id %d, which is served with another text", v.Number, v.Subject, v.ID)
			}
		}
	}
	for _, v := range m.Overwritten() {
		if m.Schema(v.Context, v.ID) == nil {
			add("ID_OVERWRITTEN", "version %d of subject %q was overwritten, so records with its id %d cannot be decoded", v.Number, v.Subject, v.ID)
		} else {
			add("ID_CONFLICT", "version %d of subject %q was overwritten, and its id %d now stands for another schema", v.Number, v.Subject, v.ID)
		}
	}
	if n := len(m.MissingTombstones()); n > 0 {
		add("MISSING_TOMBSTONES", "%d deleted keys have no tombstone, so another registry may restore them", n)
	}
	if n, last := m.Unreadable(); n > 0 {
		add("UNREADABLE_RECORDS", "%d records of %s were skipped, the last at offset %d", n, schemas.Topic, last)
	}
	return report, nil
}

// EndLoss makes the registry writable after an accepted loss of records. Ids then continue above highest, which is at least atLeast.
// Without such a loss it only reserves the ids up to atLeast, and returns 0 if that is 0.
func (s *Service) EndLoss(a Authorizer, atLeast int32) (highest int32, err error) {
	need := onCluster(access.Alter)
	if err := need.require(a); err != nil {
		return 0, err
	}
	if highest, err = s.store().Repair(writeTimeout, atLeast); err == nil && highest > 0 {
		need.audit(a, "raise the highest schema ids to %d after a loss", highest)
	}
	return highest, public(err)
}

// RestoreOverwritten makes the ids of overwritten versions resolve again, and returns their number.
func (s *Service) RestoreOverwritten(ctx context.Context, a Authorizer) (restored int, err error) {
	err = s.manage(ctx, a, onCluster(access.Alter), "restore overwritten schemas", func(m *schemas.Image) ([]schemas.Record, error) {
		merge := m.RestoreOverwritten()
		restored = len(merge.Added)
		return merge.Records, nil
	})
	return restored, err
}

// tombstonesPerBatch keeps a batch below the topic's size limit.
const tombstonesPerBatch = 500

// WriteTombstones writes the tombstones that another registry left out, and returns their number.
func (s *Service) WriteTombstones(ctx context.Context, a Authorizer) (written int, err error) {
	for batch := tombstonesPerBatch; batch == tombstonesPerBatch; written += batch {
		err = s.manage(ctx, a, onCluster(access.Alter), "write missing schema tombstones", func(m *schemas.Image) ([]schemas.Record, error) {
			missing := m.MissingTombstones()
			if batch = min(len(missing), tombstonesPerBatch); batch == 0 {
				return nil, nil
			}
			// Once compaction has removed the deleted versions, only this record knows their ids.
			return append(m.SkipIDs(0), missing[:batch]...), nil
		})
		if err != nil {
			break
		}
	}
	return written, err
}
