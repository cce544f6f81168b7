package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// A schema under construction consists of objects, []any, strings and literals.
type (
	object  map[string]any
	literal string // JSON text
)

type generator struct {
	*rand.Rand
	serial int
	names  []string // the full names defined so far, with records in progress
	stored bool
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) percent(p int) bool { return g.IntN(100) < p }

func (g *generator) fresh(prefix string) string {
	g.serial++
	return fmt.Sprint(prefix, g.serial)
}

func generatePair(seed, index uint64) pair {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, index))}
	g.stored = g.percent(10)
	imports := []any{}
	for g.percent(15) {
		imports = append(imports, g.named("", 1))
	}
	var older any
	if g.percent(75) {
		older = g.record("", 3)
	} else {
		older = g.typ("", 3)
	}
	newer, newerImports := clone(older), clone(imports).([]any)
	for range 1 + g.IntN(3) {
		g.evolve(&newer)
	}
	if len(imports) > 0 && g.percent(50) {
		g.evolveNamed(pick(g, newerImports...).(object), "")
	}
	if g.percent(22) {
		g.stretch(&newer)
	}
	p := pair{Old: g.document(older, imports), New: g.document(newer, newerImports), Stored: g.stored}
	if g.percent(3) {
		p.New.Text = g.corrupt(p.New.Text)
	}
	return p
}

func (g *generator) primitive() string {
	return pick(g, "null", "boolean", "int", "int", "long", "long", "float", "double", "bytes", "string", "string")
}

func (g *generator) typ(space string, depth int) any {
	switch n := g.IntN(100); {
	case n < 8:
		return g.annotate(object{"type": g.primitive()})
	case n < 13:
		return pick(g, object{"type": "int", "logicalType": "date"}, object{"type": "long", "logicalType": "timestamp-millis"},
			object{"type": "string", "logicalType": "uuid"}, object{"type": "string", "logicalType": "unheard-of"},
			object{"type": "bytes", "logicalType": "decimal", "precision": literal(pick(g, "2", "9")), "scale": literal(pick(g, "0", "4"))})
	case n < 23 && len(g.names) > 0:
		return g.reference(space)
	case n < 40 || depth == 0:
		return g.primitive()
	case n < 48:
		return g.annotate(object{"type": "array", "items": g.typ(space, depth-1)})
	case n < 54:
		return g.annotate(object{"type": "map", "values": g.typ(space, depth-1)})
	case n < 72:
		return g.union(space, depth)
	}
	return g.named(space, depth)
}

func (g *generator) reference(space string) any {
	name := pick(g, g.names...)
	if !strings.Contains(name, ".") && space != "" {
		return g.primitive() // Java's text cannot name this type here
	}
	if simple, ok := strings.CutPrefix(name, space+"."); ok && g.percent(50) {
		name = simple
	}
	return name
}

func (g *generator) union(space string, depth int) []any {
	branches, seen := []any{}, map[string]bool{}
	if g.percent(50) {
		branches, seen["null"] = append(branches, "null"), true
	}
	for range g.IntN(4) {
		known := len(g.names)
		branch := g.typ(space, depth-1)
		if label := labelOf(branch); label == "union" || seen[label] {
			g.names = g.names[:known]
		} else {
			branches, seen[label] = append(branches, branch), true
		}
	}
	if g.percent(3) { // large unions are searched through an index
		for range 20 {
			branches = append(branches, g.named(space, 1))
		}
	}
	return branches
}

// labelOf returns what two branches of a union must not share.
func labelOf(t any) string {
	switch t := t.(type) {
	case string:
		return t[strings.LastIndexByte(t, '.')+1:]
	case object:
		if name, ok := t["name"]; ok {
			return labelOf(name)
		}
		return labelOf(t["type"])
	}
	return "union"
}

func (g *generator) named(space string, depth int) object {
	switch g.IntN(4) {
	case 0:
		o, _ := g.declare("enum", space)
		o["symbols"] = []any{"A", "B", "C", "Ä"}[:1+g.IntN(4)]
		if g.percent(30) {
			o["default"] = "A"
		}
		return o
	case 1:
		o, _ := g.declare("fixed", space)
		o["size"] = literal(pick(g, "0", "4", "16"))
		return o
	}
	return g.record(space, depth)
}

