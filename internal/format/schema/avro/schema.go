package avro

import (
	"fmt"
	"maps"

	"millrace/internal/format/schema"
)

// maxImportBytes bounds the texts of all references of a schema together.
const maxImportBytes = 16 * schema.MaxBytes

// parsed implements schema.Schema.
type parsed struct {
	root      *node
	canonical string
	overlaps  bool
}

// Parse parses an Avro schema.
func Parse(source schema.Source) (schema.Schema, error) {
	imported, err := parseImports(source.Imports)
	if err != nil {
		return nil, err
	}
	root, err := parseText(source.Text, maps.Clone(imported), source.Stored)
	if err != nil {
		return nil, err
	}
	canonical := printer{}.print(root)
	if canonical != source.Text {
		// The canonical text is what gets stored, so it must parse. Moving definitions to their first use can exceed a limit, and
		// Java's text has no way to name a type without a namespace from within a namespace.
		again, err := parseText(canonical, imported, source.Stored)
		if err != nil {
			return nil, fmt.Errorf("in the canonical form of the schema, which defines each type where it is first used: %w", err)
		}
		canonical = printer{}.print(again)
	}
	return &parsed{root, canonical, hasOverlap(root)}, nil
}

// parseImports returns the named types that the references define.
func parseImports(imports []schema.Import) (map[name]*node, error) {
	if len(imports) > schema.MaxImports {
		return nil, fmt.Errorf("the schema has more than %d direct and indirect references", schema.MaxImports)
	}
	types, seen, size := map[name]*node{}, map[string]bool{}, 0
	for _, reference := range imports {
		if seen[reference.Text] {
			continue
		}
		seen[reference.Text] = true
		if size += len(reference.Text); size > maxImportBytes {
			return nil, fmt.Errorf("%w: its references have more than %d bytes together", schema.ErrTooLarge, maxImportBytes)
		}
		if _, err := parseText(reference.Text, types, true); err != nil {
			return nil, fmt.Errorf("reference %s: %w", quote(reference.Name), err)
		}
	}
	for _, n := range types {
		n.imported = true
	}
	return types, nil
}

func (s *parsed) Type() schema.Type  { return schema.Avro }
func (s *parsed) Canonical() string  { return s.canonical }
func (s *parsed) Identity() string   { return s.Normalized() }
func (s *parsed) Normalized() string { return printer{sorted: true}.print(s.root) }

// Format supports "resolved", which includes the definitions of referenced types.
func (s *parsed) Format(name string) (string, bool) {
	if name != "resolved" {
		return "", false
	}
	return printer{inlineImports: true}.print(s.root), true
}

// RecordName returns, for a union, the name of the payload's branch.
func (s *parsed) RecordName(payload []byte) string {
	n := s.root
	if n.kind == kindUnion && payload != nil {
		m := measurer{rest: payload}
		if i, err := m.index(n, len(n.branches)); err == nil {
			n = n.branches[i]
		}
	}
	if !n.kind.named() {
		return ""
	}
	return n.fullName
}

// AcceptsArray implements schema.AcceptsArray.
func (s *parsed) AcceptsArray(schema.Options) bool {
	return s.root.kind == kindArray || s.root.branchByLabel[string(kindArray)] != nil
}

// HasOverlappingUnion implements schema.HasOverlappingUnion.
func (s *parsed) HasOverlappingUnion() bool { return s.overlaps }

func (s *parsed) HasField(name string) bool { return s.root.fieldByName[name] != nil }
