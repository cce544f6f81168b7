package schemas

import (
	"slices"

	"millrace/internal/base/ordered"
)

func (m *Image) importVersion(subject string, c Candidate) (*Version, []Record, error) {
	s, err := m.importedSchema(ContextOf(subject), c)
	if err != nil {
		return nil, nil, err
	}
	number := c.Version
	if number <= 0 {
		if v := m.VersionByID(subject, c.ID); v != nil && !v.Deleted {
			return v, nil, nil
		}
		if number, err = m.nextVersion(subject); err != nil {
			return nil, nil, err
		}
	}
	switch v := m.version(subject, number); {
	case v != nil && v.ID != c.ID:
		return nil, nil, refuse(IDMismatch, "Version %d of subject '%s' is already registered with id %d instead of input id %d", number, subject, v.ID, c.ID)
	case v != nil && !v.Deleted:
		return v, nil, nil
	}
	return m.add(&Version{Schema: s, Subject: subject, Number: number, Timestamp: c.Timestamp, mixedIndexes: c.MixedIndexes})
}

// importedSchema returns the schema for the candidate's id. Neither the id nor the GUID may stand for anything else.
func (m *Image) importedSchema(context string, c Candidate) (*Schema, error) {
	hasGUID := c.GUID != GUID{}
	switch s := m.Schema(context, c.ID); {
	case s == nil:
	case !c.is(s):
		return nil, refuse(NotPermitted, "Overwrite new schema with id %d is not permitted: the id belongs to another schema.", c.ID)
	case hasGUID && !slices.Contains(s.guids(), c.GUID):
		return nil, refuse(NotPermitted, "The schema with id %d has the GUID %v, not %v.", c.ID, s.GUID, c.GUID)
	default:
		return s, nil
	}
	s := newSchema(context, c.ID, c.Content)
	if !c.ReuseDeletedID && m.retiredForAnother(s) {
		return nil, refuse(NotPermitted, "The id %d belonged to another schema, which was permanently deleted. If no record has that id, "+
			"set reuseDeletedId=true, or use `millrace schema import --reuse-deleted-ids`.", c.ID)
	}
	if !hasGUID {
		return s, nil
	}
	if slices.ContainsFunc(m.WithGUID(c.GUID), func(other *Schema) bool { return other.computedGUID != s.computedGUID }) {
		return nil, refuse(NotPermitted, "The GUID %v belongs to another schema.", c.GUID)
	}
	s.setGUID(c.GUID)
	return s, nil
}

// Importing returns the image as if every scope were in the mode Import. It serves dry runs.
func (m *Image) Importing() *Image {
	next := *m
	next.modes = ordered.Map[ordered.String, Mode]{}.Set("", Import)
	return &next
}