// declare starts a named type, and returns its namespace.
func (g *generator) declare(kind, space string) (object, string) {
	name := g.fresh(pick(g, "T", "T", "_t", "Größe", "型"))
	o := g.annotate(object{"type": kind, "name": name})
	switch n := g.IntN(100); {
	case n < 25:
		space = pick(g, "a", "a.b", "com.example", "")
		o["namespace"] = space
	case n < 35:
		space = pick(g, "a", "a.b")
		o["name"], o["namespace"] = space+"."+name, "ignored"
	}
	if g.percent(10) {
		o["aliases"] = []any{g.fresh("Z"), g.fresh("a.Y")}
	}
	g.names = append(g.names, strings.TrimPrefix(space+"."+name, "."))
	return o, space
}

func (g *generator) record(space string, depth int) object {
	o, space := g.declare(pick(g, "record", "record", "record", "record", "error"), space)
	fields := []any{}
	for range g.IntN(5) {
		fields = append(fields, g.field(space, depth-1))
	}
	o["fields"] = fields
	return o
}

func (g *generator) field(space string, depth int) object {
	f := g.annotate(object{"name": g.fresh(pick(g, "f", "f", "é")), "type": g.typ(space, depth)})
	if v := g.valueOf(f["type"]); v != nil && g.percent(45) {
		f["default"] = v
	}
	if g.percent(8) {
		f["order"] = pick(g, "ascending", "descending", "IGNORE")
	}
	if g.percent(8) {
		f["aliases"] = []any{"z", "not-a-name", "z"}
	}
	return f
}

// valueOf returns a valid default for a type, or nil if that needs a reference's definition.
func (g *generator) valueOf(t any) any {
	if branches, ok := t.([]any); ok && len(branches) > 0 {
		return g.valueOf(pick(g, branches...))
	}
	o, isObject := t.(object)
	if isObject {
		t = o["type"]
	}
	switch name, _ := t.(string); name {
	case "null":
		return literal("null")
	case "boolean":
		return literal("true")
	case "int", "long":
		return literal(pick(g, "0", "-0", "7", "-2147483648"))
	case "float", "double":
		return g.number()
	case "string", "bytes", "fixed", "enum":
		return pick(g, "A", "", "\u00ff\x00")
	case "array":
		if item := g.valueOf(o["items"]); item != nil {
			return []any{item}
		}
		return []any{}
	case "map":
		if item := g.valueOf(o["values"]); item != nil {
			return object{"k": item}
		}
		return object{}
	case "record", "error":
		return g.recordValue(o)
	}
	return nil
}

func (g *generator) recordValue(record object) any {
	v := object{}
	for _, f := range fieldsOf(record) {
		item := g.valueOf(f["type"])
		if item == nil {
			return nil
		}
		if f["default"] == nil || g.percent(50) {
			v[f["name"].(string)] = item
		}
	}
	return v
}

func (g *generator) number() literal {
	return pick[literal](g, "0", "1", "-0.0", "1.50", "1e3", "0.001", "0.0001", "1E7", "9999999.5", "-1.25e-10", "3.141592653589793", "4294967296")
}

// annotate adds attributes that only the canonical text depends on.
func (g *generator) annotate(o object) object {
	if g.percent(15) {
		o["doc"] = pick[any](g, "text", "", "\"a\"\\ // /* <b> \n\t\x1f\x7f é \u2028 😀", literal(`"\u00e9\/\ud83d\ude00"`), literal("7"))
	}
	for g.percent(12) {
		o[pick(g, "x", "connect.name", "avro.java.string", "b")] = pick[any](g, "v", g.number(), literal("null"), literal("false"),
			[]any{g.number(), "w"}, object{"z": g.number(), "a": object{}}, literal(`{"k":1,"j":2,"k":3}`))
	}
	return o
}

func fieldsOf(record object) (fields []object) {
	all, _ := record["fields"].([]any)
	for _, f := range all {
		fields = append(fields, f.(object))
	}
	return fields
}

func clone(v any) any {
	switch v := v.(type) {
	case object:
		copied := object{}
		for key, item := range v {
			copied[key] = clone(item)
		}
		return copied
	case []any:
		copied := slices.Clone(v)
		for i, item := range v {
			copied[i] = clone(item)
		}
		return copied
	}
	return v
}
