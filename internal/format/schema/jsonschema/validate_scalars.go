package jsonschema

import (
	"encoding/binary"
	"encoding/json"
	"math/big"
	"math/bits"
	"slices"
	"unicode/utf8"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
)

// typesOfKinds has the types that a value of each kind may have.
var typesOfKinds = [...]typeSet{
	document.Null: nullType, document.False: booleanType, document.True: booleanType, document.Number: numberType,
	document.String: stringType, document.Array: arrayType, document.Object: objectType,
}

func (v *validator) hasType(types typeSet, x document.Value) bool {
	types &= typesOfKinds[x.Kind()]
	if types != integerType {
		return types != 0
	}
	v.charge(0, len(x.Raw()))
	if !slices.ContainsFunc(x.Raw(), func(c byte) bool { return c == '.' || c > '9' }) {
		return true
	}
	n, _ := decimal.Parse(x.Raw(), new(decimal.Buffer)) // checkLimits has bounded the exponent
	return n.IsInteger()
}

func wrongType(r *rule, x document.Value) lib.ErrorKind {
	highest := bits.Len8(uint8(typesOfKinds[x.Kind()])) - 1
	return &kind.Type{Got: typeNames[highest], Want: r.source.Types.ToStrings()}
}

// shown returns the start of a value for a message. A json.Number is printed as it is.
func shown(x document.Value) json.Number {
	const most = 200
	return json.Number(x.Raw()[:min(len(x.Raw()), most)])
}

type enumError struct{ values []any }

func (e *enumError) Error() string { return "the allowed values are " + showAll(e.values) }

func (v *validator) isAllowed(r *rule, x document.Value) bool {
	v.charge(0, len(x.Raw()))
	v.key = appendKey(v.key[:0], x)
	return r.allowed[string(v.key)]
}

// appendKey appends bytes that are equal for the values that JSON Schema considers equal, such as 1 and 1.0.
func appendKey(key []byte, x document.Value) []byte {
	key = append(key, byte(x.Kind()))
	switch x.Kind() {
	case document.String:
		text := x.Unquoted()
		return append(binary.AppendUvarint(key, uint64(len(text))), text...)
	case document.Number:
		n, _ := decimal.Parse(x.Raw(), new(decimal.Buffer)) // the exponent has been bounded
		if n.Negative {
			key = append(key, '-')
		}
		return binary.AppendVarint(append(append(key, n.Digits...), 'e'), int64(n.Exponent))
	case document.Array:
		for item, end := x.First(), x.Next(); item != end; item = item.Next() {
			key = appendKey(key, item)
		}
	case document.Object:
		for _, name := range distinctNames(x) {
			key = appendKey(appendKey(key, name), name.Next())
		}
	}
	return append(key, ';')
}

func (v *validator) string(s *lib.Schema, x document.Value) bool {
	if s.MinLength == nil && s.MaxLength == nil && s.Pattern == nil {
		return true
	}
	text := x.Unquoted()
	v.charge(0, len(text))
	switch length := utf8.RuneCount(text); {
	case s.MinLength != nil && length < *s.MinLength:
		return v.fail(func() lib.ErrorKind { return &kind.MinLength{Got: length, Want: *s.MinLength} })
	case s.MaxLength != nil && length > *s.MaxLength:
		return v.fail(func() lib.ErrorKind { return &kind.MaxLength{Got: length, Want: *s.MaxLength} })
	case s.Pattern != nil && !s.Pattern.(*pattern).matches(&v.meter, text):
		return v.fail(func() lib.ErrorKind {
			return &kind.Pattern{Got: clip(string(text), 200), Want: s.Pattern.String()}
		})
	}
	return true
}

func (v *validator) number(bounds []bound, x document.Value) bool {
	v.charge(0, len(x.Raw()))
	n, _ := decimal.Parse(x.Raw(), new(decimal.Buffer)) // checkLimits has bounded the exponent
	for i := range bounds {
		if b := &bounds[i]; !b.allows(n) {
			return v.fail(func() lib.ErrorKind { return b.violation(x) })
		}
	}
	return true
}

func (b *bound) allows(n decimal.Number) bool {
	switch b.kind {
	case minimum:
		return n.Compare(b.limit) >= 0
	case maximum:
		return n.Compare(b.limit) <= 0
	case exclusiveMinimum:
		return n.Compare(b.limit) > 0
	case exclusiveMaximum:
		return n.Compare(b.limit) < 0
	}
	return n.IsMultipleOf(b.limit)
}

func (b *bound) violation(x document.Value) lib.ErrorKind {
	got, _ := new(big.Rat).SetString(string(x.Raw())) // it is a number
	switch b.kind {
	case minimum:
		return &kind.Minimum{Got: got, Want: b.exact}
	case maximum:
		return &kind.Maximum{Got: got, Want: b.exact}
	case exclusiveMinimum:
		return &kind.ExclusiveMinimum{Got: got, Want: b.exact}
	case exclusiveMaximum:
		return &kind.ExclusiveMaximum{Got: got, Want: b.exact}
	}
	return &kind.MultipleOf{Got: got, Want: b.exact}
}
