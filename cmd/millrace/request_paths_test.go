package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestRequestPathsNamesFunctions looks for each function that docs/internals/request-paths.md names. A name without a
// package, in a table row after one with a package, is looked for in the package of that one.
func TestRequestPathsNamesFunctions(t *testing.T) {
	skipTextCheck(t)
	t.Parallel()
	declared := declaredNames(t, "net", "node", "partition", "wal")
	qualified := regexp.MustCompile(`^(\w+)\.(?:\(\*(\w+)\)\.|(\w+)\.)?(\w+)$`)
	quoted := regexp.MustCompile("(→ |, )?`([^`]+)`")
	checked := 0
	for line := range strings.Lines(read(t, "internals/request-paths.md")) {
		pkg, end := "", 0
		for _, at := range quoted.FindAllStringSubmatchIndex(line, -1) {
			name, want := line[at[4]:at[5]], ""
			continuesChain := at[2] >= 0 && strings.TrimSpace(line[end:at[0]]) == ""
			end = at[1]
			switch m := qualified.FindStringSubmatch(name); {
			case m != nil && declared[m[1]]:
				pkg, want = m[1], m[1]+"."+m[2]+m[3]+"."+m[4]
			case strings.Contains(name, "(*"):
				want = name // of a package that does not exist
			case pkg != "" && continuesChain && token.IsIdentifier(name):
				want = pkg + ".." + name
			default:
				pkg = ""
				continue
			}
			checked++
			if !declared[want] {
				t.Errorf("request-paths.md names %s: got no such declaration, want one in package %q", name, pkg)
			}
		}
	}
	if checked < 50 {
		t.Errorf("got %d names, want at least 50", checked)
	}
}

// declaredNames has PACKAGE for the packages below some directories, PACKAGE..NAME for their functions, methods and
// types, and PACKAGE.TYPE.NAME for the methods of their types and interfaces.
func declaredNames(t *testing.T, dirs ...string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err == nil {
			addNames(names, file)
		}
		return err
	}
	for _, dir := range dirs {
		noError(t, filepath.WalkDir(filepath.Join("../..", dir), visit))
	}
	return names
}

func addNames(names map[string]bool, file *ast.File) {
	pkg := file.Name.Name
	names[pkg] = true
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			names[pkg+".."+n.Name.Name] = true
			if n.Recv != nil {
				receiver, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*"), "[")
				names[pkg+"."+receiver+"."+n.Name.Name] = true
			}
		case *ast.TypeSpec:
			names[pkg+".."+n.Name.Name] = true
			if methods, ok := n.Type.(*ast.InterfaceType); ok {
				for _, field := range methods.Methods.List {
					for _, method := range field.Names {
						names[pkg+"."+n.Name.Name+"."+method.Name] = true
					}
				}
			}
		}
	}
}
