package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/format/schema"
	"millrace/internal/system/textfile"
)

// maxDigits limits the length and the exponent of a number. As an exact fraction, 1e999999999 would take 400 MB.
const maxDigits = 1000

// schemaText is the JSON text of one schema.
type schemaText struct {
	canonical string
	value     any // maps, slices, strings, json.Number, bool and nil
}

// readDocument reads a schema's text as people save it, and applies the limits that concern the text.
func readDocument(text string) (schemaText, error) {
	if len(text) > schema.MaxBytes {
		return schemaText{}, fmt.Errorf("%w: it has %d bytes, and the limit is %d",
			schema.ErrTooLarge, len(text), schema.MaxBytes)
	}
	data := []byte(textfile.Normalize(text))
	err := textfile.Valid(data)
	if err == nil {
		err = blankComments(data)
	}
	if err == nil {
		err = checkJSON(data, schema.MaxNesting)
	}
	if err != nil {
		return schemaText{}, err
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	value, canonical, err := readValue(decoder)
	return schemaText{string(canonical), value}, err
}

// blankComments overwrites // and /* */ comments with spaces, so that errors keep their line and column.
func blankComments(data []byte) error {
	if at := schema.BlankComments(data); at >= 0 {
		return fmt.Errorf("%s: the comment is not closed", schema.Position(data, at))
	}
	return nil
}

// checkJSON checks that data is one JSON value within the limits for nesting and numbers.
func checkJSON(data []byte, maxDepth int) error {
	depth := 0
	for i := 0; i < len(data); i++ {
		switch c := data[i]; {
		case c == '"':
			i = schema.EndOfString(data, i)
		case c == '{' || c == '[':
			depth++
			if depth > maxDepth {
				return fmt.Errorf("%s: the JSON is nested more than %d levels deep", schema.Position(data, i), maxDepth)
			}
		case c == '}' || c == ']':
			depth--
		case '0' <= c && c <= '9':
			start := i
			for i+1 < len(data) && strings.IndexByte("0123456789.eE+-", data[i+1]) >= 0 {
				i++
			}
			if numberTooLarge(data[start : i+1]) {
				return fmt.Errorf("%s: the number's length or exponent is above %d",
					schema.Position(data, start), maxDigits)
			}
		}
	}
	if json.Valid(data) {
		return nil
	}
	err := json.Unmarshal(data, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return schema.InvalidJSON(data, syntax)
	}
	return fmt.Errorf("invalid JSON: %w", err)
}

func numberTooLarge(number []byte) bool {
	if e := slices.IndexFunc(number, func(c byte) bool { return c|0x20 == 'e' }); e >= 0 {
		// Atoi saturates on overflow. A malformed exponent is left to the syntax check.
		if exponent, _ := strconv.Atoi(string(number[e+1:])); exponent > maxDigits || exponent < -maxDigits {
			return true
		}
	}
	return len(bytes.TrimPrefix(number, []byte("-"))) > maxDigits
}

// readValue returns the next value and its compact text, with the keys in their order.
func readValue(d *json.Decoder) (value any, text []byte, err error) {
	token, err := d.Token()
	switch {
	case err != nil:
		return nil, nil, err
	case token == json.Delim('{'):
		return readObject(d)
	case token != json.Delim('['):
		return token, appendSorted(nil, token, false), nil
	}
	items, texts := []any{}, [][]byte{}
	for d.More() {
		if value, text, err = readValue(d); err != nil {
			return nil, nil, err
		}
		items, texts = append(items, value), append(texts, text)
	}
	_, err = d.Token()
	return items, slices.Concat([]byte("["), bytes.Join(texts, []byte(",")), []byte("]")), err
}

// readObject gives a repeated key its first position and its last value, as Java's and Python's parsers do.
func readObject(d *json.Decoder) (any, []byte, error) {
	object, index, texts := map[string]any{}, map[string]int{}, [][]byte{}
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return nil, nil, err
		}
		key, _ := token.(string)
		if len(key) > schema.MaxNameBytes {
			return nil, nil, fmt.Errorf("the name %s is longer than %d bytes", show(key), schema.MaxNameBytes)
		}
		value, text, err := readValue(d)
		if err != nil {
			return nil, nil, err
		}
		if _, repeated := index[key]; !repeated {
			index[key], texts = len(texts), append(texts, nil)
		}
		object[key], texts[index[key]] = value, append(append(appendString(nil, key), ':'), text...)
	}
	_, err := d.Token()
	return object, slices.Concat([]byte("{"), bytes.Join(texts, []byte(",")), []byte("}")), err
}

// appendSorted appends a value as compact JSON with sorted keys. With fractions, equal numbers such as 1 and 1.0 get the same text,
// which is then not always JSON.
func appendSorted(out []byte, value any, fractions bool) []byte {
	switch v := value.(type) {
	case map[string]any:
		out = append(out, '{')
		for i, key := range sortedKeys(v) {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendSorted(append(appendString(out, key), ':'), v[key], fractions)
		}
		return append(out, '}')
	case []any:
		out = append(out, '[')
		for i, item := range v {
			if i > 0 {
				out = append(out, ',')
			}
			out = appendSorted(out, item, fractions)
		}
		return append(out, ']')
	case string:
		return appendString(out, v)
	case json.Number:
		if fractions {
			if exact, ok := new(big.Rat).SetString(string(v)); ok {
				return append(out, exact.RatString()...)
			}
		}
		return append(out, v...)
	case bool:
		return strconv.AppendBool(out, v)
	}
	return append(out, "null"...)
}

// appendString escapes only what JSON requires, as Confluent's registry does. encoding/json escapes more.
func appendString(out []byte, s string) []byte {
	out = append(out, '"')
	for _, c := range []byte(s) {
		if c >= ' ' && c != '"' && c != '\\' {
			out = append(out, c)
		} else if short := strings.IndexByte("\"\\\b\f\n\r\t", c); short >= 0 {
			out = append(out, '\\', `"\bfnrt`[short])
		} else {
			out = fmt.Appendf(out, `\u%04X`, c)
		}
	}
	return append(out, '"')
}

// valueKey is equal for values that JSON Schema considers equal.
func valueKey(value any) string { return string(appendSorted(nil, value, true)) }

// show formats a value for a message.
func show(value any) string { return clip(string(appendSorted(nil, value, false)), 80) }

// showAll formats the first values of a list for a message.
func showAll[T any](values []T) string {
	const most = 8
	var texts []string
	for _, v := range values[:min(len(values), most)] {
		texts = append(texts, show(v))
	}
	if len(values) > most {
		texts = append(texts, fmt.Sprintf("and %d more", len(values)-most))
	}
	return strings.Join(texts, ", ")
}

func clip(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "..."
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// pointerToken escapes a name for a JSON Pointer.
func pointerToken(name string) string {
	return strings.ReplaceAll(strings.ReplaceAll(name, "~", "~0"), "/", "~1")
}
