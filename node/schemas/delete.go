package schemas

import (
	"fmt"
	"slices"
)

// maxDeletedIDs limits how many permanently deleted ids the NOOP record remembers.
const maxDeletedIDs = 32

// DeleteVersion deletes a version, or the Latest, and returns its number. A permanent deletion must follow a soft one.
func (m *Image) DeleteVersion(subject string, number int32, permanent bool) (int32, []Record, error) {
	v, err := m.Version(subject, number, number != Latest)
	if err != nil && permanent { // Latest is a soft-deleted version only if none is live
		v, err = m.Version(subject, number, true)
	}
	if err == nil {
		err = m.writable(subject)
	}
	if err != nil {
		return 0, nil, err
	}
	referrers := m.blockingReferrers(v, permanent)
	switch {
	case v.Deleted && !permanent:
		return 0, nil, refuse(VersionSoftDeleted, "Subject '%s' Version %d was soft deleted. Set permanent=true to delete permanently", subject, v.Number)
	case !v.Deleted && permanent:
		return 0, nil, refuse(VersionNotSoftDeleted, "Subject '%s' Version %d was not deleted first before being permanently deleted", subject, v.Number)
	case len(referrers) > 0:
		return 0, nil, referenced(v, referrers)
	case permanent:
		return v.Number, m.purge([]*Version{v}), nil
	}
	return v.Number, []Record{m.putVersion(v.softDeleted())}, nil
}

// DeleteSubject deletes all versions of a subject, and returns their numbers. A permanent deletion must follow a soft one.
func (m *Image) DeleteSubject(subject string, permanent bool) ([]int32, []Record, error) {
	all, live := m.Versions(subject, true), m.Versions(subject, false)
	switch err := m.writable(subject); {
	case len(all) == 0:
		return nil, nil, NoSubject(subject)
	case err != nil:
		return nil, nil, err
	case len(live) == 0 && !permanent:
		return nil, nil, refuse(SubjectSoftDeleted, "Subject '%s' was soft deleted.Set permanent=true to delete permanently", subject)
	case len(live) > 0 && permanent:
		return nil, nil, refuse(SubjectNotSoftDeleted, "Subject '%s' was not deleted first before being permanently deleted", subject)
	}
	affected := live
	if permanent {
		affected = all
	}
	var numbers []int32
	for _, v := range affected {
		others := slices.DeleteFunc(m.blockingReferrers(v, permanent), func(r *Version) bool {
			return r.Subject == subject
		})
		if len(others) > 0 {
			return nil, nil, referenced(v, others)
		}
		numbers = append(numbers, v.Number)
	}
	if permanent {
		return numbers, m.purge(all), nil
	}
	// Compaction keeps only this DELETE_SUBJECT record, so it also covers the versions that an earlier one deleted.
	upTo := deleteSubjectValue{subject, all[len(all)-1].Number}
	return numbers, []Record{m.put(recordKey{Kind: kindDeleteSubject, Subject: subject}, upTo)}, nil
}

// blockingReferrers returns the versions that must be deleted before v. Soft-deleted ones count if that is permanent.
func (m *Image) blockingReferrers(v *Version, permanent bool) []*Version {
	return slices.DeleteFunc(slices.Collect(m.Referrers(v)), func(r *Version) bool { return r.Deleted && !permanent })
}

func referenced(v *Version, referrers []*Version) error {
	const format = "One or more references exist to the schema {magic=1,keytype=SCHEMA,subject=%s,version=%d}."
	return &Error{Code: ReferenceExists, Message: fmt.Sprintf(format, v.Subject, v.Number), Referrers: referrers}
}

// purge returns the records that permanently delete versions of one subject. Its config and mode go with its last version.
func (m *Image) purge(versions []*Version) []Record {
	deleted := slices.Clone(m.deleted)
	var tombstones []Record
	for _, v := range versions {
		deleted = slices.DeleteFunc(deleted, func(d deletedID) bool { return d.Context == v.Context && d.ID == v.ID })
		deleted = append(deleted, deletedID{Context: v.Context, ID: v.ID, Digest: m.Schema(v.Context, v.ID).Digest[:]})
		deleted = deleted[max(len(deleted)-maxDeletedIDs, 0):]
		tombstones = append(tombstones, m.tombstones(schemaKey(v.Subject, v.Number).logical())...)
	}
	if subject := versions[0].Subject; len(m.Versions(subject, true)) == len(versions) {
		tombstones = slices.Concat(tombstones, m.tombstones(key{name: subject, other: kindConfig}), m.tombstones(key{name: subject, other: kindMode}))
	}
	return append([]Record{noop(m.highestIDs(), deleted)}, tombstones...)
}

// DeleteContext removes an empty context from the list. Its highest id is kept.
func (m *Image) DeleteContext(context string) ([]Record, error) {
	switch err := m.writable(Qualify(context, "")); {
	case err != nil:
		return nil, err
	case m.hasSchemas(context):
		return nil, refuse(ContextNotEmpty, "The specified context '%s' is not empty.", context)
	}
	return m.tombstones(contextKey(context).logical()), nil
}
