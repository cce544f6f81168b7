package avro

import (
	"fmt"

	library "github.com/twmb/avro"
)

// libraryName is the name of a type in the library's schema, and its tag in a union's Go value.
func libraryName(n *node) string {
	if n.kind.named() {
		return n.key
	}
	return string(n.kind)
}

// newCodec gives the library a schema with the same binary encoding as root.
func newCodec(root *node) (*library.Schema, error) {
	codec, err := library.Parse(string(appendLayout(nil, root, map[*node]bool{})))
	if err != nil {
		return nil, fmt.Errorf("payloads of this schema cannot be converted: %w", err)
	}
	return codec, nil
}

func appendLayout(b []byte, n *node, written map[*node]bool) []byte {
	switch {
	case n.kind.primitive() || written[n]:
		return appendString(b, libraryName(n))
	case n.kind == kindUnion:
		b = append(b, '[')
		for _, branch := range n.branches {
			b = appendLayout(comma(b), branch, written)
		}
		return append(b, ']')
	case n.element != nil:
		b = fmt.Appendf(b, `{"type":%q,%q:`, n.kind, elementKey(n.kind))
		return append(appendLayout(b, n.element, written), '}')
	}
	written[n] = true
	b = fmt.Appendf(b, `{"type":%q,"name":%q,`, n.kind, n.key)
	switch n.kind {
	case kindFixed:
		return fmt.Appendf(b, `"size":%d}`, n.size)
	case kindEnum:
		b = append(b, `"symbols":[`...)
		// The library needs a symbol. The index of an invented one is refused by the measurer.
		for i := range max(len(n.symbols), 1) {
			b = fmt.Appendf(comma(b), `"s%d"`, i)
		}
	default:
		b = append(b, `"fields":[`...)
		for _, f := range n.fields {
			b = fmt.Appendf(comma(b), `{"name":%q,"type":`, f.key)
			b = append(appendLayout(b, f.typ, written), '}')
		}
	}
	return append(b, "]}"...)
}
