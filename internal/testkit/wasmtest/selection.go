package wasmtest

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var testName = regexp.MustCompile(`(?m)^(Test|Fuzz|Example)[\pL\pN_]*$`)

// Tests returns the names of the tests, fuzz tests and examples. It runs the guest with the seed, the environment and
// the limits of c. If that fails, as by a panic in an init function, the result says why.
func (g *Guest) Tests(ctx context.Context, c Case) (names []string, failure *Result, _ error) {
	in, ended, err := g.execute(ctx, c, "-test.list=.")
	if err != nil {
		return nil, nil, err
	}
	r := in.result("", ended)
	if r.Status == Failed {
		return nil, &r, nil
	}
	for _, name := range testName.FindAllString(string(r.Output), -1) {
		if !slices.Contains(names, name) { // a package and its external tests may use the same name
			names = append(names, name)
		}
	}
	return names, nil, nil
}

// Pattern is the argument of go test -run: alternatives, each with a regular expression for each level of subtests.
type Pattern [][]string

// ParsePattern splits a pattern as package testing does: at each | and / outside brackets and parentheses.
func ParsePattern(text string) (Pattern, error) {
	p := Pattern{nil}
	brackets, parentheses, start := 0, 0, 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '[':
			brackets++
		case c == ']':
			brackets = max(brackets-1, 0)
		case brackets > 0:
		case c == '(':
			parentheses++
		case c == ')':
			parentheses--
		case parentheses == 0 && (c == '/' || c == '|'):
			p[len(p)-1], start = append(p[len(p)-1], text[start:i]), i+1
			if c == '|' {
				p = append(p, nil)
			}
		}
	}
	p[len(p)-1] = append(p[len(p)-1], text[start:])
	for _, level := range slices.Concat(p...) {
		if _, err := regexp.Compile(level); err != nil {
			return nil, fmt.Errorf("%q: %w", text, err)
		}
	}
	return p, nil
}

// Narrow returns the pattern that selects the same within one top-level test, or "" if this one does not select the
// test.
func (p Pattern) Narrow(test string) string {
	var alternatives []string
	for _, levels := range p {
		if regexp.MustCompile(levels[0]).MatchString(test) {
			alternatives = append(alternatives, strings.Join(append([]string{"^" + test + "$"}, levels[1:]...), "/"))
		}
	}
	return strings.Join(slices.Compact(alternatives), "|")
}
