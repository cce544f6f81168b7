package main

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// testPackage is a package of the module, with its top-level tests, examples and fuzz targets.
type testPackage struct {
	// dir is relative to the module's root, and has forward slashes.
	dir   string
	tests []string
	// shortened are the tests that can behave differently under -short.
	shortened []string
}

type listedPackage struct {
	ImportPath, Dir           string
	Module                    struct{ Path string }
	TestGoFiles, XTestGoFiles []string
}

var testName = regexp.MustCompile(`^(Test|Example|Fuzz)`)

// loadPackages reads the packages that match the patterns, but not those of except. Both are separated by spaces.
func loadPackages(root, patterns, except string) (packages []testPackage, err error) {
	listed, err := list(root, patterns)
	if err != nil {
		return nil, err
	}
	excluded, err := list(root, except)
	if err != nil {
		return nil, err
	}
	for _, l := range listed {
		if slices.ContainsFunc(excluded, func(other listedPackage) bool { return other.Dir == l.Dir }) {
			continue
		}
		var files []*ast.File
		for _, name := range slices.Concat(l.TestGoFiles, l.XTestGoFiles) {
			f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(l.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
		p := testPackage{dir: path.Join(".", strings.TrimPrefix(l.ImportPath, l.Module.Path))}
		p.tests, p.shortened = findTests(files)
		packages = append(packages, p)
	}
	return packages, nil
}

func list(root, patterns string) (packages []listedPackage, err error) {
	if strings.TrimSpace(patterns) == "" {
		return nil, nil
	}
	args := []string{"list", "-find", "-json=ImportPath,Dir,Module,TestGoFiles,XTestGoFiles"}
	c := exec.Command("go", append(args, strings.Fields(patterns)...)...)
	c.Dir, c.Stderr = root, os.Stderr
	out, err := c.Output()
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p listedPackage
		err = d.Decode(&p)
		packages = append(packages, p)
	}
	return packages, err
}

// findTests returns the tests of a package's test files, and those of them that can reach testing.Short, or the library
// rapid, which draws fewer cases under -short. It follows names and not types, so it errs towards repeating a test.
// TestOnlyTestFilesDependOnShort ensures that no path leads through another file.
func findTests(files []*ast.File) (tests, shortened []string) {
	const short = "-short"
	usedBy := map[string][]string{}
	declare := func(name string, declaration ast.Node) {
		ast.Inspect(declaration, func(n ast.Node) bool {
			if id, ok := n.(*ast.Ident); ok {
				usedBy[id.Name] = append(usedBy[id.Name], name)
			} else if dependsOnShort(n) {
				usedBy[short] = append(usedBy[short], name)
			}
			return true
		})
	}
	for _, f := range files {
		ast.Inspect(f, func(n ast.Node) bool {
			switch d := n.(type) {
			case *ast.FuncDecl:
				declare(d.Name.Name, d)
				if d.Recv == nil && testName.MatchString(d.Name.Name) && d.Name.Name != "TestMain" {
					tests = append(tests, d.Name.Name)
				}
				return false
			case *ast.ValueSpec:
				for _, name := range d.Names {
					declare(name.Name, d)
				}
				return false
			}
			return true
		})
	}
	reached := map[string]bool{}
	for next := []string{short}; len(next) > 0; next = next[1:] {
		if !reached[next[0]] {
			reached[next[0]] = true
			next = append(next, usedBy[next[0]]...)
		}
	}
	if reached["TestMain"] || reached["init"] {
		return tests, tests
	}
	return tests, slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return !reached[name] })
}

// dependsOnShort reports whether a node is testing.Short, or one of rapid's functions that run a property.
func dependsOnShort(n ast.Node) bool {
	selector, ok := n.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	from, ok := selector.X.(*ast.Ident)
	return ok && slices.Contains([]string{"testing.Short", "rapid.Check", "rapid.MakeCheck", "rapid.MakeFuzz"},
		from.Name+"."+selector.Sel.Name)
}
