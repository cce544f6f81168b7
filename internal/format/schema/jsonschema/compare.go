package jsonschema

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

const (
	maxFindings     = 50
	maxCompareSteps = 2_000_000
	maxCompareDepth = 10_000
	stepsPerPair    = 5
)

// findings are the reasons why a reader cannot read a writer. Those that compare returns are shared and must not be modified.
type findings []schema.Incompatibility

func (f *findings) add(kind, path, format string, args ...any) {
	if len(*f) < maxFindings {
		*f = append(*f, schema.Incompatibility{Kind: kind, Path: path, Message: fmt.Sprintf(format, args...)})
	}
}

// merge skips duplicates, since a definition is reached through each $ref to it.
func (f *findings) merge(more findings) {
	for _, one := range more {
		if len(*f) < maxFindings && !slices.Contains(*f, one) {
			*f = append(*f, one)
		}
	}
}

type pair struct{ reader, writer *node }

type verdict struct {
	findings findings
	assumed  bool // the pair was met again, and counted as compatible
}

// comparer holds the state of one comparison.
type comparer struct {
	verdicts map[pair]*verdict
	proven   []pair // the compatible pairs, in the order in which they were finished
	anything *node  // stands for a missing subschema of the writer
	steps    int
	depth    int
	deadline time.Time
	lenient  bool // open and closed content models are not told apart
}

func (s *parsed) CanRead(writer schema.Schema) []schema.Incompatibility {
	return s.canRead(writer, false)
}

// CanReadLeniently implements schema.CanReadLeniently.
func (s *parsed) CanReadLeniently(writer schema.Schema) []schema.Incompatibility {
	return s.canRead(writer, true)
}

func (s *parsed) canRead(writer schema.Schema, lenient bool) []schema.Incompatibility {
	w, ok := writer.(*parsed)
	if !ok {
		return findings{{Kind: "SCHEMA_TYPE_CHANGED", Path: "#", Message: fmt.Sprintf("A JSON Schema cannot read data written with a schema of type %s.", writer.Type())}}
	}
	c := &comparer{verdicts: map[pair]*verdict{}, steps: maxCompareSteps, deadline: time.Now().Add(timeLimit), lenient: lenient}
	c.anything = (&builder{owner: w}).blank(&lib.Schema{}, "#")
	return c.roots(s, w)
}

func (c *comparer) roots(r, w *parsed) (found findings) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case exhausted:
			found = nil
			found.add("SCHEMA_TOO_COMPLEX", "#", "The schemas cannot be compared: %v. Simplify them, or set the subject's compatibility to NONE.", p.err)
		default:
			panic(p)
		}
	}()
	// Karapace, and the versions of Confluent's registry that it follows, compare a schema that is only true or false as an open
	// object.
	reader, writer := r.root, w.root
	object := *c.anything
	object.types, object.written = objectType, objectType
	boolean := func(s *parsed) bool { return s.canonical == "true" || s.canonical == "false" }
	if boolean(r) && boolean(w) {
		return nil
	}
	if boolean(w) {
		writer = &object
	}
	if r.canonical == "true" && !writer.acceptsAll() {
		reader = &object
	}
	return c.compare(reader, writer)
}

func (c *comparer) charge(steps int) {
	if c.steps -= steps; c.steps < 0 || c.depth > maxCompareDepth || time.Until(c.deadline) < 0 {
		panic(exhausted{errors.New("they have too many combinations of subschemas")})
	}
}

// metered runs a validation or a match on the comparison's budget.
func (c *comparer) metered(f func(*validator) bool) (result bool) {
	v := newValidator()
	defer v.release()
	err := v.run(c.steps, time.Until(c.deadline), func() { result = f(v) })
	if errors.Is(err, errTooComplex) {
		v.steps = 0
	} else if err != nil {
		panic(exhausted{err})
	}
	c.charge(c.steps - v.steps + 1)
	return result
}

func (c *comparer) accepts(n *node, value any) (valid bool) {
	if n.form == never || (n.types == objectType && !isObject(value)) { // nodes that have no compiled schema of their own
		return false
	}
	r := cmp.Or(n.owner.rules[n.compiled], always) // comparer.anything has no rule
	useValue(value, func(x document.Value) {
		valid = c.metered(func(v *validator) bool { return v.check(r, x, nil) })
	})
	return valid
}

func (c *comparer) matches(expression lib.Regexp, name string) bool {
	return c.metered(func(v *validator) bool { return expression.(*pattern).matches(&v.meter, []byte(name)) })
}

