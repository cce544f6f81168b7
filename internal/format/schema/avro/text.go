package avro

import (
	"slices"
	"strconv"
)

// printer writes a schema as Java's Schema.toString does: attributes in a fixed order, no white space, each named type defined
// where it first occurs, and namespaces only where they change.
type printer struct {
	sorted        bool // properties and aliases, for the normalized text
	inlineImports bool

	out     []byte
	written map[*node]bool
}

func (p printer) print(root *node) string {
	p.written = map[*node]bool{}
	p.typ(root, "")
	return string(p.out)
}

func (p *printer) raw(s string)   { p.out = append(p.out, s...) }
func (p *printer) key(key string) { p.out = appendKey(p.out, key) }

func (p *printer) text(key, s string) { p.out = appendString(appendKey(p.out, key), s) }

func (p *printer) optional(key string, v *value) {
	if v != nil {
		p.out = appendValue(appendKey(p.out, key), v, p.sorted)
	}
}

func (p *printer) strings(key string, items []string) {
	p.key(key)
	p.raw("[")
	for _, item := range items {
		p.out = appendString(comma(p.out), item)
	}
	p.raw("]")
}

func (p *printer) aliases(aliases []string) {
	if p.sorted {
		aliases = slices.Sorted(slices.Values(aliases))
	}
	if len(aliases) > 0 {
		p.strings("aliases", aliases)
	}
}

func (p *printer) typ(n *node, space string) {
	switch {
	case n.kind == kindUnion:
		p.raw("[")
		for _, branch := range n.branches {
			p.out = comma(p.out)
			p.typ(branch, space)
		}
		p.raw("]")
	case p.written[n] || (n.imported && !p.inlineImports):
		p.out = appendString(p.out, n.name.relativeTo(space))
	case n.kind.named():
		p.definition(n, space)
	case n.kind.primitive() && n.props == nil:
		p.out = appendString(p.out, string(n.kind))
	default:
		p.raw("{")
		p.text("type", string(n.kind))
		if n.element != nil {
			p.key(elementKey(n.kind))
			p.typ(n.element, space)
		}
		p.out = append(appendMembers(p.out, n.props, p.sorted), '}')
	}
}

func (p *printer) definition(n *node, space string) {
	p.written[n] = true
	p.raw("{")
	if n.isError {
		p.text("type", "error")
	} else {
		p.text("type", string(n.kind))
	}
	p.text("name", n.name.simple)
	if n.name.space != space {
		p.text("namespace", n.name.space)
	}
	p.optional("doc", n.doc)
	switch n.kind {
	case kindRecord:
		p.key("fields")
		p.raw("[")
		for _, f := range n.fields {
			p.field(f, n.name.space)
		}
		p.raw("]")
	case kindEnum:
		p.strings("symbols", n.symbols)
		p.optional("default", n.defaultSymbol)
	default:
		p.key("size")
		p.raw(strconv.Itoa(n.size))
	}
	p.out = appendMembers(p.out, n.props, p.sorted)
	var aliases []string
	for _, alias := range n.aliases {
		aliases = append(aliases, alias.relativeTo(n.name.space))
	}
	p.aliases(aliases)
	p.raw("}")
}

func (p *printer) field(f *field, space string) {
	p.out = append(comma(p.out), '{')
	p.text("name", f.name)
	p.key("type")
	p.typ(f.typ, space)
	p.optional("doc", f.doc)
	p.optional("default", f.defaultValue)
	if f.order != "" {
		p.text("order", f.order)
	}
	p.aliases(f.aliases)
	p.out = append(appendMembers(p.out, f.props, p.sorted), '}')
}
