package avro

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"millrace/internal/format/schema"
)

// maxFixedSize is the length of Java's largest array.
const maxFixedSize = math.MaxInt32 - 8

// parseNamed completes a record, an enum or a fixed. For a repeated definition it returns the first one.
func (p *parser) parseNamed(n *node, v *value, space string) (*node, error) {
	if err := p.parseName(n, v, space); err != nil {
		return nil, err
	}
	var err error
	switch n.kind {
	case kindRecord:
		err = p.parseFields(n, v.get("fields"))
	case kindEnum:
		err = p.parseSymbols(n, v)
	default:
		err = parseSize(n, v.get("size"))
	}
	if err != nil {
		return nil, err
	}
	if first := p.types[n.name]; first != nil {
		if !sameDefinition(first, n) {
			return nil, fmt.Errorf("%s is defined twice: refer to the first definition by its name, or rename one", quote(n.name.String()))
		}
		return first, nil
	}
	if len(p.types) == schema.MaxNames {
		return nil, fmt.Errorf("the schema has more than %d named types", schema.MaxNames)
	}
	p.types[n.name], p.defined = n, append(p.defined, n)
	return n, nil
}

func (p *parser) parseName(n *node, v *value, space string) error {
	text, ok := v.getString("name")
	if !ok {
		return fmt.Errorf(`the %s has no "name"`, n.kind)
	}
	if own, ok := v.getString("namespace"); ok {
		space = own
	}
	n.name, n.doc = qualify(text, space), stringOrNil(v.get("doc"))
	if n.fullName = n.name.String(); len(n.fullName) > schema.MaxNameBytes {
		return nameTooLong("full name", n.fullName)
	} else if kind(n.fullName).primitive() {
		return fmt.Errorf("the %s cannot have the name of the primitive type %q", n.kind, n.fullName)
	}
	if err := p.checkName(string(n.kind)+" name", n.name.simple); err != nil {
		return err
	}
	if n.name.space != "" {
		for part := range strings.SplitSeq(n.name.space, ".") {
			if err := p.checkName("namespace part", part); err != nil {
				return err
			}
		}
	}
	aliases, err := parseAliases(v)
	seen := map[name]bool{}
	for _, text := range aliases {
		alias := qualify(text, n.name.space)
		if err := p.checkName("alias", alias.simple); err != nil {
			return err
		}
		if !seen[alias] {
			seen[alias], n.aliases = true, append(n.aliases, alias)
		}
	}
	return err
}

func (p *parser) checkName(what, s string) error {
	if len(s) > schema.MaxNameBytes {
		return nameTooLong(what, s)
	}
	if p.stored {
		return nil
	}
	return checkIdentifier(what, s)
}

func nameTooLong(what, s string) error {
	return fmt.Errorf("the %s %s is longer than %d bytes", what, quote(s), schema.MaxNameBytes)
}

func stringOrNil(v *value) *value {
	if v.is(jsonString) {
		return v
	}
	return nil
}

func parseAliases(owner *value) ([]string, error) {
	v := owner.get("aliases")
	if v == nil {
		return nil, nil
	}
	if !v.is(jsonArray) {
		return nil, fmt.Errorf(`"aliases" must be an array of strings, not %s`, excerpt(v))
	}
	var aliases []string
	seen := map[string]bool{}
	for _, item := range v.items {
		switch {
		case !item.is(jsonString):
			return nil, fmt.Errorf("an alias must be a string, not %s", excerpt(item))
		case len(item.text) > schema.MaxNameBytes:
			return nil, nameTooLong("alias", item.text)
		case !seen[item.text]:
			seen[item.text], aliases = true, append(aliases, item.text)
		}
	}
	return aliases, nil
}

