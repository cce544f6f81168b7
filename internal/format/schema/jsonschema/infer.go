package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"millrace/internal/table/tabledata"
)

// maxInferredProperties is the size from which a nested object is taken for a map, whose keys are data.
const maxInferredProperties = 100

// Inference derives a schema that accepts all values of a sample. The zero Inference has seen none.
type Inference struct{ root observed }

// observed is what the sample has at one place.
type observed struct {
	types typeSet
	// Of the strings, notDate and notDateTime are set once one lacks that format.
	notDate, notDateTime bool
	items                *observed
	properties           map[string]*observed
	// free means that the structure is too wide or too deep for columns.
	free bool
	// isRow marks the row of a change event, which has as many columns as its source.
	isRow bool
}

// Add takes a JSON text.
func (in *Inference) Add(text []byte) error {
	if !json.Valid(text) {
		err := checkJSON(text, maxRecordNesting)
		return errors.Join(errors.New("it is not JSON"), err)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return err
	}
	in.root.add(v, 0)
	return nil
}

func (o *observed) add(v any, depth int) {
	// A union takes a level of its own in a table.
	const maxDepth = tabledata.MaxNesting/2 - 1
	switch v := v.(type) {
	case nil:
		o.types |= nullType
	case bool:
		o.types |= booleanType
	case json.Number:
		o.types |= integerType
		if _, err := v.Int64(); err != nil {
			o.types |= fractionType
		}
	case string:
		o.types |= stringType
		o.notDate = o.notDate || !hasLayout(v, time.DateOnly)
		o.notDateTime = o.notDateTime || !hasLayout(v, time.RFC3339)
	case []any:
		o.types |= arrayType
		o.free = o.free || depth >= maxDepth
		o.addItems(v, depth)
	case map[string]any:
		o.types |= objectType
		o.free = o.free || depth >= maxDepth
		o.addProperties(v, depth)
	}
}

func hasLayout(text, layout string) bool {
	_, err := time.Parse(layout, text)
	return err == nil
}

func (o *observed) addItems(items []any, depth int) {
	if o.free || len(items) == 0 {
		return
	}
	if o.items == nil {
		o.items = &observed{}
	}
	for _, item := range items {
		o.items.add(item, depth+1)
	}
}

func (o *observed) addProperties(properties map[string]any, depth int) {
	if o.free {
		return
	}
	if o.properties == nil {
		o.properties = map[string]*observed{}
	}
	_, hasOperation := properties["op"]
	for name, item := range properties {
		if o.properties[name] == nil {
			o.properties[name] = &observed{isRow: hasOperation && (name == "before" || name == "after")}
		}
		o.properties[name].add(item, depth+1)
	}
	limit := maxInferredProperties
	if depth == 0 || o.isRow {
		limit = tabledata.MaxColumns
	}
	if len(o.properties) > limit {
		o.free, o.properties = true, nil
	}
}

// Schema returns the indented text. No property is required, and objects are closed: only then does the registry's default
// compatibility check allow a later version to add properties.
func (in *Inference) Schema() ([]byte, error) {
	if in.root.types == 0 {
		return nil, errors.New("the sample has no values")
	}
	if in.root.free {
		return nil, fmt.Errorf("the values have more than %d different properties, the limit of a table", tabledata.MaxColumns)
	}
	s := in.root.schema()
	s["$schema"] = "http://json-schema.org/draft-07/schema#"
	return json.MarshalIndent(s, "", "  ")
}

// Notes returns what the sample leaves open, and what gets no columns of its own.
func (in *Inference) Notes() (notes []string) {
	var nulls, free []string
	in.root.walk("", func(path string, o *observed) {
		if o.types == nullType {
			nulls = append(nulls, strconv.Quote(path))
		} else if o.free {
			free = append(free, strconv.Quote(path))
		}
	})
	if len(nulls) > 0 {
		notes = append(notes, "always null in the sample, so there is no column until the schema names a type: "+strings.Join(nulls, ", "))
	}
	if len(free) > 0 {
		notes = append(notes, "too wide or too deep for columns, so each is a string of JSON: "+strings.Join(free, ", "))
	}
	return notes
}

func (o *observed) walk(path string, visit func(string, *observed)) {
	visit(strings.TrimPrefix(path, "."), o)
	if o.items != nil && !o.free {
		o.items.walk(path+"[]", visit)
	}
	for _, name := range sortedKeys(o.properties) {
		o.properties[name].walk(path+"."+name, visit)
	}
}

func (o *observed) schema() map[string]any {
	s := map[string]any{}
	var names []string
	for _, t := range []typeSet{booleanType, numberType, stringType, arrayType, objectType, nullType} {
		if o.types&t != 0 {
			names = append(names, (o.types & t).String())
		}
	}
	s["type"] = names
	if len(names) == 1 {
		s["type"] = names[0]
	}
	switch {
	case o.types&stringType == 0:
	case !o.notDateTime:
		s["format"] = "date-time"
	case !o.notDate:
		s["format"] = "date"
	}
	if o.items != nil && !o.free {
		s["items"] = o.items.schema()
	}
	if len(o.properties) > 0 {
		properties := map[string]any{}
		for name, p := range o.properties {
			properties[name] = p.schema()
		}
		s["properties"], s["additionalProperties"] = properties, false
	}
	return s
}
