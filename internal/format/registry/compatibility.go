package registry

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/format/schema"
	"millrace/node/schemas"
)

// Check returns the reasons why a schema is not compatible with a version. Version 0 compares it with the versions that a
// registration would. For that and for Latest, a subject without versions has no reasons. Verbose reasons have the rule, the path
// and the remedy.
func (s *Service) Check(ctx context.Context, a Authorizer, subject string, version int32, r Registration, verbose bool) (_ []string, err error) {
	m, fresh, subject, err := s.describe(ctx, a, subject)
	defer fresh.qualify(&err)
	if err != nil {
		return nil, err
	}
	if err := m.CheckSubject(subject); err != nil {
		return nil, public(err)
	}
	if err := requireReferences(a, m, subject, r.References); err != nil {
		return nil, err
	}
	c, parsed, err := s.candidate(m, subject, r, false)
	if err != nil {
		return nil, public(err)
	}
	c.Check = s.checker(m, parsed, asSummary, false)
	if verbose {
		c.Check = s.checker(m, parsed, asDetail, r.Details)
	}
	earlier := m.Versions(subject, false)
	if v, err := m.Version(subject, version, false); err == nil {
		earlier = []*schemas.Version{v}
	} else if version > 0 {
		return nil, public(schemas.NoVersion(version))
	}
	if err := fresh.unlessEmpty(len(earlier)); err != nil {
		return nil, err
	}
	return append(reservedFieldConflicts(m, subject, parsed, c.Metadata), m.IncompatibilitiesWith(subject, c, earlier)...), nil
}

// reservedProperty is the metadata property that lists, with commas between, the names that no field may have.
const reservedProperty = "confluent:reserved"

func reservedFields(metadata schemas.Document) []string {
	list, _ := metadata.Property(reservedProperty)
	return slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")))
}

// reservedFieldConflicts implements the config validateFields.
func reservedFieldConflicts(m *schemas.Image, subject string, next schema.Schema, metadata schemas.Document) (reasons []string) {
	if !isSet(m.Config(subject).ValidateFields) {
		return nil
	}
	var previous schemas.Document
	if latest, err := m.Version(subject, Latest, false); err == nil {
		previous = latest.Metadata
	}
	reserved := reservedFields(cmp.Or(metadata, previous))
	for _, name := range reservedFields(previous) {
		if _, kept := slices.BinarySearch(reserved, name); !kept {
			reasons = append(reasons, fmt.Sprintf("the metadata property %s no longer has the name %s", reservedProperty, name))
		}
	}
	for _, name := range reserved {
		if next.HasField(name) {
			reasons = append(reasons, fmt.Sprintf("the field %s has a name that the metadata property %s reserves", name, reservedProperty))
		}
	}
	return reasons
}

// versionCheck returns the reasons why a new schema may not follow an earlier version.
type versionCheck = func(schemas.Level, *schemas.Version) []string

// checker returns the comparison of a new schema with an earlier version.
func (s *Service) checker(m *schemas.Image, next schema.Schema, word wording, details bool) versionCheck {
	return func(level schemas.Level, v *schemas.Version) (reasons []string) {
		if level == schemas.None {
			return nil
		}
		if schema.Type(v.Type) != next.Type() {
			return []string{fmt.Sprintf("the new schema is of type %s, and version %d is of type %s", next.Type(), v.Number, v.Type)}
		}
		earlier, err := s.cache.parse(m, v.Schema)
		if err != nil {
			return []string{unparsable(v.Schema, err) + "; delete that version, or set the level NONE"}
		}
		add := func(direction string, found []schema.Incompatibility) {
			for _, i := range found {
				reasons = append(reasons, word(direction, v.Number, i))
			}
		}
		canRead := schema.Schema.CanRead
		if m.Config(v.Subject).Policy == schemas.Lenient {
			canRead = schema.CanReadLeniently
		}
		if level.Backward() {
			add("backward", canRead(next, earlier))
		}
		if level.Forward() {
			add("forward", canRead(earlier, next))
		}
		if details && len(reasons) > 0 {
			reasons = append(reasons, fmt.Sprintf("{oldSchemaVersion: %d}", v.Number), fmt.Sprintf("{oldSchema: '%.10000s'}", v.Text),
				fmt.Sprintf("{compatibility: '%s'}", level))
		}
		return reasons
	}
}

// wording puts an incompatibility into words.
type wording func(direction string, version int32, i schema.Incompatibility) string

// asSummary is the wording of other registries, unless that is only a name.
func asSummary(_ string, _ int32, i schema.Incompatibility) string {
	if strings.Contains(i.Summary, " ") {
		return i.Summary
	}
	return i.Message
}

func asDetail(direction string, version int32, i schema.Incompatibility) string {
	return fmt.Sprintf("not %s compatible with version %d: %s at %s: %s", direction, version, i.Kind, i.Path, i.Message)
}

// asRefusal is detailed, except for a renamed top-level type, of which the summary says everything.
func asRefusal(direction string, version int32, i schema.Incompatibility) string {
	if i.Path == "/name" && i.Summary != "" {
		return i.Summary
	}
	return asDetail(direction, version, i)
}

// Reinterpreted says where a schema gives the records of a subject's latest version another meaning. It is empty if either
// cannot be read, which Check reports.
func (s *Service) Reinterpreted(ctx context.Context, a Authorizer, subject string, r Registration) (warnings []string) {
	m, fresh, subject, err := s.describe(ctx, a, subject)
	defer fresh.qualify(&err)
	if err != nil || requireReferences(a, m, subject, r.References) != nil {
		return nil
	}
	latest, err := m.Version(subject, Latest, false)
	if err != nil {
		return nil
	}
	writer, writerErr := s.cache.parse(m, latest.Schema)
	_, reader, readerErr := s.candidate(m, subject, r, true)
	if writerErr != nil || readerErr != nil {
		return nil
	}
	for _, place := range schema.Reinterpreted(reader, writer) {
		warnings = append(warnings, place.Message)
	}
	return warnings
}
