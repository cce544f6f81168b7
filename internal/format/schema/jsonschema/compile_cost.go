package jsonschema

import (
	"fmt"
	"math"
	"net/url"
	"strings"

	"millrace/internal/format/schema"
)

// The library's compiler searches a list of all subschemas for each subschema, so a new schema may have only as many as
// its size pays for. The costs are in entries of that list. TestOrdinarySchemasCompile has the margins.
const (
	baseCompileCost    = 8 << 20
	compileCostPerByte = 500
	maxCompileCost     = 12_000 * 12_000
	// resourceCost is for each subschema with an identifier or a dynamic anchor, which the library searches too.
	resourceCost = 4
	// indexCopyCost is for each entry of an index, which it copies for each reference outside the draft's keywords.
	indexCopyCost = 24
)

// The patterns of a new schema may take so many steps of package regexpcost.
const (
	basePatternSteps    = 4_000_000
	patternStepsPerByte = 40
	maxPatternSteps     = 8_000_000
)

// compileCost estimates the work of compiling the documents that have been loaded.
func (l *loader) compileCost() int64 {
	copies := 0
	for ref := range l.refs {
		if l.foreignNames[lastToken(ref)] {
			copies++
		}
	}
	each := l.subschemas + resourceCost*(len(l.resources)+len(l.anchors)) + indexCopyCost*copies
	return int64(l.subschemas) * int64(each)
}

// lastToken returns the end of a JSON Pointer, which is the same whatever the pointer is relative to.
func lastToken(pointer string) string {
	token := pointer[strings.LastIndexByte(pointer, '/')+1:]
	if plain, err := url.PathUnescape(token); err == nil {
		return plain
	}
	return token
}

// checkCompileCost refuses a new schema before the library compiles it.
func (l *loader) checkCompileCost() error {
	limit := min(baseCompileCost+compileCostPerByte*int64(l.bytes), maxCompileCost)
	if !l.limited || l.compileCost() <= limit {
		return nil
	}
	l.tooCostly = fmt.Errorf(`%w: it has %d subschemas, and may have %d, or fewer if many have an $id or lie outside `+
		`"definitions"; share repeated ones with $ref, and write a nullable type as {"type":["null","string"]}`,
		schema.ErrTooCostly, l.subschemas, int(math.Sqrt(float64(limit))))
	return l.tooCostly
}

// affordPattern charges the parsing of one pattern.
func (l *loader) affordPattern(steps int) error {
	l.patternSteps += int64(steps)
	if !l.limited || l.patternSteps <= min(basePatternSteps+patternStepsPerByte*int64(l.bytes), maxPatternSteps) {
		return nil
	}
	l.tooCostly = fmt.Errorf("%w: its patterns have too many Unicode classes, or ranges beyond ASCII that ignore case",
		schema.ErrTooCostly)
	return l.tooCostly
}
