package avro

import (
	"slices"
	"strconv"

	"millrace/internal/format/schema"
)

// The kinds of incompatibility. The first six have Java's names.
const (
	nameMismatch       = "NAME_MISMATCH"
	fixedSizeMismatch  = "FIXED_SIZE_MISMATCH"
	missingEnumSymbols = "MISSING_ENUM_SYMBOLS"
	missingDefault     = "READER_FIELD_MISSING_DEFAULT_VALUE"
	typeMismatch       = "TYPE_MISMATCH"
	missingUnionBranch = "MISSING_UNION_BRANCH"
	ambiguousAlias     = "AMBIGUOUS_FIELD_ALIAS"
	tooComplex         = "TOO_COMPLEX"
	logicalTypeChanged = "LOGICAL_TYPE_CHANGED"
	otherSchemaType    = "SCHEMA_TYPE_CHANGED"
)

const (
	maxCompareSteps = 1_000_000
	maxCompareDepth = 10_000
	maxFindings     = 50
	// In a union with more branches than this, only those with a matching name or with field aliases are tried.
	smallUnion = 16
)

// location is a path in the reader's schema, from its end.
type location struct {
	parent *location
	token  string // as in Java's JSON pointer
	field  *field // set where the path enters a field
}

func (l *location) child(token string) *location { return &location{parent: l, token: token} }

// finding is an incompatibility before it is put into words, which most found while trying a union's branches never are.
type finding struct {
	kind           string
	at             *location
	reader, writer *node
	field          *field   // the reader's field that the writer lacks or has twice
	cause          *finding // why the union's branch for the writer's type cannot read it
}

type pair struct{ reader, writer *node }

// comparer applies the rules of Java's SchemaCompatibility. A pair of types in progress counts as compatible, which ends recursion.
type comparer struct {
	results      map[pair][]*finding
	unions       map[*node]map[name][]int
	steps, depth int
	fatal        *finding // ends the comparison
	// reinterpreted has the places whose logical types differ, which Java's rules ignore.
	reinterpreted []*finding
}

func (s *parsed) CanRead(writer schema.Schema) []schema.Incompatibility {
	other, ok := writer.(*parsed)
	if !ok {
		message := "an AVRO schema cannot read data written with a " + string(writer.Type()) + " schema: use another subject"
		return []schema.Incompatibility{{Kind: otherSchemaType, Path: "/", Message: message}}
	}
	c := comparer{results: map[pair][]*finding{}, unions: map[*node]map[name][]int{}}
	findings := c.compare(s.root, other.root, nil)
	if c.fatal != nil {
		findings = []*finding{c.fatal}
	}
	var all []schema.Incompatibility
	for _, f := range findings {
		all = append(all, f.explain())
	}
	return all
}

func merge(findings, more []*finding) []*finding {
	for _, f := range more {
		if len(findings) < maxFindings && !slices.Contains(findings, f) {
			findings = append(findings, f)
		}
	}
	return findings
}

// spend reports whether the comparison may go on.
func (c *comparer) spend(steps int) bool {
	if c.steps += steps; c.fatal == nil && (c.steps > maxCompareSteps || c.depth > maxCompareDepth) {
		c.fatal = &finding{kind: tooComplex}
	}
	return c.fatal == nil
}

func (c *comparer) compare(r, w *node, at *location) []*finding {
	if !c.spend(1) {
		return nil
	}
	c.noteLogicalTypes(r, w, at)
	if r.kind != kindUnion && w.kind != kindUnion && (r.kind != w.kind || r.kind.primitive()) {
		if r.kind == w.kind || promotes(w.kind, r.kind) {
			return nil
		}
		return []*finding{{kind: typeMismatch, at: at, reader: r, writer: w}}
	}
	findings, known := c.results[pair{r, w}]
	if !known {
		c.results[pair{r, w}] = nil
		c.depth++
		findings = c.compareComplex(r, w, at)
		c.depth--
		c.results[pair{r, w}] = findings
	}
	return findings
}

func promotes(from, to kind) bool {
	switch from {
	case kindInt:
		return to == kindLong || to == kindFloat || to == kindDouble
	case kindLong:
		return to == kindFloat || to == kindDouble
	case kindFloat:
		return to == kindDouble
	}
	return (from == kindString && to == kindBytes) || (from == kindBytes && to == kindString)
}

