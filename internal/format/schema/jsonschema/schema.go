package jsonschema

import (
	"errors"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/format/schema"
)

// parsed implements schema.Schema.
type parsed struct {
	// hasTimes is set if a subschema has one of the timeFormats.
	hasTimes              bool
	canonical, normalized string
	title                 string
	root                  *node
	// rule validates records. rules has those of all subschemas, for comparisons.
	rule  *rule
	rules map[*lib.Schema]*rule
	// budget is nil except in the copies of OnBudget.
	budget *schema.RequestBudget
}

// OnBudget implements schema.RequestBudget.Limit.
func (s *parsed) OnBudget(b *schema.RequestBudget) schema.Schema {
	limited := *s
	limited.budget = b
	return &limited
}

// Parse parses a JSON Schema of draft 4, 6, 7, 2019-09 or 2020-12. Without a known $schema it is draft 7.
func Parse(source schema.Source) (schema.Schema, error) {
	doc, err := readDocument(source.Text)
	if err != nil {
		return nil, err
	}
	s := &parsed{canonical: doc.canonical, normalized: string(appendSorted(nil, doc.value, false))}
	if s.normalized == s.canonical {
		s.normalized = s.canonical // one copy in memory
	}
	switch root := doc.value.(type) {
	case map[string]any:
		s.title, _ = root["title"].(string)
	case bool:
	default:
		return nil, errors.New("invalid JSON Schema: it must be an object or a boolean, but is " + show(root))
	}
	l, err := newLoader(source.Imports)
	if err != nil {
		return nil, err
	}
	l.limited = source.Offered || !source.Stored
	roots, err := l.compile(doc)
	if err != nil {
		return nil, err
	}
	if s.root, err = buildModel(s, l, roots); err != nil {
		return nil, err
	}
	if s.rules, err = buildRules(roots, l.resourceOf); err != nil {
		return nil, err
	}
	s.rule = s.rules[roots[0]]
	return s, nil
}

func (s *parsed) Type() schema.Type            { return schema.JSON }
func (s *parsed) Canonical() string            { return s.canonical }
func (s *parsed) Normalized() string           { return s.normalized }
func (s *parsed) Identity() string             { return s.normalized }
func (s *parsed) Format(string) (string, bool) { return "", false }
func (s *parsed) RecordName([]byte) string     { return s.title }

func (s *parsed) HasField(name string) bool { return s.root.resolved().properties[name] != nil }
