package avro

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// maxDefaultSteps bounds the search through nested unions, which is exponential in the worst case.
const maxDefaultSteps = 2_000_000

// defaultChecker checks the defaults of one text by Java's rules: any branch of a union may match, and any string suits an enum
// or a fixed.
type defaultChecker struct {
	steps      int
	incomplete map[*node]*recordCheck
	recursive  bool // the last default met an incomplete record
}

// recordCheck is a record whose defaults have not been checked.
type recordCheck struct {
	started bool
	uses    []use // the records in its fields that are still to visit
}

type use struct {
	record *node
	early  bool // named before its definition was complete
}

// checkAll checks the defaults in the order in which Java completes records. The order matters in a cycle of records: Java refuses
// a default that it has to match against an incomplete one.
func (c *defaultChecker) checkAll(defined []*node, pending []**node) error {
	early := map[**node]bool{}
	for _, place := range pending {
		early[place] = true
	}
	c.incomplete = map[*node]*recordCheck{}
	for _, n := range defined {
		r := &recordCheck{}
		for _, f := range n.fields {
			r.uses = appendUses(r.uses, &f.typ, early)
		}
		c.incomplete[n] = r
	}
	for _, n := range defined {
		if err := c.complete(n); err != nil {
			return err
		}
	}
	return nil
}

func appendUses(uses []use, place **node, early map[**node]bool) []use {
	n := *place
	if n.kind == kindRecord {
		return append(uses, use{n, early[place]})
	} else if n.element != nil {
		return appendUses(uses, &n.element, early)
	}
	for i := range n.branches {
		uses = appendUses(uses, &n.branches[i], early)
	}
	return uses
}

// complete may be entered again for the same record, through a cycle. The inner call then finishes it.
func (c *defaultChecker) complete(n *node) error {
	r := c.incomplete[n]
	if r == nil {
		return nil
	}
	for r.started = true; len(r.uses) > 0; {
		if c.steps++; c.steps > maxDefaultSteps {
			return errors.New("the records refer to each other in too many ways: define types before they are used")
		}
		next := r.uses[0]
		if used := c.incomplete[next.record]; used != nil && !(next.early && used.started) {
			if err := c.complete(next.record); err != nil {
				return err
			}
		}
		if c.incomplete[n] == nil {
			return nil
		}
		r.uses = r.uses[1:]
	}
	for _, f := range n.fields {
		if err := c.check(f); err != nil {
			return inField(n, f.name, err)
		}
	}
	delete(c.incomplete, n)
	return nil
}

func (c *defaultChecker) check(f *field) error {
	if f.defaultValue == nil {
		return nil
	}
	c.recursive = false
	fits := c.fits(f.typ, f.defaultValue)
	switch {
	case c.steps > maxDefaultSteps:
		return errors.New("the defaults are too complex to check: use smaller ones")
	case c.recursive:
		return errors.New("the default could be a value of a record that is being defined: use null or an empty array, or remove the default")
	case fits:
		return nil
	case f.typ.kind == kindPending:
		return fmt.Errorf("the type %s must be defined before a field with a default uses it", quote(f.typ.label()))
	case f.defaultValue.is(jsonNull):
		return fmt.Errorf(`the default null is not a valid %s: make the type a union with "null", or change the default`, f.typ)
	}
	return fmt.Errorf("the default, %s, is not a valid %s: change or remove the default", excerpt(f.defaultValue), f.typ)
}

func (c *defaultChecker) fits(n *node, v *value) bool {
	if c.steps += 1 + len(v.text)/256; c.steps > maxDefaultSteps {
		return false
	}
	switch n.kind {
	case kindNull:
		return v.is(jsonNull)
	case kindBoolean:
		return v.is(jsonBool)
	case kindInt, kindLong:
		_, ok := integer(v, n.kind.bits())
		return ok
	case kindFloat, kindDouble:
		return v.is(jsonNumber)
	case kindArray:
		return v.is(jsonArray) && c.allFit(n.element, v.items)
	case kindMap:
		return v.is(jsonObject) && c.allFit(n.element, v.items)
	case kindUnion:
		return slices.ContainsFunc(n.branches, func(branch *node) bool { return c.fits(branch, v) })
	case kindRecord, kindPending:
		return v.is(jsonObject) && c.fieldsFit(n, v)
	}
	return v.is(jsonString)
}

func (c *defaultChecker) allFit(n *node, items []*value) bool {
	return !slices.ContainsFunc(items, func(item *value) bool { return !c.fits(n, item) })
}

func (c *defaultChecker) fieldsFit(n *node, v *value) bool {
	c.recursive = c.recursive || c.incomplete[n] != nil
	for _, f := range n.fields {
		c.steps++
		if item := v.get(f.name); (item == nil && f.defaultValue == nil) || (item != nil && !c.fits(f.typ, item)) {
			return false
		}
	}
	return true
}

// floatDefault converts a string to a number, which Java does for the default of a float or double field only.
func floatDefault(v *value) *value {
	if !v.is(jsonString) {
		return v
	}
	text := strings.TrimFunc(v.text, func(r rune) bool { return r <= ' ' })
	if unsigned := strings.TrimPrefix(text, "+"); isNonFinite(unsigned) {
		return &value{kind: jsonNumber, text: unsigned}
	}
	if last := len(text) - 1; last > 0 && strings.Contains("fFdD", text[last:]) {
		text = text[:last]
	}
	f, err := strconv.ParseFloat(text, 64)
	if (err != nil && !errors.Is(err, strconv.ErrRange)) || strings.ContainsAny(text, "_nN") {
		return v
	}
	return &value{kind: jsonNumber, text: strings.Trim(javaDouble(f), `"`)}
}
