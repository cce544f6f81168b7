package main

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
)

// The compiler emits the methods of every generic type that a package can reach, even through unexported fields and
// methods. catalog.Image has many, so a path to it from the type that all commands use slows down the whole build.
func TestCommandsCannotReachTheCatalogImage(t *testing.T) {
	const cli = "millrace/cmd/millrace/internal/cli"
	list, err := goList(".", "-export", "-deps", cli)
	if err != nil {
		t.Fatal(err)
	}
	exports := map[string]string{}
	for _, p := range list {
		exports[p.ImportPath] = p.Export
	}
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	imported, err := importer.ForCompiler(token.NewFileSet(), "gc", open).Import(cli)
	if err != nil {
		t.Fatal(err)
	}
	session := imported.Scope().Lookup("Session").Type()
	if pathTo("millrace/internal/client/admin.Client", session, map[types.Type]bool{}) == nil {
		t.Error("got no path from cli.Session to admin.Client, want one: the search misses references")
	}
	if path := pathTo("millrace/node/catalog.Image", session, map[types.Type]bool{}); path != nil {
		t.Errorf("got the path %s, want none: turn one of its methods into a function", strings.Join(path, " -> "))
	}
}

// pathTo returns the named types by which from reaches the type with the given name, or nil.
func pathTo(name string, from types.Type, seen map[types.Type]bool) (path []string) {
	from = types.Unalias(from)
	if seen[from] {
		return nil
	}
	seen[from] = true
	if named, ok := from.(*types.Named); ok {
		path = []string{named.String()}
		if path[0] == name {
			return path
		}
	}
	for _, next := range referencedTypes(from) {
		if rest := pathTo(name, next, seen); rest != nil {
			return append(path, rest...)
		}
	}
	return nil
}

// referencedTypes returns the types that the declaration of a type and its methods names.
func referencedTypes(t types.Type) (all []types.Type) {
	switch t := t.(type) {
	case *types.Named:
		all = append(slices.Collect(t.TypeArgs().Types()), t.Origin().Underlying())
		for m := range t.Origin().Methods() {
			all = append(all, m.Type())
		}
	case *types.Struct:
		for f := range t.Fields() {
			all = append(all, f.Type())
		}
	case *types.Interface:
		for m := range t.Methods() {
			all = append(all, m.Type())
		}
	case *types.Signature:
		all = []types.Type{t.Params(), t.Results()}
	case *types.Tuple:
		for v := range t.Variables() {
			all = append(all, v.Type())
		}
	case *types.Map:
		all = []types.Type{t.Key(), t.Elem()}
	case interface{ Elem() types.Type }:
		all = []types.Type{t.Elem()}
	}
	return all
}
