package browse

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strconv"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

// parseJSON converts a JSON document to a CEL value or error. Whole numbers become int, so that 64-bit ids stay exact.
func parseJSON(text []byte) ref.Val {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil || len(skipSpace(text[d.InputOffset():])) > 0 {
		return types.NewErr("malformed JSON")
	}
	return types.DefaultTypeAdapter.NativeToValue(convertNumbers(v))
}

func convertNumbers(v any) any {
	switch v := v.(type) {
	case json.Number:
		return parseNumber([]byte(v))
	case []any:
		for i := range v {
			v[i] = convertNumbers(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = convertNumbers(v[name])
		}
	}
	return v
}

func parseNumber(text []byte) ref.Val {
	if bytes.IndexByte(text, '.') < 0 {
		if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
			return types.Int(n)
		}
	}
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return types.NewErr("malformed JSON, or a number out of range")
	}
	return types.Double(f)
}

// object is a JSON object as a CEL map. A lookup scans the text up to the first member with the name, and does not validate
// what it skips. Anything else parses the whole object.
type object struct {
	text   []byte
	parsed traits.Mapper
}

func looksLikeObject(text []byte) bool {
	text = skipSpace(text)
	return len(text) > 0 && text[0] == '{' && bytes.HasPrefix(skipSpace(text[1:]), []byte{'"'})
}

func (o *object) Find(key ref.Val) (ref.Val, bool) {
	name, ok := key.(types.String)
	// rest begins with the "{" or "," before a member.
	for rest := skipSpace(o.text); ok && len(rest) > 0 && rest[0] != '}'; {
		rest = skipSpace(rest[1:])
		n := skipString(rest)
		quoted := rest[:n]
		if rest = skipSpace(rest[n:]); n < 2 || len(rest) == 0 || rest[0] != ':' {
			break
		}
		rest = skipSpace(rest[1:])
		size, _ := skipValue(rest)
		if escaped := bytes.IndexByte(quoted, '\\') >= 0; (!escaped && string(quoted[1:n-1]) == string(name)) || (escaped && parseJSON(quoted) == key) {
			return member(rest[:size]), true
		}
		rest = skipSpace(rest[size:])
	}
	return nil, false
}

func member(text []byte) ref.Val {
	switch {
	case len(text) == 0:
	case looksLikeObject(text):
		return &object{text: text}
	case len(text) >= 2 && text[0] == '"' && bytes.IndexByte(text, '\\') < 0:
		return types.String(text[1 : len(text)-1])
	case text[0] == '-' || ('0' <= text[0] && text[0] <= '9'):
		return parseNumber(text)
	case string(text) == "true" || string(text) == "false":
		return types.Bool(text[0] == 't')
	case string(text) == "null":
		return types.NullValue
	}
	return parseJSON(text)
}

func (o *object) Get(key ref.Val) ref.Val {
	if v, ok := o.Find(key); ok {
		return v
	}
	return types.NewErr("no such key: %v", key)
}

func (o *object) Contains(key ref.Val) ref.Val {
	_, ok := o.Find(key)
	return types.Bool(ok)
}

// whole returns the parsed object, which is empty if the text is malformed.
func (o *object) whole() traits.Mapper {
	if o.parsed == nil {
		if o.parsed, _ = parseJSON(o.text).(traits.Mapper); o.parsed == nil {
			o.parsed = types.NewStringInterfaceMap(types.DefaultTypeAdapter, nil)
		}
	}
	return o.parsed
}

func (o *object) Type() ref.Type                              { return types.MapType }
func (o *object) Value() any                                  { return o.whole().Value() }
func (o *object) Size() ref.Val                               { return o.whole().Size() }
func (o *object) Iterator() traits.Iterator                   { return o.whole().Iterator() }
func (o *object) Equal(other ref.Val) ref.Val                 { return o.whole().Equal(other) }
func (o *object) ConvertToType(t ref.Type) ref.Val            { return o.whole().ConvertToType(t) }
func (o *object) ConvertToNative(t reflect.Type) (any, error) { return o.whole().ConvertToNative(t) }

func isSpace(b byte) bool { return b == ' ' || b == '\n' || b == '\t' || b == '\r' }

func skipSpace(text []byte) []byte {
	for len(text) > 0 && isSpace(text[0]) {
		text = text[1:]
	}
	return text
}

// skipString returns the length of the string with which text begins.
func skipString(text []byte) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}

// skipValue returns the length of the value with which text begins, and how deeply it is nested.
func skipValue(text []byte) (size, deepest int) {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch b := text[i]; {
		case b == '"':
			i += skipString(text[i:]) - 1
		case b == '{' || b == '[':
			depth++
			deepest = max(deepest, depth)
		case depth == 0 && (b == ',' || b == '}' || isSpace(b)):
			return i, deepest
		case b == '}' || b == ']':
			depth--
		}
	}
	return len(text), deepest
}
