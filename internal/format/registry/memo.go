package registry

import (
	"slices"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/node/schemas"
)

// memo keeps the expensive results of one registration. It is decided again after each write that comes first, while
// the broker's other registrations wait. A nil memo keeps nothing.
type memo struct {
	parses      []memoizedParse
	comparisons map[comparison][]string
}

type memoizedParse struct {
	format schema.Type
	source schema.Source
	parsed schema.Schema
	err    error
}

// comparison identifies a compatibility check.
type comparison struct {
	next    schema.Schema
	earlier *schemas.Version
	level   schemas.Level
	lenient bool
}

func (m *memo) parse(format schema.Type, source schema.Source) (schema.Schema, error) {
	if m == nil {
		return formats.Parse(format, source)
	}
	for _, p := range m.parses {
		sameChecks := p.source.Stored == source.Stored && p.source.Offered == source.Offered
		sameTexts := p.source.Text == source.Text && slices.Equal(p.source.Imports, source.Imports)
		if p.format == format && sameChecks && sameTexts {
			return p.parsed, p.err
		}
	}
	parsed, err := formats.Parse(format, source)
	m.parses = append(m.parses, memoizedParse{format, source, parsed, err})
	return parsed, err
}

// checker wraps the result of Service.checker.
func (m *memo) checker(image *schemas.Image, next schema.Schema, check versionCheck) versionCheck {
	if m == nil {
		return check
	}
	return func(level schemas.Level, v *schemas.Version) []string {
		key := comparison{next, v, level, image.Config(v.Subject).Policy == schemas.Lenient}
		reasons, known := m.comparisons[key]
		if !known {
			reasons = check(level, v)
			m.comparisons[key] = reasons
		}
		return slices.Clone(reasons)
	}
}
