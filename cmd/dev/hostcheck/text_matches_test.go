package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// freeToMatch are the directories that exist to match texts, or that are not part of the product.
var freeToMatch = []string{
	"internal/base/legacytext/", "internal/base/foreigntext/", ".ci/", "chaos/", "cmd/dev/", "cmd/internal/", "examples/", "sim/",
}

const (
	namesConfig = "looks for the name of a config, whatever the wording"
	ownLibrary  = "the library has no error types, and the package's tests provoke its errors"
)

// textMatchers are the other functions that may inspect the text of an error or a reason, and why.
var textMatchers = map[string]string{
	"cmd/millrace/internal/cli/errors.go explainCode": "does not print a text twice",
	"node/internal/coordinator/task.go run":           "does not log a text twice",
	"node/config/providers.go Hide":                   "removes secrets from a text",

	"cmd/millrace/internal/recordcmd/produce_refusal.go explain":   "adds a hint; Kafka's protocol has no finer code",
	"cmd/millrace/internal/simcmd/shrink.go begin":                 "finds an error of the same binary in a child's report",
	"cmd/millrace/internal/startcmd/container_data.go namesConfig": namesConfig,
	"internal/client/apply/apply.go describeFailure":               namesConfig,
	"internal/client/apply/ledger.go createLedger":                 namesConfig,

	"internal/backend/objectstore/internal/transfer/store_error.go Mentions": "object stores use one code for several causes",
	"internal/client/apply/load.go explainSyntax":                            ownLibrary,
	"internal/format/schema/protobuf/compile.go tolerated":                   ownLibrary,
	"internal/format/schema/protobuf/compile.go explain":                     ownLibrary,
	"node/host/keystore/pkcs12.go readPKCS12":                                ownLibrary,
	"node/host/keystore/pkcs12.go readLegacy":                                ownLibrary,
}

var (
	searchesText = regexp.MustCompile(`^strings\.(Contains|HasPrefix|HasSuffix|CutPrefix|CutSuffix|Index)$` +
		`|\.(MatchString|FindStringSubmatch)$`)
	isErrorText = regexp.MustCompile(`\.Error\(\)|(?i)\b(reason|message|detail|why|note)\b`)
	isPhrase    = regexp.MustCompile(`^"[^"]*[a-z] [a-z]`)
)

// matchesText reports whether an expression searches or compares the text of an error or a reason, judging by names.
func matchesText(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.CallExpr:
		if len(n.Args) == 0 || !searchesText.MatchString(types.ExprString(n.Fun)) {
			return false
		}
		text, wanted := types.ExprString(n.Args[0]), types.ExprString(n.Args[len(n.Args)-1])
		return isErrorText.MatchString(text) || isPhrase.MatchString(wanted) || strings.HasSuffix(wanted, ".Error()")
	case *ast.BinaryExpr:
		if n.Op != token.EQL && n.Op != token.NEQ {
			return false
		}
		text, wanted := types.ExprString(n.X), types.ExprString(n.Y)
		return strings.HasSuffix(wanted, ".Error()") || (isErrorText.MatchString(text) && isPhrase.MatchString(wanted))
	}
	return false
}

func TestMatchesText(t *testing.T) {
	for code, want := range map[string]bool{
		`strings.Contains(err.Error(), old)`:  true,
		`strings.HasPrefix(p.Reason, prefix)`: true,
		`strings.Contains(text, "is a copy")`: true,
		`own.MatchString(reason)`:             true,
		`problems[name] == errGone.Error()`:   true,
		`m.Reason == "it had moved"`:          true,
		`m.Reason == ""`:                      false,
		`strings.HasPrefix(key, "topic/")`:    false,
	} {
		e, err := parser.ParseExpr(code)
		if got := matchesText(e); err != nil || got != want {
			t.Errorf("%s: got %t, %v; want %t", code, got, err, want)
		}
	}
}

// TestNoDecisionByText keeps the rewording of a message from changing what the product does.
func TestNoDecisionByText(t *testing.T) {
	used := map[string]bool{}
	for _, s := range sources(t) {
		free := slices.ContainsFunc(freeToMatch, func(dir string) bool { return strings.HasPrefix(s.name, dir) })
		if free || s.test || s.generated {
			continue
		}
		for _, d := range s.file.Decls {
			place := s.name
			if f, ok := d.(*ast.FuncDecl); ok {
				place += " " + f.Name.Name
			}
			if !slices.ContainsFunc(slices.Collect(ast.Preorder(d)), matchesText) {
				continue
			}
			used[place] = true
			if textMatchers[place] == "" {
				t.Errorf("%s: got a match on text, want a typed error, a code, or package legacytext or foreigntext", place)
			}
		}
	}
	for place := range textMatchers {
		if !used[place] {
			t.Errorf("%s: got no match on text, want it removed from textMatchers", place)
		}
	}
}
