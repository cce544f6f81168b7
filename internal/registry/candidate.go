package registry

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"millrace/internal/schema"
	"millrace/internal/schema/formats"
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
	// ID and Version are requested if they are positive.
	ID, Version int32
	Normalize   bool
}

// candidate parses a registration. A lenient one may be a schema that only an earlier registry would have accepted.
func (s *Service) candidate(m *schemas.Image, subject string, r Registration, lenient bool) (c schemas.Candidate, parsed schema.Schema, err error) {
	c.Content = schemas.Content{Type: string(cmp.Or(r.Type, schema.Avro)), Text: r.Text, References: r.References, Metadata: r.Metadata, RuleSet: r.RuleSet}
	c.ID, c.Version = r.ID, r.Version
	if r.Text == "" {
		latest, err := m.Version(subject, Latest, false)
		if err != nil || r.Metadata+r.RuleSet == "" {
			return c, nil, refuse(schemas.InvalidSchema, "Empty schema")
		}
		c.Type, c.Text, c.References, lenient = latest.Type, latest.Text, latest.References, true
	}
	if c.References, err = m.Pin(schemas.ContextOf(subject), c.References, lenient); err != nil {
		return c, nil, err
	}
	src, _, err := source(m, schemas.ContextOf(subject), c.Content, lenient)
	if err != nil {
		return c, nil, err
	}
	parsed, err = formats.Parse(schema.Type(c.Type), src)
	if err != nil && !lenient && schema.Type(c.Type) == schema.Avro && s.predatesChecks(m, subject) {
		src.Stored = true
		parsed, err = formats.Parse(schema.Avro, src)
	}
	if errors.Is(err, schema.ErrTooLarge) {
		return c, nil, refuse(schemas.SchemaTooLarge, "Schema is too large: %v", err)
	} else if err != nil {
		return c, nil, refuse(schemas.InvalidSchema, "Invalid %.20s schema. Error: %v", c.Type, err)
	}
	identity := identityOf(parsed)
	c.Same = func(stored *schemas.Schema) bool { return s.cache.identity(m, stored) == identity }
	switch config := m.Config(subject); {
	case r.ID > 0 && storable(c.Content): // an import keeps its text
	case r.Normalize || config.Normalize != nil && *config.Normalize:
		c.Text = parsed.Normalized()
		c.Same = s.sameNormalized(m, subject, c.Text, c.Same)
	default:
		c.Text = parsed.Canonical()
	}
	c.Check = s.checker(m, parsed, asRefusal)
	return c, parsed, nil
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

// sameNormalized also matches those versions of the subject that were registered without normalization.
func (s *Service) sameNormalized(m *schemas.Image, subject, text string, same func(*schemas.Schema) bool) func(*schemas.Schema) bool {
	return func(stored *schemas.Schema) bool {
		if m.VersionByID(subject, stored.ID) == nil {
			return same(stored)
		}
		parsed, err := s.cache.parse(m, stored)
		return err == nil && parsed.Normalized() == text
	}
}

// checker returns the comparison of a new schema with an earlier version.
func (s *Service) checker(m *schemas.Image, next schema.Schema, word wording) func(schemas.Level, *schemas.Version) []string {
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
		if level.Backward() {
			add("backward", next.CanRead(earlier))
		}
		if level.Forward() {
			add("forward", earlier.CanRead(next))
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
