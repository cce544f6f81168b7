package avro

import (
	"fmt"

	"millrace/internal/format/schema"
)

// Reinterprets lists the places where this schema reads a writer's values as another logical type.
func (s *parsed) Reinterprets(writer schema.Schema) (all []schema.Incompatibility) {
	other, ok := writer.(*parsed)
	if !ok {
		return nil
	}
	c := comparer{results: map[pair][]*finding{}, unions: map[*node]map[name][]int{}}
	c.compare(s.root, other.root, nil)
	for _, f := range c.reinterpreted {
		all = append(all, f.explain())
	}
	return all
}

func (c *comparer) noteLogicalTypes(r, w *node, at *location) {
	if r.props == nil && w.props == nil {
		return
	}
	readable := r.kind == w.kind || promotes(w.kind, r.kind)
	if readable && len(c.reinterpreted) < maxFindings && declaredLogicalType(r) != declaredLogicalType(w) {
		c.reinterpreted = append(c.reinterpreted, &finding{kind: logicalTypeChanged, at: at, reader: r, writer: w})
	}
}

// declaredLogicalType includes the logical types that only other readers know. It is "" if there is none.
func declaredLogicalType(n *node) string {
	if n.logical.precision > 0 {
		return fmt.Sprintf("decimal(%d,%d)", n.logical.precision, n.logical.scale)
	}
	if n.props == nil {
		return ""
	}
	name, _ := n.props.getString("logicalType")
	return shorten(name)
}

func logicalName(n *node) string {
	if name := declaredLogicalType(n); name != "" {
		return name
	}
	return "a plain " + string(n.kind)
}
