package avro

import (
	"encoding/json"
	"fmt"
	"strings"

	"millrace/internal/format/schema"
)

type jsonKind uint8

const (
	jsonNull jsonKind = iota
	jsonBool
	jsonNumber
	jsonString
	jsonArray
	jsonObject
)

// value is a JSON value that keeps the order of keys and the digits of numbers, both of which the canonical text depends on.
type value struct {
	kind  jsonKind
	depth int            // 0 for a scalar
	text  string         // the content of a string, or the literal of another scalar
	keys  []string       // of an object
	items []*value       // of an array, or the values of keys
	index map[string]int // positions in keys, for large objects only
}

func (v *value) is(k jsonKind) bool { return v != nil && v.kind == k }

func (v *value) isInteger() bool {
	return v.is(jsonNumber) && !strings.ContainsAny(v.text, ".eE") && !isNonFinite(v.text)
}

func (v *value) position(key string) (int, bool) {
	if v.index != nil {
		i, ok := v.index[key]
		return i, ok
	}
	for i, k := range v.keys {
		if k == key {
			return i, true
		}
	}
	return 0, false
}

// get returns nil if v has no such key or is not an object.
func (v *value) get(key string) *value {
	if i, ok := v.position(key); ok {
		return v.items[i]
	}
	return nil
}

// getString treats a value that is not a string as missing, as Java does.
func (v *value) getString(key string) (string, bool) {
	if s := v.get(key); s.is(jsonString) {
		return s.text, true
	}
	return "", false
}

// set keeps the first position and the last value of a repeated key.
func (v *value) set(key string, item *value) {
	if i, ok := v.position(key); ok {
		v.items[i] = item
		return
	}
	v.keys, v.items = append(v.keys, key), append(v.items, item)
	if v.index == nil && len(v.keys) > 16 {
		v.index = map[string]int{}
	}
	if v.index != nil {
		for i := len(v.index); i < len(v.keys); i++ {
			v.index[v.keys[i]] = i
		}
	}
}

// blankComments overwrites // and /* */ comments with spaces, so that positions in errors stay correct.
func blankComments(text []byte) error {
	if at := schema.BlankComments(text); at >= 0 {
		return fmt.Errorf("the comment at %s has no closing */", schema.Position(text, at))
	}
	return nil
}

// parseJSON leaves the syntax, and a limit of 10,000 on nesting, to encoding/json.
func parseJSON(text []byte) (*value, error) {
	if json.Valid(text) {
		b := treeBuilder{rest: string(text)}
		v := b.value()
		if b.values <= maxJSONValues {
			return v, nil
		}
		return nil, fmt.Errorf("the JSON has more than %d values", maxJSONValues)
	}
	return nil, schema.SyntaxError(text)
}

// maxJSONValues bounds the memory of a tree, in which two bytes of text can take a hundred.
const maxJSONValues = 1 << 20

// treeBuilder reads text that is known to be valid JSON. It stops after maxJSONValues.
type treeBuilder struct {
	rest   string
	values int
	// short has one value for each short literal of a large text. They are the ones that expand most.
	short map[string]*value
}

const (
	minValuesToShare = 1024
	maxSharedLiteral = 4
)

// peek skips white space and separators.
func (b *treeBuilder) peek() byte {
	for b.rest[0] <= ' ' || b.rest[0] == ',' || b.rest[0] == ':' {
		b.rest = b.rest[1:]
	}
	return b.rest[0]
}

func (b *treeBuilder) value() *value {
	switch b.peek() {
	case '"':
		return &value{kind: jsonString, text: b.string()}
	case '[':
		return b.container(&value{kind: jsonArray}, ']')
	case '{':
		return b.container(&value{kind: jsonObject}, '}')
	case 'n':
		return b.literal(jsonNull)
	case 't', 'f':
		return b.literal(jsonBool)
	}
	return b.literal(jsonNumber)
}

func (b *treeBuilder) literal(k jsonKind) *value {
	end := strings.IndexAny(b.rest, ",]} \t\r\n")
	if end < 0 {
		end = len(b.rest)
	}
	text := b.rest[:end]
	b.rest = b.rest[end:]
	if b.values < minValuesToShare || len(text) > maxSharedLiteral {
		return &value{kind: k, text: text}
	}
	if b.short == nil {
		b.short = map[string]*value{}
	}
	if b.short[text] == nil {
		b.short[text] = &value{kind: k, text: text}
	}
	return b.short[text]
}

func (b *treeBuilder) container(v *value, closing byte) *value {
	b.rest, v.depth = b.rest[1:], 1
	for b.peek() != closing {
		if b.values++; b.values > maxJSONValues {
			return v
		}
		var item *value
		if v.kind == jsonObject {
			key := b.string()
			item = b.value()
			v.set(key, item)
		} else {
			item = b.value()
			v.items = append(v.items, item)
		}
		v.depth = max(v.depth, item.depth+1)
	}
	b.rest = b.rest[1:]
	return v
}

func (b *treeBuilder) string() string {
	end, escaped := 1, false
	for ; b.rest[end] != '"'; end++ {
		if b.rest[end] == '\\' {
			end, escaped = end+1, true
		}
	}
	literal := b.rest[:end+1]
	b.rest = b.rest[end+1:]
	if !escaped {
		return literal[1:end]
	}
	var s string
	_ = json.Unmarshal([]byte(literal), &s) // the literal is valid
	return s
}
