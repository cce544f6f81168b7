package registry

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/node/schemas"
)

// Registration is a schema to register, look up or check.
type Registration struct {
	// Type defaults to Avro.
	Type schema.Type
	// Text may be empty if Metadata or RuleSet is set. It then stands for the subject's latest schema.
	Text              string
	References        []schemas.Reference
	Metadata, RuleSet schemas.Document
	// ID and Version are as in schemas.Candidate.
	ID, Version int32
	Normalize   bool
	// GUID is that of an imported schema in its source, or zero.
	GUID schemas.GUID
	// Details adds the earlier version and the level to the reasons for an incompatibility.
	Details bool
	// ReuseDeletedID and MixedIndexes are as in schemas.Candidate.
	ReuseDeletedID, MixedIndexes bool

	Counting Counting

	memo *memo
}

// verbatim returns the registration as a candidate that only its exact text matches.
func (r Registration) verbatim() schemas.Candidate {
	return schemas.Candidate{ID: r.ID, Version: r.Version, GUID: r.GUID, ReuseDeletedID: r.ReuseDeletedID,
		Type: string(cmp.Or(r.Type, schema.Avro)), Text: r.Text, References: r.References, Metadata: r.Metadata, RuleSet: r.RuleSet}
}

// candidate parses a registration. A lenient one may be a schema that only an earlier registry would have accepted.
func (s *Service) candidate(m *schemas.Image, subject string, r Registration, lenient bool) (c schemas.Candidate, parsed schema.Schema, err error) {
	c = r.verbatim()
	config := m.Config(subject)
	lenient = lenient || (config.ValidateNewSchemas != nil && !*config.ValidateNewSchemas)
	if r.Text == "" {
		latest, err := m.Version(subject, Latest, false)
		if err != nil || (r.Metadata+r.RuleSet == "" && r.Version == 0) {
			return c, nil, refuse(schemas.InvalidSchema, "Empty schema")
		}
		c.Type, c.Text, c.References, lenient = latest.Type, latest.Text, latest.References, true
	}
	if c.References, err = m.Pin(schemas.ContextOf(subject), c.References, lenient); err != nil {
		return c, nil, err
	}
	if conflict := m.ConflictingReferences(schemas.ContextOf(subject), c.References); conflict != nil && !lenient {
		return c, nil, conflict
	}
	if parsed, err = s.parseNew(m, subject, c.Content, lenient, r.memo); err != nil {
		return c, nil, err
	}
	// Normalization changes the indexes of messages that follow a declared map entry. Only a client that asks for it with a text, as
	// Java's does, counts accordingly. One that sends a descriptor, or knows nothing of the config, does not.
	normalize := r.Normalize || (r.ID <= 0 && isSet(config.Normalize))
	if schema.CountsMapEntries(parsed) {
		normalize = r.Normalize && storable(c.Content)
	}
	switch {
	case normalize:
		c.Text = parsed.Normalized()
		if parsed, err = s.parseNew(m, subject, c.Content, true, r.memo); err != nil {
			return c, nil, err
		}
	case r.ID <= 0 || !storable(c.Content): // an import keeps its text
		c.Text = parsed.Canonical()
	}
	c.Same, c.Inlines = s.same(m, subject, parsed, normalize), s.inlines(m, parsed)
	if normalize {
		c.Reorders = s.reorders(m, parsed)
	}
	c.Check = r.memo.checker(m, parsed, s.checker(m, parsed, asRefusal, r.Details))
	return c, parsed, nil
}

func isSet(flag *bool) bool { return flag != nil && *flag }

// maxValues limits the JSON values of a schema and all its references. Parsed, each takes over a hundred bytes.
const maxValues = 1_000_000

func countValues(src schema.Source) int {
	n := schema.CountValues([]byte(src.Text))
	for _, i := range src.Imports {
		n += schema.CountValues([]byte(i.Text))
	}
	return n
}

// SourceBytes returns the size of the texts that a registration parses. It leaves invalid references to the registration.
func (s *Service) SourceBytes(subject string, r Registration) int {
	m := s.store().Local()
	context := schemas.ContextOf(m.Target(subject))
	references, _ := m.Pin(context, r.References, true)
	_, bytes, _ := source(m, context, schemas.Content{Text: r.Text, References: references}, true)
	return bytes
}