func (c *comparer) reads(r, w *node) bool { return len(c.compare(r, w)) == 0 }

// compare decides each pair once. A pair in progress counts as compatible, which ends recursion. If it then turns out not to be, the
// pairs that were found compatible in the meantime are forgotten, and decided again when they are next needed.
func (c *comparer) compare(r, w *node) findings {
	c.charge(1)
	if r.acceptsAll() || w.acceptsNone() {
		return nil
	}
	if w == nil {
		w = c.anything
	}
	key := pair{r.resolved(), w.resolved()}
	if v := c.verdicts[key]; v != nil {
		v.assumed = true
		return v.findings
	}
	c.charge(stepsPerPair)
	v, start := &verdict{}, len(c.proven)
	c.verdicts[key] = v
	c.depth++
	v.findings = c.decide(key.reader, key.writer)
	c.depth--
	c.charge(len(v.findings))
	if len(v.findings) == 0 {
		c.proven = append(c.proven, key)
	} else if v.assumed {
		for _, p := range c.proven[start:] {
			delete(c.verdicts, p)
		}
		c.proven = c.proven[:start]
	}
	return v.findings
}

func (c *comparer) decide(r, w *node) (f findings) {
	switch {
	case r.form == never:
		f.add("TYPE_NARROWED", r.path, "The reader's schema allows no value here, but the writer's does. Keep the writer's subschema.")
		return f
	case w.finite:
		return c.enum(r, w)
	case r.form == allOf:
		return c.readerAllOf(r, w)
	case w.isUnion():
		return c.writerUnion(r, w)
	case w.form == allOf:
		return c.writerAllOf(r, w)
	case r.isUnion():
		return c.readerUnion(r, w)
	case r.form == negation:
		return c.negation(r, w)
	case r.form == conditional:
		return c.conditional(r, w)
	case w.form != plain:
		return c.compare(r, nil)
	}
	return c.plain(r, w)
}

// enum checks each value that the writer can write with the reader's validator.
func (c *comparer) enum(r, w *node) (f findings) {
	var lost []any
	for _, value := range w.values {
		if !c.accepts(r, value) && c.accepts(w, value) {
			lost = append(lost, value)
		}
	}
	switch {
	case len(lost) == 0:
	case r.finite:
		kind := "ENUM_ARRAY_CHANGED"
		if len(r.values) == len(w.values)-len(lost) {
			kind = "ENUM_ARRAY_NARROWED"
		}
		f.add(kind, r.path+"/enum", "The reader's schema does not allow %s, which the writer's allows. Values can be added, but not removed.", showAll(lost))
	default:
		kind := "TYPE_CHANGED"
		if r.form != plain {
			kind = "COMBINED_TYPE_SUBSCHEMAS_CHANGED"
		}
		f.add(kind, r.path, "The reader's schema does not accept %s, which the writer's lists. Allow these values.", showAll(lost))
	}
	return f
}

func isObject(value any) bool {
	_, ok := value.(map[string]any)
	return ok
}

// plain compares the types, and then the keywords of those that both have.
func (c *comparer) plain(r, w *node) (f findings) {
	if lost := w.written &^ r.types; lost != 0 {
		kind := "TYPE_CHANGED"
		if r.types&^w.written == 0 {
			kind = "TYPE_NARROWED"
		}
		f.add(kind, r.path, "The reader's schema accepts %v, but the writer's allows %v. Keep the type, or allow both.", r.types, w.written)
	}
	shared := r.types & w.written
	if r.finite && shared != 0 && !c.listsAll(r, shared) {
		f.add("ENUM_ARRAY_NARROWED", r.path+"/enum", "The reader's schema allows only %s, but the writer's has no such list. Remove the enum or const.", showAll(r.values))
	}
	shared &= r.constrained
	if shared&stringType != 0 {
		f.compareStrings(r.path, r.compiled, w.compiled)
	}
	if shared&numberType != 0 {
		f.compareNumbers(r.path, r.compiled, w.compiled, shared&fractionType == 0)
	}
	if shared&arrayType != 0 {
		f.merge(c.arrays(r, w))
	}
	if shared&objectType != 0 {
		f.merge(c.objects(r, w))
	}
	return f
}

// listsAll reports whether an enum has every value of the types, which is possible for null and boolean.
func (c *comparer) listsAll(r *node, types typeSet) bool {
	return types&^(nullType|booleanType) == 0 && (types&nullType == 0 || c.accepts(r, nil)) &&
		(types&booleanType == 0 || (c.accepts(r, true) && c.accepts(r, false)))
}
