package jsonschema

import (
	"bytes"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/base/regexpcost"
)

const (
	maxPatternBytes = 16 << 10
	maxPatternSize  = 1 << 20 // instructions, of all patterns of a schema
	// backtrackTimeout limits one match of a pattern that needs backtracking.
	backtrackTimeout = 500 * time.Millisecond
)

// patterns compiles the regular expressions of one schema, each once.
type patterns struct {
	compiled map[string]*pattern
	size     int
	// afford is asked for the steps of parsing each pattern.
	afford func(steps int) error
}

// pattern is a regular expression whose matches stop when a meter runs out. One of the two engines is set.
type pattern struct {
	source       string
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
	if err := ps.afford(parsingSteps(source)); err != nil {
		return nil, err
	}
	p := &pattern{source: source, size: 10 * len(source)}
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

// parsingSteps is regexpcost.Classes, with the wide range that withUnicodeSpaces makes of each \S.
func parsingSteps(source string) int {
	return regexpcost.Classes(strings.ReplaceAll(source, `\S`, `!-\x{10FFFF}`))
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

// MatchString is for the library, which applies only the patterns of metaschemas.
func (p *pattern) MatchString(s string) (matched bool) {
	var m meter
	return m.run(1, timeLimit, func() { matched = p.matches(&m, []byte(s)) }) == nil && matched
}

// matches must be called within meter.run.
func (p *pattern) matches(m *meter, text []byte) bool {
	if p.backtracking != nil {
		m.charge(1, workPerCheck)
		began := time.Now()
		matched, err := p.backtracking.MatchString(string(text))
		m.charge(0, int(min(time.Since(began), backtrackTimeout))) // only the clock shows how far it has backtracked
		if err != nil {
			panic(exhausted{fmt.Errorf("the pattern %s backtracks too much on the string %s",
				show(p.source), show(string(text)))})
		}
		return matched
	}
	if work := int64(len(text)) * int64(p.size); work < 1<<22 {
		m.charge(1, int(work))
		return p.linear.Match(text)
	}
	m.charge(1, 0)
	return p.linear.MatchReader(&meteredReader{bytes.NewReader(text), m, p.size})
}

// meteredReader lets the deadline interrupt a long match.
type meteredReader struct {
	text  *bytes.Reader
	meter *meter
	// work is that for each character.
	work int
}

func (r *meteredReader) ReadRune() (rune, int, error) {
	r.meter.charge(0, r.work)
	return r.text.ReadRune()
}
