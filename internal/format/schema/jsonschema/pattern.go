package jsonschema

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
	lib "github.com/santhosh-tekuri/jsonschema/v6"
)

const (
	maxPatternBytes = 16 << 10
	maxPatternSize  = 1 << 20 // instructions, of all patterns of a schema
	// backtrackTimeout limits one match of a pattern that needs backtracking.
	backtrackTimeout = 500 * time.Millisecond
)

// patterns compiles the regular expressions of one schema, each once.
type patterns struct {
	meter    *meter
	compiled map[string]*pattern
	size     int
}

// pattern is a regular expression whose matches stop when the meter runs out. One of the two engines is set.
type pattern struct {
	source       string
	meter        *meter
	size         int
	linear       *regexp.Regexp
	backtracking *regexp2.Regexp
}

// compile uses Go's linear-time engine where it can. Look-around, back-references and \u escapes need the other.
func (ps *patterns) compile(source string) (lib.Regexp, error) {
	if p := ps.compiled[source]; p != nil {
		return p, nil
	}
	if len(source) > maxPatternBytes {
		return nil, fmt.Errorf("the pattern is longer than %d bytes", maxPatternBytes)
	}
	tooLarge := fmt.Errorf("the schema's patterns compile to more than %d instructions", maxPatternSize)
	if ps.size > maxPatternSize {
		return nil, tooLarge
	}
	p := &pattern{source: source, meter: ps.meter, size: 10 * len(source)}
	tree, err := syntax.Parse(source, syntax.Perl)
	if err == nil {
		p.size = programSize(tree)
	}
	if ps.size += p.size; ps.size > maxPatternSize {
		return nil, tooLarge
	}
	if err == nil {
		p.linear, err = regexp.Compile(withUnicodeSpaces(source))
	} else {
		p.backtracking, err = compileBacktracking(source)
	}
	if err != nil {
		return nil, err
	}
	ps.compiled[source] = p
	return p, nil
}

func compileBacktracking(source string) (*regexp2.Regexp, error) {
	re, err := regexp2.Compile(source, regexp2.ECMAScript|regexp2.Unicode)
	if err != nil {
		// Patterns written for Java or Python use more than ECMAScript has.
		if re, err = regexp2.Compile(source, regexp2.RE2); err != nil {
			return nil, err
		}
	}
	re.MatchTimeout = backtrackTimeout
	return re, nil
}

// programSize estimates the instructions of a pattern before its repetitions are expanded.
func programSize(re *syntax.Regexp) int {
	size := 1 + len(re.Rune)/8
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += programSize(sub)
	}
	if re.Op == syntax.OpRepeat {
		size *= max(re.Min, re.Max, 1)
	}
	return size
}

func (p *pattern) String() string { return p.source }

// MatchString must be called within meter.run.
func (p *pattern) MatchString(s string) bool {
	p.meter.charge(1)
	if p.backtracking != nil {
		matched, err := p.backtracking.MatchString(s)
		if err != nil {
			panic(exhausted{fmt.Errorf("the pattern %s backtracks too much on the string %s", show(p.source), show(s))})
		}
		return matched
	}
	if int64(len(s))*int64(p.size) < 1<<22 {
		return p.linear.MatchString(s)
	}
	return p.linear.MatchReader(&meteredReader{strings.NewReader(s), p.meter})
}

// meteredReader lets the deadline interrupt a long match.
type meteredReader struct {
	text  *strings.Reader
	meter *meter
}

func (r *meteredReader) ReadRune() (rune, int, error) {
	r.meter.charge(0)
	return r.text.ReadRune()
}
