package main

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/format/schema"
	"millrace/internal/format/schema/avro"
)

// pair is one case, and a line of Oracle.java's input.
type pair struct {
	Old, New document
	Stored   bool // names and defaults are not validated
}

type document struct {
	Text    string
	Imports []string
}

// verdict is an implementation's result for a pair, and a line of Oracle.java's output.
type verdict struct {
	Old, New parseResult
	// Backward and Forward list the kinds of incompatibility, sorted and separated by spaces.
	Backward, Forward string
}

// parseResult has one of its fields set.
type parseResult struct{ Canonical, Refusal string }

func askMillrace(p pair) (v verdict) {
	var older, newer schema.Schema
	older, v.Old = parse(p.Old, p.Stored)
	newer, v.New = parse(p.New, p.Stored)
	if older != nil && newer != nil {
		v.Backward, v.Forward = kinds(newer.CanRead(older)), kinds(older.CanRead(newer))
	}
	return v
}

func parse(d document, stored bool) (schema.Schema, parseResult) {
	source := schema.Source{Text: d.Text, Stored: stored}
	for i, text := range d.Imports {
		// A schema is validated when it is registered, and trusted as a reference after that. Java does both in one step.
		if _, err := avro.Parse(schema.Source{Text: text, Imports: source.Imports, Stored: stored}); err != nil {
			return nil, parseResult{Refusal: err.Error()}
		}
		source.Imports = append(source.Imports, schema.Import{Name: fmt.Sprint("import", i), Text: text})
	}
	s, err := avro.Parse(source)
	if err != nil {
		return nil, parseResult{Refusal: err.Error()}
	}
	return s, parseResult{Canonical: s.Canonical()}
}

func kinds(found []schema.Incompatibility) string {
	var all []string
	for _, f := range found {
		all = append(all, f.Kind)
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

// difference describes the first disagreement, or is empty. The wording of a refusal may differ.
func difference(p pair, ours, java verdict) string {
	switch {
	case ours.Old.Canonical != java.Old.Canonical:
		return fmt.Sprintf("schema   %+v\nMillrace %+v\nJava     %+v", p.Old, ours.Old, java.Old)
	case ours.New.Canonical != java.New.Canonical:
		return fmt.Sprintf("schema   %+v\nMillrace %+v\nJava     %+v", p.New, ours.New, java.New)
	case ours.Backward != java.Backward || ours.Forward != java.Forward:
		return fmt.Sprintf("old      %+v\nnew      %+v\nMillrace backward %q, forward %q\nJava     backward %q, forward %q",
			p.Old, p.New, ours.Backward, ours.Forward, java.Backward, java.Forward)
	}
	return ""
}
