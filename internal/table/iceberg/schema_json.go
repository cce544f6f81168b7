package iceberg

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// maxTypeDepth limits the nesting of a parsed schema.
const maxTypeDepth = 100

var kindNames = [...]string{
	Boolean: "boolean", Int: "int", Long: "long", Float: "float", Double: "double", Decimal: "decimal", Date: "date",
	Time: "time", Timestamp: "timestamp", TimestampTZ: "timestamptz", String: "string", UUID: "uuid", Fixed: "fixed",
	Binary: "binary", Struct: "struct", List: "list", Map: "map",
}

func (k Kind) String() string {
	if k < Boolean || k > Map {
		return fmt.Sprintf("kind %d", uint8(k))
	}
	return kindNames[k]
}

// String returns Iceberg's notation, such as "map<string, decimal(9, 2)>".
func (t Type) String() string {
	switch t.Kind {
	case Decimal:
		return fmt.Sprintf("decimal(%d, %d)", t.Precision, t.Scale)
	case Fixed:
		return fmt.Sprintf("fixed[%d]", t.Length)
	case Struct, List, Map:
		parts := make([]string, len(t.Fields))
		for i, f := range t.Fields {
			parts[i] = f.Type.String()
			if t.Kind == Struct {
				parts[i] = f.Name + ": " + parts[i]
			}
		}
		return t.Kind.String() + "<" + strings.Join(parts, ", ") + ">"
	}
	return t.Kind.String()
}

type object = map[string]any

// MarshalJSON writes the form of the Iceberg specification.
func (s Schema) MarshalJSON() ([]byte, error) {
	return json.Marshal(object{"type": "struct", "schema-id": s.ID, "fields": fieldsJSON(s.Fields)})
}

type fieldJSON struct {
	ID       int    `json:"id"`
	Name     string `json:"name"`
	Required bool   `json:"required"`
	Type     any    `json:"type"`
	Doc      string `json:"doc,omitempty"`
}

func fieldsJSON(fields []Field) []fieldJSON {
	out := make([]fieldJSON, len(fields))
	for i, f := range fields {
		out[i] = fieldJSON{f.ID, f.Name, f.Required, typeJSON(f.Type), f.Doc}
	}
	return out
}

func typeJSON(t Type) any {
	switch t.Kind {
	case Struct:
		return object{"type": "struct", "fields": fieldsJSON(t.Fields)}
	case List:
		e := t.Fields[0]
		return object{"type": "list", "element-id": e.ID, "element": typeJSON(e.Type), "element-required": e.Required}
	case Map:
		k, v := t.Fields[0], t.Fields[1]
		return object{"type": "map", "key-id": k.ID, "key": typeJSON(k.Type),
			"value-id": v.ID, "value": typeJSON(v.Type), "value-required": v.Required}
	}
	return t.String()
}

// UnmarshalJSON reads the form of the Iceberg specification.
func (s *Schema) UnmarshalJSON(data []byte) error {
	var doc struct {
		ID     int   `json:"schema-id"`
		Fields []any `json:"fields"`
	}
	if err := json.Unmarshal(data, &doc); err != nil {
		return err
	}
	fields, err := parseFields(doc.Fields, 0)
	*s = Schema{ID: doc.ID, Fields: fields}
	return err
}

func parseFields(list []any, depth int) ([]Field, error) {
	var fields []Field
	for _, item := range list {
		o, _ := item.(object)
		name, ok := o["name"].(string)
		if !ok {
			return nil, errors.New("a field has no name")
		}
		f, err := parseField(name, o["id"], o["required"], o["type"], depth)
		if err != nil {
			return nil, err
		}
		f.Doc, _ = o["doc"].(string)
		fields = append(fields, f)
	}
	return fields, nil
}

func parseField(name string, id, required, typ any, depth int) (Field, error) {
	n, ok := id.(float64)
	if !ok || n < 0 || n != float64(int32(n)) {
		return Field{}, fmt.Errorf("field %.64q has no valid id", name)
	}
	t, err := parseType(typ, depth+1)
	if err != nil {
		return Field{}, fmt.Errorf("field %.64q: %w", name, err)
	}
	isRequired, _ := required.(bool)
	return Field{ID: int(n), Name: name, Required: isRequired, Type: t}, nil
}

func parseType(v any, depth int) (Type, error) {
	if name, ok := v.(string); ok {
		return parsePrimitive(name)
	}
	if depth > maxTypeDepth {
		return Type{}, fmt.Errorf("types are nested more than %d deep", maxTypeDepth)
	}
	o, _ := v.(object)
	switch o["type"] {
	case "struct":
		list, _ := o["fields"].([]any)
		fields, err := parseFields(list, depth)
		return Type{Kind: Struct, Fields: fields}, err
	case "list":
		element, err := parseField("element", o["element-id"], o["element-required"], o["element"], depth)
		return Type{Kind: List, Fields: []Field{element}}, err
	case "map":
		key, err := parseField("key", o["key-id"], true, o["key"], depth)
		if err != nil {
			return Type{}, err
		}
		value, err := parseField("value", o["value-id"], o["value-required"], o["value"], depth)
		return Type{Kind: Map, Fields: []Field{key, value}}, err
	}
	return Type{}, errors.New("the type is not a name, struct, list or map")
}

func parsePrimitive(name string) (Type, error) {
	if k := Kind(max(0, slices.Index(kindNames[:Struct], name))); k != 0 && k != Decimal && k != Fixed {
		return Type{Kind: k}, nil
	}
	compact := strings.ReplaceAll(name, " ", "")
	var a, b int
	if _, err := fmt.Sscanf(compact, "decimal(%d,%d)", &a, &b); err == nil && a >= 1 && a <= 38 && b >= 0 {
		return Type{Kind: Decimal, Precision: a, Scale: b}, nil
	}
	if _, err := fmt.Sscanf(compact, "fixed[%d]", &a); err == nil && a >= 0 {
		return Type{Kind: Fixed, Length: a}, nil
	}
	return Type{}, fmt.Errorf("unsupported type %.64q", name)
}