func (p *parser) parseFields(n *node, fields *value) error {
	if !fields.is(jsonArray) {
		return fmt.Errorf(`%s needs "fields", an array`, n)
	}
	if p.fields += len(fields.items); p.fields > schema.MaxNames {
		return fmt.Errorf("the schema has more than %d fields", schema.MaxNames)
	}
	n.fieldByName = make(map[string]*field, len(fields.items))
	for i, v := range fields.items {
		text, ok := v.getString("name")
		if !ok {
			return fmt.Errorf(`field number %d of %s must be an object with a "name"`, i+1, n)
		}
		if n.fieldByName[text] != nil {
			return fmt.Errorf("%s has two fields named %s", n, quote(text))
		}
		f := &field{name: text, position: i, doc: stringOrNil(v.get("doc"))}
		if err := p.parseField(n, f, v); err != nil {
			return inField(n, text, err)
		}
		n.fields, n.fieldByName[text] = append(n.fields, f), f
	}
	return nil
}

func (p *parser) parseField(record *node, f *field, v *value) (err error) {
	if err := p.checkName("field name", f.name); err != nil {
		return err
	}
	typ := v.get("type")
	if typ == nil {
		return errors.New(`"type" is missing`)
	}
	if err := p.parseInto(&f.typ, typ, record.name.space); err != nil {
		return err
	}
	if order := v.get("order"); order != nil {
		switch lower := strings.ToLower(order.text); lower {
		case "ascending":
		case "descending", "ignore":
			f.order = lower
		default:
			return fmt.Errorf(`"order" must be "ascending", "descending" or "ignore", not %s`, excerpt(order))
		}
	}
	if f.aliases, err = parseAliases(v); err != nil {
		return err
	}
	if f.props, err = properties(v, "name", "type", "doc", "default", "order", "aliases"); err != nil {
		return err
	}
	if f.defaultValue = v.get("default"); f.defaultValue == nil {
		return nil
	}
	if f.defaultValue.depth > schema.MaxNesting {
		return errNesting
	}
	if f.typ.kind == kindFloat || f.typ.kind == kindDouble {
		f.defaultValue = floatDefault(f.defaultValue)
	}
	if p.stored {
		return nil
	}
	// Java checks a default here, where only an object suits a pending name, and again when all names are known.
	return p.defaults.check(f)
}

func (p *parser) parseSymbols(n *node, v *value) error {
	symbols := v.get("symbols")
	if !symbols.is(jsonArray) {
		return fmt.Errorf(`%s needs "symbols", an array of strings`, n)
	}
	n.ordinals = make(map[string]int, len(symbols.items))
	for _, item := range symbols.items {
		if !item.is(jsonString) {
			return fmt.Errorf("%s: a symbol must be a string, not %s", n, excerpt(item))
		}
		if err := p.checkName("symbol", item.text); err != nil {
			return fmt.Errorf("%s: %w", n, err)
		}
		if n.hasSymbol(item.text) {
			return fmt.Errorf("%s has the symbol %s twice", n, quote(item.text))
		}
		n.ordinals[item.text] = len(n.symbols)
		n.symbols = append(n.symbols, item.text)
	}
	if n.defaultSymbol = stringOrNil(v.get("default")); n.defaultSymbol != nil && !n.hasSymbol(n.defaultSymbol.text) {
		return fmt.Errorf("the default %s of %s is not one of its symbols", excerpt(n.defaultSymbol), n)
	}
	return nil
}

func parseSize(n *node, size *value) error {
	bytes, ok := integer(size, 32)
	if !ok || bytes < 0 || bytes > maxFixedSize {
		return fmt.Errorf(`%s needs "size", an integer from 0 to %d`, n, maxFixedSize)
	}
	n.size = int(bytes)
	n.logical = logicalTypeOf(n)
	return nil
}

// integer returns v if it is a JSON integer that fits into so many bits.
func integer(v *value, bits int) (int64, bool) {
	if !v.isInteger() {
		return 0, false
	}
	i, err := strconv.ParseInt(v.text, 10, bits)
	return i, err == nil
}