func (c *comparer) compareComplex(r, w *node, at *location) (findings []*finding) {
	switch {
	case w.kind == kindUnion:
		for i, branch := range w.branches {
			findings = merge(findings, c.compare(r, branch, at.child(strconv.Itoa(i))))
		}
		return findings
	case r.kind == kindUnion:
		return c.findBranch(r, w, at)
	case r.element != nil:
		return c.compare(r.element, w.element, at.child(elementKey(r.kind)))
	}
	report := func(kind, token string) {
		findings = append(findings, &finding{kind: kind, at: at.child(token), reader: r, writer: w})
	}
	if !c.spend(len(r.aliases) + len(r.fields) + len(w.symbols)) {
		return nil
	}
	if !namesMatch(r, w) {
		report(nameMismatch, "name")
	}
	if r.size != w.size {
		report(fixedSizeMismatch, "size")
	}
	if len(missingSymbols(r, w)) > 0 && r.defaultSymbol == nil {
		report(missingEnumSymbols, "symbols")
	}
	for i, f := range r.fields {
		findings = merge(findings, c.compareField(f, w, &location{at, "fields/" + strconv.Itoa(i), f}))
	}
	return findings
}

// namesMatch ignores the namespace, except in aliases. Java never matches an alias without a namespace to a type that has one.
func namesMatch(r, w *node) bool {
	return r.name.simple == w.name.simple || (slices.Contains(r.aliases, w.name) && (w.name.space != "" || r.name.space == ""))
}

func missingSymbols(r, w *node) []string {
	return slices.DeleteFunc(slices.Clone(w.symbols), r.hasSymbol)
}

func (c *comparer) compareField(f *field, w *node, at *location) []*finding {
	if !c.spend(len(f.aliases)) {
		return nil
	}
	written := w.fieldByName[f.name]
	for _, alias := range f.aliases {
		if other := w.fieldByName[alias]; other != nil && written != nil {
			c.fatal = &finding{kind: ambiguousAlias, at: at, writer: w, field: f}
			return nil
		} else if other != nil {
			written = other
		}
	}
	switch {
	case written != nil:
		return c.compare(f.typ, written.typ, at.child("type"))
	case f.defaultValue != nil:
		return nil
	case f.typ.defaultSymbol != nil:
		// An enum's default does not replace the field's. Java reports that as a mismatch of the enum and the record.
		return []*finding{{kind: typeMismatch, at: at.child("type"), reader: f.typ, writer: w, field: f}}
	}
	return []*finding{{kind: missingDefault, at: at, writer: w, field: f}}
}

func (c *comparer) findBranch(union, w *node, at *location) []*finding {
	missing := &finding{kind: missingUnionBranch, at: at, reader: union, writer: w}
	for _, branch := range c.candidates(union, w) {
		noted := len(c.reinterpreted)
		findings := c.compare(branch, w, at)
		if len(findings) == 0 {
			return nil
		}
		c.reinterpreted = c.reinterpreted[:noted]
		if branch.kind == w.kind && findings[0].kind != nameMismatch {
			missing.cause = findings[0]
		}
	}
	return []*finding{missing}
}

// withFieldAliases is the key, which no type has, of the first records with field aliases in a union's index. They are tried
// last, whatever their names: Java reports an ambiguous alias also in a branch whose name does not match.
var withFieldAliases = name{simple: "*"}

// candidates keeps the comparison of two unions with thousands of records linear.
func (c *comparer) candidates(union, w *node) []*node {
	if len(union.branches) <= smallUnion {
		return union.branches
	}
	// Branches are indexed by their simple names, which are empty for unnamed types, and by their aliases.
	index := c.unions[union]
	if index == nil {
		index = map[name][]int{}
		for i, branch := range union.branches {
			if !c.spend(1 + len(branch.aliases)) {
				return nil
			}
			for _, key := range append([]name{{simple: branch.name.simple}}, branch.aliases...) {
				index[key] = append(index[key], i)
			}
			hasAliases := slices.ContainsFunc(branch.fields, func(f *field) bool { return len(f.aliases) > 0 })
			if hasAliases && len(index[withFieldAliases]) < smallUnion {
				index[withFieldAliases] = append(index[withFieldAliases], i)
			}
		}
		c.unions[union] = index
	}
	var branches []*node
	for _, i := range slices.Concat(index[name{simple: w.name.simple}], index[w.name], index[withFieldAliases]) {
		branches = append(branches, union.branches[i])
	}
	if !c.spend(len(branches)) {
		return nil
	}
	return branches
}
