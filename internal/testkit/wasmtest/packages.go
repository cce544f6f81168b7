package wasmtest

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// Package is a package with tests.
type Package struct {
	ImportPath, Name, Dir string
	// ModulePath and ModuleDir are those of its module.
	ModulePath, ModuleDir string
}

// withCgo makes go list report the files that need cgo, which a guest's build leaves out.
var withCgo = []string{"CGO_ENABLED=1"}

// Find returns the packages that match the go command's patterns and have tests.
func (t *Tool) Find(ctx context.Context, patterns ...string) ([]Package, error) {
	all, err := t.list(ctx, withCgo, append([]string{"-find", "--"}, patterns...)...)
	if err != nil {
		return nil, err
	}
	var packages []Package
	for _, p := range all {
		if len(p.TestGoFiles)+len(p.XTestGoFiles) == 0 {
			continue
		}
		if p.Module == nil || !p.Module.Main {
			return nil, fmt.Errorf("%s is not a package of the module in the current directory", p.ImportPath)
		}
		packages = append(packages, Package{p.ImportPath, p.Name, p.Dir, p.Module.Path, p.Module.Dir})
	}
	return packages, nil
}

// Excluded returns the test files that `go test` would compile on this machine, and that the build constraints of a
// guest leave out. Each is named by its package's import path.
func (t *Tool) Excluded(ctx context.Context, patterns ...string) ([]string, error) {
	host := slices.Concat(withCgo, []string{"GOOS=" + runtime.GOOS, "GOARCH=" + runtime.GOARCH})
	args := append([]string{"-e", "-find", "--"}, patterns...)
	onHost, err := t.list(ctx, host, args...)
	if err != nil {
		return nil, err
	}
	inGuest, err := t.list(ctx, withCgo, args...)
	included := testFiles(inGuest)
	return slices.DeleteFunc(testFiles(onHost), func(file string) bool { return slices.Contains(included, file) }), err
}

func testFiles(packages []listed) (files []string) {
	for _, p := range packages {
		for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			files = append(files, p.ImportPath+"/"+name)
		}
	}
	return files
}

// CgoUsers returns the packages with cgo that a package's tests depend on, each as a chain of imports.
func (t *Tool) CgoUsers(ctx context.Context, p Package) ([]string, error) {
	all, err := t.list(ctx, withCgo, "-e", "-deps", "-test", "--", p.ImportPath)
	if err != nil {
		return nil, err
	}
	// go list names a package before all that import it, so the last importer is the nearest to the tests.
	importer := map[string]string{}
	for _, l := range all {
		for _, imported := range l.Imports {
			if from := plainPath(l.ImportPath); from != plainPath(imported) && from != p.ImportPath+".test" {
				importer[plainPath(imported)] = from
			}
		}
	}
	var chains []string
	for _, l := range all {
		if l.Standard || len(l.CgoFiles) == 0 {
			continue
		}
		chain := []string{plainPath(l.ImportPath)}
		for at := chain[0]; at != p.ImportPath && importer[at] != "" && !slices.Contains(chain, importer[at]); {
			at = importer[at]
			chain = append(chain, at)
		}
		chains = append(chains, strings.Join(chain, ", imported by "))
	}
	slices.Sort(chains)
	return slices.Compact(chains), nil
}

// plainPath removes the name of the test from the import path of a package that is compiled for one.
func plainPath(listed string) string {
	path, _, _ := strings.Cut(listed, " ")
	return path
}
