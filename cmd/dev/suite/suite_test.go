package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../.."

// goList returns the lines that go list prints in the repository.
func goList(t *testing.T, args ...string) []string {
	t.Helper()
	c := exec.Command("go", append([]string{"list"}, args...)...)
	c.Dir = root
	out, err := c.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
}

// runner returns whether go test runs a test with the arguments of a suite.
func runner(t *testing.T, suite string, packages []testPackage) func(dir, test string) bool {
	t.Helper()
	s, err := selectTests(suite, packages)
	if err != nil {
		t.Fatal(err)
	}
	filter := regexp.MustCompile(s.filter)
	return func(dir, test string) bool {
		passes := s.filter == "" || filter.MatchString(test) == (s.filterFlag == "run")
		return passes && slices.Contains(s.packages, dir)
	}
}

func TestShortAndRestMakeAll(t *testing.T) {
	packages, err := loadPackages(root, "./...", "")
	if err != nil {
		t.Fatal(err)
	}
	inAll, inShort, inRest := runner(t, "all", packages), runner(t, "short", packages), runner(t, "rest", packages)
	module := goList(t, "-m")[0]
	inBinary := goList(t, "-deps", "./cmd/millrace")
	for _, p := range packages {
		for _, test := range p.tests {
			complete := inShort(p.dir, test) && !slices.Contains(p.shortened, test)
			if !inAll(p.dir, test) || (!complete && !inRest(p.dir, test)) {
				t.Errorf("%s %s: got no complete run in the gate or in test-all, want one in each", p.dir, test)
			}
		}
		isProduct := !isTool(p.dir) || slices.Contains(inBinary, module+"/"+p.dir)
		tested := slices.ContainsFunc(p.tests, func(test string) bool { return inShort(p.dir, test) })
		if isProduct && p.tests != nil && !tested {
			t.Errorf("%s: got no test in the short suite, want some for each package of the product", p.dir)
		}
		for _, prefix := range samples[p.dir] {
			named := func(test string) bool { return strings.HasPrefix(test, prefix) && inShort(p.dir, test) }
			if !slices.ContainsFunc(p.tests, named) {
				t.Errorf("%s: got no test %s... in the short suite, want one for each name of its sample", p.dir, prefix)
			}
		}
	}
}

func TestOnlyTestFilesDependOnShort(t *testing.T) {
	for _, file := range goList(t, "-f", `{{range .GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}`, "./...") {
		f, err := parser.ParseFile(token.NewFileSet(), filepath.FromSlash(file), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for n := range ast.Preorder(f) {
			if dependsOnShort(n) {
				t.Errorf("%s depends on -short: want that only in test files, where findTests sees it", file)
			}
		}
	}
}

func TestFindTests(t *testing.T) {
	const common = `package p
func TestPlain(t *testing.T) { short := 1; _ = short }
func TestDirect(t *testing.T) { if testing.Short() { t.Skip() } }
func TestThroughTable(t *testing.T) { cases[0]() }
var cases = []func(){func() { world{}.seeds() }}
func (world) seeds() bool { return testing.Short() }
func TestProperty(t *testing.T) { rapid.Check(t, nil) }
func Example() {}
`
	all := []string{"TestPlain", "TestDirect", "TestThroughTable", "TestProperty", "Example"}
	for more, want := range map[string][]string{
		"func TestMain(m *testing.M) {}":                  all[1:4],
		"func TestMain(m *testing.M) { testing.Short() }": all,
	} {
		f, err := parser.ParseFile(token.NewFileSet(), "p_test.go", common+more, 0)
		if err != nil {
			t.Fatal(err)
		}
		tests, shortened := findTests([]*ast.File{f})
		if !slices.Equal(tests, all) || !slices.Equal(shortened, want) {
			t.Errorf("with %s: got %v, of which %v are shortened; want %v and %v", more, tests, shortened, all, want)
		}
	}
}

func TestProgressShowsOnlyFailures(t *testing.T) {
	const lines = `{"Action":"output","Package":"a","Test":"TestGood","Output":"noise\n"}
{"Action":"pass","Package":"a","Test":"TestGood"}
{"Action":"skip","Package":"a","Test":"TestSlow"}
{"Action":"pass","Package":"a","Elapsed":1.5}
{"Action":"output","Package":"b","Test":"TestBad/sub","Output":"got 1, want 2\n"}
{"Action":"fail","Package":"b","Test":"TestBad/sub"}
{"Action":"fail","Package":"b","Test":"TestBad"}
{"Action":"output","Package":"b","Test":"TestHangs","Output":"panic: test timed out\n"}
{"Action":"fail","Package":"b"}
{"Action":"build-output","Output":"c.go:1: undefined: x\n"}
{"Action":"fail","Package":"c"}
no JSON
`
	const want = `skipped: a TestSlow
[  1/4] ok   a 1.5s
got 1, want 2
panic: test timed out
[  2/4] FAIL b 0.0s
c.go:1: undefined: x
[  3/4] FAIL c 0.0s
no JSON
3 of 4 packages finished in 0s
packages that failed: b c
1 passed, 2 failed, 1 skipped
`
	var got strings.Builder
	p, events := &progress{out: &got, total: 4, namesSkips: true}, make(chan event)
	go readEvents(strings.NewReader(lines), events)
	for e := range events {
		p.handle(e)
	}
	p.printSummary(0)
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}
