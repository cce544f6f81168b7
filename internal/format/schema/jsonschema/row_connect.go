package jsonschema

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// connectSchema is the schema that Kafka Connect's JsonConverter writes beside each payload. It is not a JSON Schema, but
// its values are read in the same way.
type connectSchema struct {
	Type, Name string
	// Field is the name of a struct's field.
	Field               string
	Fields              []*connectSchema
	Items, Keys, Values *connectSchema
	Parameters          map[string]string
	// Optional and Default accept any JSON, since no column depends on them.
	Optional, Default json.RawMessage
}

// ParseConnect parses the member "schema" of a record that JsonConverter has written.
func ParseConnect(text []byte) (tabledata.Source, error) {
	s := &connectSchema{}
	if err := json.Unmarshal(text, s); err != nil {
		return nil, err
	}
	if !s.valid() {
		return nil, errors.New("it is not a schema of Kafka Connect")
	}
	return s, nil
}

func (s *connectSchema) valid() bool {
	switch {
	case s == nil:
		return false
	case s.Type == "array":
		return s.Items.valid()
	case s.Type == "map":
		return s.Keys.valid() && s.Values.valid()
	case s.Type != "struct":
		return s.primitive() != nil
	}
	names := map[string]bool{}
	for _, f := range s.Fields {
		if !f.valid() || names[f.Field] {
			return false
		}
		names[f.Field] = true
	}
	return true
}

// RowMessage implements tabledata.Source.
func (s *connectSchema) RowMessage(payload []byte, _ bool) (string, []byte, error) {
	return "", payload, nil
}

// RowDecoder implements tabledata.Source. Logical types keep their literal values.
func (s *connectSchema) RowDecoder(string) (tabledata.Decoder, error) {
	root, err := s.build(&tabledata.TypeBudget{}, 0)
	if err != nil {
		return tabledata.Decoder{}, err
	}
	return root.decoder(), nil
}

func (s *connectSchema) build(budget *tabledata.TypeBudget, depth int) (c *column, err error) {
	if err := budget.Add(depth); err != nil {
		return nil, err
	}
	children := s.children()
	parts := make([]*column, len(children))
	for i, child := range children {
		if parts[i], err = child.build(budget, depth+1); err != nil {
			return nil, err
		}
	}
	switch s.Type {
	case "struct":
		c = &column{typ: tabledata.SourceType{Kind: iceberg.Struct, Name: s.Name}, accepts: objectType, properties: map[string]int{}}
		for i, f := range s.Fields {
			c.properties[f.Field] = i
			c.addField(f.Field, parts[i])
			f.describeField(&c.typ.Fields[i])
		}
	case "array":
		c = &column{typ: tabledata.ListOf(parts[0].typ), accepts: arrayType, parts: parts}
	case "map":
		c = &column{typ: tabledata.MapOf(parts[0].typ, parts[1].typ), accepts: objectType, parts: parts}
		if s.Keys.Type != "string" {
			c.accepts, c.read = arrayType, c.readPairs
		}
	default:
		c = s.primitive()
	}
	// The converter writes every field, also a null one.
	c.nullable = true
	// The name of a key or a row is that of its table, and says nothing about its values.
	if depth > 0 || s.Type != "struct" {
		c.typ.Logical = s.logical()
	}
	return c, nil
}

func (s *connectSchema) children() []*connectSchema {
	switch s.Type {
	case "struct":
		return s.Fields
	case "array":
		return []*connectSchema{s.Items}
	case "map":
		return []*connectSchema{s.Keys, s.Values}
	}
	return nil
}

func (s *connectSchema) logical() tabledata.LogicalType {
	l := tabledata.NewLogicalType(s.Name, func(name string) string { return s.Parameters[name] })
	l.Int16 = s.Type == "int16"
	return l
}

func (s *connectSchema) describeField(f *tabledata.SourceField) {
	f.Optional = string(s.Optional) == "true"
	f.Required = !f.Optional
	f.HasDefault = len(s.Default) > 0 && string(s.Default) != "null"
	if json.Unmarshal(s.Default, &f.Default) != nil {
		f.Default = string(s.Default) // it is not a string
	}
}

