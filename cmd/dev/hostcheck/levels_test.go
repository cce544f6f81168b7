package main

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"

	featurelevel "millrace/internal/base/level"
)

// knowOldLevels are the paths that may compare retired feature levels: the readers of stored data, the catalog's
// replay, encoders that are called with a fixed level, and the generator of old releases' test data.
var knowOldLevels = []string{
	"node/catalog/", "partition/checkpoint_codec.go", "cmd/millrace/internal/startcmd/data.go",
	"cmd/dev/upgrade/",
}

// levelNames are the names of the feature levels from 1 on.
var levelNames = strings.Fields("One Two Three Four Five Six Seven Eight Nine Ten Eleven Twelve Thirteen Fourteen")

// conditionsOf returns the operands that a node compares with a feature level, or declares as a required one.
func conditionsOf(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.BinaryExpr:
		return []ast.Expr{n.X, n.Y}
	case *ast.KeyValueExpr:
		if types.ExprString(n.Key) == "Since" {
			return []ast.Expr{n.Value}
		}
	case *ast.CallExpr:
		if f, ok := n.Fun.(*ast.SelectorExpr); ok && (f.Sel.Name == "Since" || f.Sel.Name == "Refusal") {
			return n.Args
		}
	}
	return nil
}

// TestNoBranchesForRetiredLevels lists what a release can delete once it has raised level.Oldest.
func TestNoBranchesForRetiredLevels(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || slices.ContainsFunc(knowOldLevels, func(path string) bool { return strings.HasPrefix(s.name, path) }) {
			continue
		}
		for n := range ast.Preorder(s.file) {
			for _, e := range conditionsOf(n) {
				named, ok := e.(*ast.SelectorExpr)
				if !ok {
					continue
				}
				name, isLevel := strings.CutPrefix(types.ExprString(named), "level.")
				if isLevel && slices.Contains(levelNames[:featurelevel.Oldest], name) {
					t.Errorf("%s: got a condition on level.%s, want none: every running cluster has it", s.name, name)
				}
			}
		}
	}
}
