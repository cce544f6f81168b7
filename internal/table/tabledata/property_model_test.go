package tabledata_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgregory.net/rapid"

	"millrace/internal/format/schema"
)

// modelField is a field of a generated schema. It is a record if it has no kind.
type modelField struct {
	// identity survives renames. In Avro and JSON, a field that returns under its name is the same one.
	identity, name, alias string
	number                int
	kind                  string
	list                  bool
	// union adds a branch with the only field z.
	union  bool
	fields []*modelField
}

// leaf is a field with its type, and those of the fields around it.
type leaf struct{ field, types string }

// model generates versions of a schema, and values in which each field has a number of its own.
type model struct {
	t           *rapid.T
	format      schema.Type
	generations map[string]int
	counter     int
	leaves      map[int64]leaf
}

var modelKinds = map[schema.Type][]string{
	schema.Avro: {`"int"`, `"long"`, `"float"`, `"double"`, `"string"`, `"bytes"`,
		logical("long", "timestamp-micros"), decimal(10, 1), decimal(12, 2)},
	schema.Protobuf: {"int32", "int64", "uint32", "uint64", "float", "double", "string"},
	schema.JSON:     {"integer", "number", "string"},
}

func (m *model) next() int {
	m.counter++
	return m.counter
}

func (m *model) firstVersion() *modelField {
	root := &modelField{}
	m.addField(root, 0)
	m.addField(root, 0)
	return root
}

func (m *model) addField(parent *modelField, depth int) {
	name := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(m.t, "name")
	if slices.ContainsFunc(parent.fields, func(f *modelField) bool { return f.name == name }) {
		return
	}
	path := parent.identity + "/" + name
	f := &modelField{identity: fmt.Sprint(path, m.generations[path]), name: name, number: m.next()}
	if m.format == schema.Protobuf {
		f.identity = fmt.Sprint(path, f.number)
	}
	switch shape := rapid.IntRange(0, 4).Draw(m.t, "shape"); {
	case shape == 3 && depth < 2:
		m.addField(f, depth+1)
	default:
		f.kind, f.list = rapid.SampledFrom(modelKinds[m.format]).Draw(m.t, "kind"), shape == 4
	}
	parent.fields = append(parent.fields, f)
}

func (f *modelField) clone() *modelField {
	c := *f
	c.alias, c.fields = "", nil
	for _, child := range f.fields {
		c.fields = append(c.fields, child.clone())
	}
	return &c
}

// change returns the next version, which the registry may refuse.
func (m *model) change(previous *modelField) (root *modelField, undo func()) {
	generations := maps.Clone(m.generations)
	root = previous.clone()
	parent, depth := root, 0
	f := rapid.SampledFrom(parent.fields).Draw(m.t, "field")
	for f.kind == "" && rapid.Bool().Draw(m.t, "descend") {
		parent, depth = f, depth+1
		f = rapid.SampledFrom(parent.fields).Draw(m.t, "field")
	}
	switch change := rapid.SampledFrom([]string{"type", "add", "drop", "rename", "union"}).Draw(m.t, "change"); {
	case change == "type" && f.kind != "":
		f.kind = rapid.SampledFrom(modelKinds[m.format]).Draw(m.t, "kind")
	case change == "drop" && len(parent.fields) > 1:
		parent.fields = slices.DeleteFunc(parent.fields, func(other *modelField) bool { return other == f })
	case change == "rename" && m.format != schema.JSON:
		m.generations[parent.identity+"/"+f.name]++
		f.alias, f.name = f.name, fmt.Sprint("n", m.next())
	case change == "union" && m.format != schema.Protobuf:
		f.union = !f.union
	default:
		m.addField(parent, depth)
	}
	return root, func() { m.generations = generations }
}

func (m *model) text(root *modelField) string {
	switch m.format {
	case schema.Avro:
		return root.avroRecord()
	case schema.Protobuf:
		return message(root.protobufBody())
	}
	return root.jsonObject()
}

func (f *modelField) typeName() string { return "T" + strings.ReplaceAll(f.identity, "/", "") }

func (f *modelField) avroRecord() string {
	var fields []string
	for _, c := range f.fields {
		typ, aliases := c.kind, ""
		if typ == "" {
			typ = c.avroRecord()
		} else if c.list {
			typ = `{"type":"array","items":` + typ + `}`
		}
		if c.union {
			typ = record(c.typeName()+"Other", `z "long"`) + "," + typ
		}
		if c.alias != "" {
			aliases = fmt.Sprintf(`,"aliases":[%q]`, c.alias)
		}
		fields = append(fields, fmt.Sprintf(`%s ["null",%s],"default":null%s`, c.name, typ, aliases))
	}
	return record(f.typeName(), fields...)
}

func (f *modelField) protobufBody() (body string) {
	for _, c := range f.fields {
		typ := c.kind
		if typ == "" {
			typ = c.typeName()
			body += "message " + typ + " {" + c.protobufBody() + "}"
		} else if c.list {
			typ = "repeated " + typ
		}
		body += fmt.Sprintf("%s %s=%d;", typ, c.name, c.number)
	}
	return body
}

func (f *modelField) jsonObject() string {
	var properties []string
	for _, c := range f.fields {
		typ := fmt.Sprintf(`{"type":%q}`, c.kind)
		if c.kind == "" {
			typ = c.jsonObject()
		} else if c.list {
			typ = `{"type":"array","items":` + typ + `}`
		}
		if c.union && c.kind != "" {
			typ = `{"oneOf":[` + typ + `,` + object(`"z":{"type":"integer"}`) + `]}`
		}
		properties = append(properties, fmt.Sprintf("%q:%s", c.name, typ))
	}
	return `{"type":"object","additionalProperties":false,"properties":{` + strings.Join(properties, ",") + `}}`
}

// value returns JSON. types describes the fields around f.
func (m *model) value(f *modelField, types string) string {
	hasBranch := f.union && (f.kind != "" || m.format == schema.Avro)
	if hasBranch && rapid.Bool().Draw(m.t, "other branch") {
		return `{"z":` + m.number(leaf{f.identity + "/z", types}) + `}`
	}
	if f.kind == "" {
		var fields []string
		for _, c := range f.fields {
			fields = append(fields, fmt.Sprintf("%q:%s", c.name, m.value(c, types+"/record")))
		}
		return "{" + strings.Join(fields, ",") + "}"
	}
	text := m.number(leaf{f.identity, fmt.Sprint(types, f.kind, f.list)})
	if kind := strings.Trim(f.kind, `"`); kind == "string" || kind == "bytes" {
		text = `"` + text + `"`
	}
	if f.list {
		return "[" + text + "]"
	}
	return text
}

func (m *model) number(l leaf) string {
	n := m.next()
	m.leaves[int64(n)] = l
	return fmt.Sprint(n)
}
