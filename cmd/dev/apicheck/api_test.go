package main

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "add new declarations to api/next.txt")

const root = "../../.."

func readLines(t *testing.T, file string) []string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' })
}

func TestAPIOnlyGrows(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles the public packages")
	}
	packages, err := load(root)
	if err != nil {
		t.Fatal(err)
	}
	current, listed := list(packages), map[string]bool{}
	files, _ := filepath.Glob(root + "/api/*.txt")
	for _, file := range files {
		for _, line := range readLines(t, file) {
			listed[line] = true
			if _, found := slices.BinarySearch(current, line); !found {
				t.Errorf("removed or changed, but promised by api/%s: %s", filepath.Base(file), line)
			}
		}
	}
	added := slices.DeleteFunc(current, func(line string) bool { return listed[line] })
	if *update {
		next := append(readLines(t, root+"/api/next.txt"), added...)
		slices.Sort(next)
		if err := os.WriteFile(root+"/api/next.txt", []byte(strings.Join(next, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for _, line := range added {
		t.Errorf("not listed; move it below internal/, or run go test ./cmd/dev/apicheck -update: %s", line)
	}
}

type importOne struct{ *types.Package }

func (i importOne) Import(string) (*types.Package, error) { return i.Package, nil }

func check(t *testing.T, path, source string, imported *types.Package) *types.Package {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, "p.go", source, 0)
	if err != nil {
		t.Fatal(err)
	}
	p, err := (&types.Config{Importer: importOne{imported}}).Check(path, fset, []*ast.File{f}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestListingSurvivesAMoveBehindAnAlias(t *testing.T) {
	const declarations = `
type base struct{ Promoted int }
func (*base) Close() error { return nil }
type T struct { base; Next *T; hidden int }
func (T) Each(f func(t T), more ...string) {}
type I interface{ Get() (t T, ok bool) }`
	want := []string{
		"pkg p, func New() *T",
		"pkg p, method (*T) Close() error",
		"pkg p, method (T) Each(func(T), ...string)",
		"pkg p, type I interface { Get }",
		"pkg p, type I interface, Get() (T, bool)",
		"pkg p, type T struct",
		"pkg p, type T struct, Next *T",
		"pkg p, type T struct, Promoted int",
	}
	core := check(t, "p/internal/core", "package core"+declarations, nil)
	for name, p := range map[string]*types.Package{
		"declared": check(t, "p", "package p"+declarations+"\nfunc New() *T { return nil }", nil),
		"moved":    check(t, "p", `package p; import "p/internal/core"; type T = core.T; type I = core.I; func New() *core.T { return nil }`, core),
	} {
		if got := list([]*types.Package{p}); !slices.Equal(got, want) {
			t.Errorf("%s: got\n%s\nwant\n%s", name, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}
