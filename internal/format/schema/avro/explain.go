package avro

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/format/schema"
)

// explain puts a finding into words. They say reader and writer, because either may be the new schema.
func (f *finding) explain() schema.Incompatibility {
	var tokens []string
	for l := f.at; l != nil; l = l.parent {
		tokens = append(tokens, l.token)
	}
	slices.Reverse(tokens)
	return schema.Incompatibility{Kind: f.kind, Path: "/" + strings.Join(tokens, "/"), Message: f.message(), Summary: f.summary()}
}

func (f *finding) message() string {
	for f.cause != nil {
		f = f.cause
	}
	var fields []string
	for l := f.at; l != nil; l = l.parent {
		if l.field != nil {
			fields = append(fields, l.field.name)
		}
	}
	if len(fields) == 0 {
		return f.reason()
	}
	return "field " + fieldPath(fields) + ": " + f.reason()
}

// fieldPath joins the names of nested fields, given from the innermost.
func fieldPath(names []string) string {
	const most = 12
	var path []string
	if len(names) > most {
		names, path = names[:most], []string{".."}
	}
	for _, name := range slices.Backward(names) {
		path = append(path, shorten(name))
	}
	return fmt.Sprintf("%q", strings.Join(path, "."))
}

func (f *finding) reason() string {
	r, w := f.reader, f.writer
	switch {
	case f.kind == tooComplex:
		return "the schemas are too complex to compare: simplify them, or set the subject's compatibility level to NONE"
	case f.kind == logicalTypeChanged:
		return fmt.Sprintf("what was written as %s is read as %s, which changes its meaning: add a new field instead",
			logicalName(w), logicalName(r))
	case f.kind == ambiguousAlias:
		return fmt.Sprintf("its name and aliases match more than one field of the writer's %s: remove the alias that is not needed", w)
	case f.field != nil:
		return `the reader's field has no default value and the writer's schema lacks it: give the field a "default", ` +
			`or if it was renamed, add its other name to "aliases"`
	case f.kind == nameMismatch:
		return fmt.Sprintf(`the reader's %s has another name than the writer's %s: keep the name, or add %s to the reader's "aliases"`,
			r, w, quote(w.name.String()))
	case f.kind == fixedSizeMismatch:
		return fmt.Sprintf("%s has %d bytes for the reader and %d for the writer: keep the size, and add a new field for the other size",
			r, r.size, w.size)
	case f.kind == missingEnumSymbols:
		return fmt.Sprintf(`the reader's %s lacks the writer's symbols %s: keep them, or give the reader's enum a "default"`, r, f.symbols())
	case f.kind == missingUnionBranch:
		return fmt.Sprintf("the reader's union %s has no branch for the writer's %s: add or keep that branch", r, w)
	}
	return fmt.Sprintf("the reader's %s cannot read the writer's %s: keep the type, or give the reader a union of both", r, w)
}

// summary is Java's wording, with type names in lower case as in Avro's Python library.
func (f *finding) summary() string {
	switch f.kind {
	case nameMismatch:
		return "expected: " + f.writer.name.String()
	case fixedSizeMismatch:
		return fmt.Sprintf("expected: %d, found: %d", f.writer.size, f.reader.size)
	case missingEnumSymbols:
		return f.symbols()
	case missingDefault:
		return f.field.name
	case missingUnionBranch:
		return fmt.Sprintf("reader union lacking writer type: %s", f.writer.kind)
	case typeMismatch:
		return fmt.Sprintf("reader type: %s not compatible with writer type: %s", f.reader.kind, f.writer.kind)
	}
	return ""
}

func (f *finding) symbols() string {
	missing := missingSymbols(f.reader, f.writer)
	slices.Sort(missing)
	return "[" + list(len(missing), func(i int) string { return missing[i] }) + "]"
}