// primitive returns nil for any other type.
func (s *connectSchema) primitive() *column {
	with := func(kind iceberg.Kind, accepts typeSet, read func(*rowReader, *tabledata.Value) error) *column {
		c := primitive(kind, accepts)
		c.read = read
		return c
	}
	switch s.Type {
	case "boolean":
		return primitive(iceberg.Boolean, booleanType)
	case "int8", "int16", "int32":
		return with(iceberg.Int, integerType, (*rowReader).readInt32)
	case "int64":
		return primitive(iceberg.Long, integerType)
	case "float":
		return with(iceberg.Float, numberType|stringType, func(r *rowReader, v *tabledata.Value) error { return r.readFloat(v, 32) })
	case "double":
		return with(iceberg.Double, numberType|stringType, func(r *rowReader, v *tabledata.Value) error { return r.readFloat(v, 64) })
	case "string":
		return primitive(iceberg.String, stringType)
	case "bytes":
		if s.Name != tabledata.ConnectTypes+"Decimal" {
			return with(iceberg.Binary, stringType, (*rowReader).readBase64)
		}
		scale := s.logical().Scale
		return with(iceberg.Binary, numberType|stringType, func(r *rowReader, v *tabledata.Value) error { return r.readDecimal(v, scale) })
	}
	return nil
}

func (r *rowReader) readInt32(v *tabledata.Value) error {
	n, err := parseInteger(r.next())
	if err == nil && (n > math.MaxInt32 || n < math.MinInt32) {
		err = fmt.Errorf("%d is out of range for an int", n)
	}
	v.Int = n
	if err != nil {
		r.arena.Reject(v, err)
	}
	return nil
}

// readFloat also reads "NaN", "Infinity" and "-Infinity", which are strings.
func (r *rowReader) readFloat(v *tabledata.Value, bits int) error {
	text := r.next()
	if text[0] == '"' {
		text = text[1 : len(text)-1]
	}
	f, err := strconv.ParseFloat(string(text), bits)
	*v = tabledata.FloatValue(f)
	if err != nil {
		r.arena.Reject(v, fmt.Errorf("%.40q is not a floating-point number of %d bits", text, bits))
	}
	return nil
}

func (r *rowReader) readBase64(v *tabledata.Value) error {
	text, err := r.nextString()
	if err != nil {
		return err
	}
	if v.Bytes, err = base64.StdEncoding.AppendDecode(nil, text); err != nil {
		r.arena.Reject(v, errors.New("the bytes are not in base64"))
	}
	return r.arena.Charge(len(v.Bytes))
}

// readDecimal returns the unscaled value in two's complement. With decimal.format=NUMERIC, the converter writes a number.
func (r *rowReader) readDecimal(v *tabledata.Value, scale int) error {
	if r.peek() == '"' {
		return r.readBase64(v)
	}
	text := r.next()
	power := "1e" + strconv.Itoa(scale)
	if numberTooLarge(text) || numberTooLarge([]byte(power)) {
		r.arena.Reject(v, fmt.Errorf("%.40s has too many digits", text))
		return nil
	}
	number, _ := new(big.Rat).SetString(string(text)) // both are valid JSON numbers
	factor, _ := new(big.Rat).SetString(power)
	if !number.Mul(number, factor).IsInt() {
		r.arena.Reject(v, fmt.Errorf("%.40s does not have the scale %d", text, scale))
		return nil
	}
	unscaled := number.Num()
	v.Bytes = make([]byte, unscaled.BitLen()/8+1)
	if unscaled.Sign() < 0 {
		unscaled.Add(unscaled, new(big.Int).Lsh(big.NewInt(1), uint(8*len(v.Bytes))))
	}
	unscaled.FillBytes(v.Bytes)
	return nil
}

// readPairs reads a map whose keys are not strings, which is an array of arrays of a key and a value.
func (c *column) readPairs(r *rowReader, v *tabledata.Value) error {
	errPair := errors.New("an entry of the map is not a pair")
	for r.at++; r.more(); {
		if r.peek() != '[' {
			return errPair
		}
		r.at++
		for i, part := range c.parts {
			if isCloser(r.peek()) || (i == 0 && r.peek() == 'n') {
				return errPair
			}
			item, err := r.arena.Append(v)
			if err != nil {
				return err
			}
			if err := r.read(part, item); err != nil {
				return err
			}
		}
		if r.more() {
			return errPair
		}
	}
	return nil
}
