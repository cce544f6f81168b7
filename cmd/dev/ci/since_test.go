//go:build unix

package main

import (
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

const root = "../../.."

var loadRepository = sync.OnceValues(func() (packageGraph, error) { return loadPackages(root) })

func repositoryGraph(t *testing.T) packageGraph {
	t.Helper()
	graph, err := loadRepository()
	if err != nil {
		t.Fatal(err)
	}
	return graph
}

func repositoryFiles(t *testing.T) []string {
	t.Helper()
	if _, err := os.Stat(root + "/.git"); err != nil {
		t.Skip("not in a git repository: ", err)
	}
	out, err := output(root, "git", "ls-files", "-z", "--cached")
	if err != nil {
		t.Fatal(err)
	}
	return splitNames(out)
}

func names(sections []section) (list []string) {
	for _, s := range sections {
		list = append(list, s.name)
	}
	return list
}

// In want and not, a word that begins with "./" is a package whose tests run. Any other is a section.
func TestSincePicksWhatAChangeConcerns(t *testing.T) {
	graph := repositoryGraph(t)
	for _, c := range []struct{ file, want, not string }{
		{"internal/web/console/assets/console.js", "console scripts install dependents ./internal/web/console ./cmd/millrace", "seeds test compat ./node"},
		{"internal/web/console/assets.go", "console lint ./internal/web/console", "seeds mutants scripts ./wal"},
		{"node/shard/apply.go", "seeds beyond long-tests mutants-shard durability ./node/shard ./node/store ./sim/trial", "console test ./net/wire"},
		{"internal/iceberg/new.go", "seeds tables", "console"},
		{"wal/crash_test.go", "lint ./wal", "seeds durability install ./node"},
		{"node/shard/mutants.diff", "mutants mutants-shard", "seeds ./node/store"},
		{"node/host/keystore/testdata/server.pem", "./node/host/keystore ./internal/web", "race seeds ./wal"},
		{"docs/operations.md", "./cmd/millrace", "lint install ./node"},
		{"docs/decisions/new" + ".md", "docs", "dependents test install"},
		{"docs/alerts.yml", "alerts", "test"},
		{"docs/deploy/helm/millrace/values.yaml", "chart kubernetes", "test seeds"},
		{"cmd/internal/broker/broker.go", "durability compat upgrade", "seeds"},
		{".ci/tools/console/topics_test.go", "console lint", "test dependents"},
		{"Makefile", "test lint seeds race compat", "dependents"},
		{"go.mod", "test lint seeds race compat", "dependents"},
		{"unknown/file.py", "test scripts seeds", "dependents"},
	} {
		changed := analyze(graph, []string{c.file})
		chosen, _ := options{rotation: 1}.chooseFor(changed)
		got := names(chosen)
		for _, dir := range changed.tested {
			got = append(got, "./"+dir)
		}
		for want := range strings.FieldsSeq("quick " + c.want) {
			if !slices.Contains(got, want) {
				t.Errorf("%s: got %v, want %s too", c.file, got, want)
			}
		}
		for not := range strings.FieldsSeq(c.not) {
			if slices.Contains(got, not) {
				t.Errorf("%s: got %v, want that without %s", c.file, got, not)
			}
		}
	}
}

func TestSinceTestsTheImportersOfADeletedPackage(t *testing.T) {
	graph := packageGraph{
		"direct":    {imports: []string{"deleted"}},
		"indirect":  {imports: []string{"direct"}, testSource: "tests"},
		"in-tests":  {testImports: []string{"direct"}, testSource: "tests"},
		"unrelated": {imports: []string{"in-tests"}, testSource: "tests"},
	}
	got := analyze(graph, []string{"deleted/a.go"}).tested
	if want := []string{"in-tests", "indirect"}; !slices.Equal(got, want) {
		t.Errorf("got the tests of %v, want %v", got, want)
	}
}

// TestConcernsAreCurrent fails when a file or a section is renamed without its rule.
func TestConcernsAreCurrent(t *testing.T) {
	files, graph := repositoryFiles(t), repositoryGraph(t)
	sections := names(options{rotation: 1}.sections())
	for name, c := range concerns {
		if !slices.Contains(sections, name) {
			t.Errorf("concerns has %s, want only sections", name)
		}
		for _, pattern := range slices.Concat(c.files, c.code) {
			if !slices.ContainsFunc(files, func(file string) bool { return matchesAny([]string{pattern}, file) }) {
				t.Errorf("%s: got no file that matches %s, want one", name, pattern)
			}
		}
		if _, found := graph[c.builtFrom]; c.builtFrom != "" && !found {
			t.Errorf("%s: got no package in %s, want one", name, c.builtFrom)
		}
	}
	// These follow from the other sections, or repeat them with other flags.
	without := []string{"quick", "install", "test", "at-rest", "race-cli-all", "race-rest", "race-simulated", "hostile"}
	for _, name := range sections {
		if _, found := concerns[name]; !found && !slices.Contains(without, name) {
			t.Errorf("the section %s has no paths: want it in concerns.go", name)
		}
	}
	got := analyze(graph, files).unclaimed
	if want := []string{".ci/install", ".ci/run", ".ci/seed", "Makefile", "go.mod", "go.sum"}; !slices.Equal(got, want) {
		t.Errorf("a change to any of %v runs the whole gate, want only %v: add the others to concerns.go", got, want)
	}
}

func TestQuickNamesExistingTests(t *testing.T) {
	graph := repositoryGraph(t)
	for dir, prefixes := range quickTests {
		for _, prefix := range prefixes {
			if !strings.Contains(graph[strings.TrimPrefix(dir, "./")].testSource, "\nfunc "+prefix) {
				t.Errorf("got no test %s... in %s, want quick.go to name only existing tests", prefix, dir)
			}
		}
	}
}

// TestUpdateCoversEveryPackage compares the packages whose tests have the flag -update with the recipe of `make update`.
func TestUpdateCoversEveryPackage(t *testing.T) {
	makefile, err := fs.ReadFile(os.DirFS(root), "Makefile")
	if err != nil {
		t.Fatal(err)
	}
	_, recipe, _ := strings.Cut(string(makefile), "\nupdate:")
	recipe, _, _ = strings.Cut(recipe, "\n\n")
	for dir, p := range repositoryGraph(t) {
		// The catalog's flag rewrites expected behaviour, which is a decision and not bookkeeping.
		want := strings.Contains(p.testSource, `flag.Bool("update"`) && dir != "node/catalog"
		if got := strings.Contains(recipe, " ./"+dir+" "); got != want {
			t.Errorf("make update runs the tests of %s: got %v, want %v", dir, got, want)
		}
	}
}

func TestChangedFiles(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	c := exec.Command("sh", "-ec", `git init -q
commit() { git add -A; git -c user.name=test -c user.email=test@example.com commit -qm change; }
for name in same committed edited deleted old-name; do echo $name >$name; done
echo ignored >.gitignore
commit; git tag base
echo more >>committed; git mv old-name new-name; commit
echo more >>edited; rm deleted; touch staged ignored; git add staged; mkdir new; touch 'new/ä b'`)
	c.Dir = dir
	c.Env = []string{"PATH=" + os.Getenv("PATH")} // without the user's git configuration
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	got, err := changedFiles(dir, "base")
	want := []string{"committed", "deleted", "edited", "new-name", "new/ä b", "old-name", "staged"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q and error %v, want %q", got, err, want)
	}
	for _, revision := range []string{"unknown", "same", "--all", "base..HEAD"} {
		if got, err := changedFiles(dir, revision); err == nil {
			t.Errorf("since %s: got %q, want an error", revision, got)
		}
	}
}
