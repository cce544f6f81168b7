package filter

import (
	"encoding/base64"
	"fmt"
	"math/big"
	"regexp"

	"cel.dev/cel-go/common/types"

	"millrace/internal/format/document"
)

var decimalSyntax = regexp.MustCompile(`^[-+]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]{1,3})?$`)

func isDecimalText(text string) bool {
	return len(text) <= maxDigits && decimalSyntax.MatchString(text)
}

func (e *Evaluator) decimalOf(text string) exact {
	e.chargeExact(len(text))
	x := exact{Rat: exactOf(text)}
	e.chargeExact(x.bytes()) // the exponent may have added a few hundred bytes
	return x
}

// decimalMessage gives the object of a Protobuf decimal its number, if it has one.
func (e *Evaluator) decimalMessage(object document.Value) value {
	digits, _ := e.lookUp(object, types.String("value"))
	scale, _ := e.lookUp(object, types.String("scale"))
	shown, ok := asShown(digits.value).(types.String)
	if !ok || len(shown) > maxDigits {
		return object
	}
	text := string(shown)
	if scale, ok := scale.value.(types.Int); ok {
		data, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return object
		}
		e.chargeExact(len(data))
		unscaled := new(big.Int).SetBytes(data) // in two's complement
		if len(data) > 0 && data[0] >= 0x80 {
			unscaled.Sub(unscaled, new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))))
		}
		text = fmt.Sprintf("%de%d", unscaled, -scale)
	}
	if !isDecimalText(text) {
		return object
	}
	return &quoted{kind: document.Object, shown: object, typed: e.decimalOf(text)}
}
