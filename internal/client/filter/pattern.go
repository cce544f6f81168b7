package filter

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"

	"millrace/internal/base/regexpcost"
)

const (
	// maxPatternSteps limits the compilation of all constant regular expressions of a filter, or of one computed one.
	maxPatternSteps = 400_000
	// instructionSteps is the cost of compiling one instruction.
	instructionSteps = 40
	// At worst, matching runs each instruction for each byte. It seldom does, so a step stands for many of these.
	visitsPerStep = 32
	// maxUninterrupted is the number of such visits that may pass without a look at the context.
	maxUninterrupted = 1 << 21
)

var errLargePattern = errors.New("the regular expression is too large: use fewer repetitions and Unicode classes")

// pattern is a regular expression, with an estimate of its instructions.
type pattern struct {
	*regexp.Regexp
	size int
}

// compilePattern calls afford with the cost of each stage before it, and gives up if that returns false.
func compilePattern(text string, afford func(steps int) bool) (pattern, error) {
	steps := instructionSteps * len(text)
	if steps <= maxPatternSteps {
		steps += regexpcost.Classes(text)
	}
	if !afford(steps) {
		return pattern{}, errLargePattern
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return pattern{}, err
	}
	size := instructions(tree)
	if !afford(instructionSteps * size) {
		return pattern{}, errLargePattern
	}
	compiled, err := regexp.Compile(text)
	return pattern{compiled, size}, err
}

// instructions estimates the size of a regular expression's program. The parser limits repetitions to 1,000 in all.
func instructions(tree *syntax.Regexp) int {
	size := 1
	if tree.Op == syntax.OpLiteral {
		size = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		size += instructions(sub)
	}
	if tree.Op == syntax.OpRepeat {
		size *= max(tree.Min, tree.Max, 1)
	}
	return size
}

// matcher returns the operation of matches(), for which it compiles a constant pattern at once.
func (c *compiler) matcher(at ast.Expr, argument term, f *function) operation {
	var fixed pattern
	if text, ok := argument.constant.(types.String); ok {
		var err error
		fixed, err = compilePattern(string(text), func(steps int) bool {
			c.patternSteps += steps
			return c.patternSteps <= maxPatternSteps
		})
		if err != nil {
			c.fail(at, "%v", err)
		}
	}
	return func(e *Evaluator, a, b value) (_ value, err error) {
		text, isText := asShown(a).(types.String)
		source, isSource := asShown(b).(types.String)
		if !isText || !isSource {
			return nil, f.refuse(e, a, b)
		}
		p := fixed
		if p.Regexp == nil {
			if p, err = compilePattern(string(source), e.affordPattern); err != nil {
				return nil, err
			}
		}
		return types.Bool(e.match(p, string(text))), nil
	}
}

// affordPattern charges for a stage of compiling a computed regular expression.
func (e *Evaluator) affordPattern(steps int) bool {
	if steps > maxPatternSteps {
		return false
	}
	e.charge(steps)
	e.build(4 * steps)
	return true
}

func (e *Evaluator) match(p pattern, text string) bool {
	e.scan(len(text))
	prefix, _ := p.LiteralPrefix()
	if !strings.Contains(text, prefix) {
		return false
	}
	visits := int64(p.size) * int64(len(text)+1)
	e.charge(parseSteps + int(min(visits/visitsPerStep, 1<<30)))
	if visits <= maxUninterrupted {
		return p.MatchString(text)
	}
	r := &pollingReader{Reader: strings.NewReader(text), e: e, every: max(maxUninterrupted/p.size, 1)}
	matched := p.MatchReader(r)
	e.poll()
	return matched
}

// pollingReader ends a text early when the evaluation's context does.
type pollingReader struct {
	*strings.Reader
	e           *Evaluator
	every, read int
}

func (r *pollingReader) ReadRune() (rune, int, error) {
	r.read++
	if r.read%r.every == 0 && r.e.ctx.Err() != nil {
		return 0, 0, r.e.ctx.Err()
	}
	return r.Reader.ReadRune()
}