func (s *Service) parseNew(
	m *schemas.Image, subject string, c schemas.Content, lenient bool, memo *memo,
) (schema.Schema, error) {
	src, _, err := source(m, schemas.ContextOf(subject), c, lenient)
	if err != nil {
		return nil, err
	}
	if countValues(src) > maxValues {
		return nil, refuse(schemas.SchemaTooLarge, "Schema is too large: with its references it has more than %d values", maxValues)
	}
	src.Offered = true
	parsed, err := memo.parse(schema.Type(c.Type), src)
	if errors.Is(err, schema.ErrTooCostly) && predatesCostLimits(m, subject) {
		src.Stored, src.Offered = true, false
		parsed, err = memo.parse(schema.Type(c.Type), src)
	}
	if err != nil && !lenient && schema.Type(c.Type) == schema.Avro && s.predatesChecks(m, subject) {
		src.Stored = true
		parsed, err = memo.parse(schema.Avro, src)
	}
	if errors.Is(err, schema.ErrTooLarge) || errors.Is(err, schema.ErrTooCostly) {
		return nil, refuse(schemas.SchemaTooLarge, "Schema is too large: %v", err)
	} else if err != nil {
		return nil, refuse(schemas.InvalidSchema, "Invalid %.20s schema. Error: %v", c.Type, err)
	}
	return parsed, nil
}

// predatesCostLimits reports whether a subject's latest version is too costly for a new schema. Its serializers still
// register it at each start, and its successor is as large.
func predatesCostLimits(m *schemas.Image, subject string) bool {
	latest, err := m.Version(subject, Latest, false)
	if err != nil {
		return false
	}
	src, _, err := source(m, latest.Context, latest.Content, false)
	if err == nil {
		_, err = formats.Parse(schema.Type(latest.Type), src)
	}
	return errors.Is(err, schema.ErrTooCostly)
}

// predatesChecks reports whether a subject's latest version is an Avro schema with names or defaults that only an earlier registry
// accepted. A compatible successor has to keep those names.
func (s *Service) predatesChecks(m *schemas.Image, subject string) bool {
	latest, err := m.Version(subject, Latest, false)
	if err != nil || schema.Type(latest.Type) != schema.Avro {
		return false
	}
	if _, err := s.cache.parse(m, latest.Schema); err != nil {
		return false
	}
	src, _, err := source(m, latest.Context, latest.Content, false)
	if err != nil {
		return false
	}
	_, err = formats.Parse(schema.Avro, src)
	return err != nil
}

// storable reports whether every client can read a text as it is: it is neither JSON with comments nor a descriptor in base64.
func storable(c schemas.Content) bool {
	if schema.Type(c.Type) == schema.Protobuf {
		return strings.ContainsAny(c.Text, ";{") && !strings.HasPrefix(c.Text, "\ufeff")
	}
	return json.Valid([]byte(c.Text))
}

// same implements Candidate.Same. A normalized schema also matches the subject's versions that were registered without
// normalization, if their records have the same bytes.
func (s *Service) same(m *schemas.Image, subject string, next schema.Schema, normalized bool) func(*schemas.Schema) bool {
	identity := identityOf(next)
	return func(stored *schemas.Schema) bool {
		if s.cache.identity(m, stored) == identity {
			return true
		}
		if !normalized || m.VersionByID(subject, stored.ID) == nil {
			return false
		}
		parsed, err := s.cache.parse(m, stored)
		return err == nil && !schema.CountsMapEntries(parsed) && parsed.Normalized() == next.Normalized()
	}
}

// reorders implements Candidate.Reorders, for the Protobuf schemas that Confluent's registry has normalized.
func (s *Service) reorders(m *schemas.Image, next schema.Schema) func(*schemas.Schema) bool {
	if next.Type() != schema.Protobuf {
		return nil
	}
	return func(stored *schemas.Schema) bool {
		parsed, err := s.cache.parse(m, stored)
		return err == nil && !schema.CountsMapEntries(parsed) && schema.ConfluentStoresAs(next, parsed)
	}
}

// inlines implements Candidate.Inlines. A class that was generated from an Avro schema has the referenced types written out.
func (s *Service) inlines(m *schemas.Image, next schema.Schema) func(*schemas.Schema) bool {
	if next.Type() != schema.Avro {
		return nil
	}
	return func(stored *schemas.Schema) bool {
		parsed, err := s.cache.parse(m, stored)
		if err != nil {
			return false
		}
		resolved, _ := parsed.Format("resolved")
		if len(resolved) != len(next.Canonical()) { // another order of attributes has the same length
			return false
		}
		parsed, err = formats.Parse(schema.Avro, schema.Source{Text: resolved, Stored: true})
		return err == nil && parsed.Identity() == next.Identity()
	}
}
