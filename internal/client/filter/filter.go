package filter

import (
	"errors"
	"fmt"
	"sync"
	"unicode/utf8"

	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/parser"
)

// MaxLength is the number of characters that a filter may have.
const MaxLength = 2000

// maxNesting limits the recursion of the parser.
const maxNesting = 64

// newParser returns a parser whose time is linear in the text. Without macros it leaves loops as calls.
var newParser = sync.OnceValues(func() (*parser.Parser, error) {
	return parser.NewParser(parser.EnablePrattParser(true), parser.MaxRecursionDepth(maxNesting),
		parser.EnableIdentEscapeSyntax(true), parser.ErrorRecoveryLimit(4))
})

// Filter is a compiled expression. It is safe for concurrent use.
type Filter struct {
	run evaluation
	// locals is the number of loop variables that are in scope at once.
	locals int
}

// Compile takes a few milliseconds and a few megabytes at most. The error says where the expression is wrong.
func Compile(text string) (*Filter, error) {
	if utf8.RuneCountInString(text) > MaxLength {
		return nil, fmt.Errorf("a filter may have at most %d characters", MaxLength)
	}
	p, err := newParser()
	if err != nil {
		return nil, err
	}
	tree, issues := p.Parse(common.NewTextSource(text))
	if all := issues.GetErrors(); len(all) > 0 {
		return nil, locate(all[0].Location, all[0].Message)
	}
	c := compiler{text: []rune(text), source: tree.SourceInfo()}
	root := c.compile(tree.Expr())
	switch {
	case c.err != nil:
		return nil, c.err
	case !root.mayBe(types.BoolType):
		return nil, fmt.Errorf("a filter must be true or false, but this one is of type %s", root.typ.TypeName())
	case tree.Expr().Kind() == ast.IdentKind: // the type of key and value is dynamic
		return nil, errors.New("a filter must be true or false, but this one only names a variable")
	}
	return &Filter{run: root.run, locals: c.locals}, nil
}

func locate(at common.Location, message string) error {
	return fmt.Errorf("at character %d: %s", max(at.Column(), 0)+1, message)
}

// AbsentError means that a record lacks a field or an element that the filter uses, or has null there. Such a record
// does not match. After any other error of an evaluation it is unknown whether it does.
type AbsentError struct{ message string }

func (e *AbsentError) Error() string { return e.message }

// IsAbsent reports whether an error of Test is an AbsentError.
func IsAbsent(err error) bool {
	_, ok := err.(*AbsentError)
	return ok
}

// graver returns the error to report of two, of which the first may be nil.
func graver(first, second error) error {
	if first == nil || (IsAbsent(first) && !IsAbsent(second)) {
		return second
	}
	return first
}
