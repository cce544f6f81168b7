package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const public = "example.com/owner/millrace"

// In these lines, § must be replaced and % must not. Both stand for the old path.
func TestOnlyImportPathsChange(t *testing.T) {
	r := newRewriter("millrace", public, []string{"node/a.go", "wal/a.go", "cmd/b/a.go", ".ci/tools/a.go", "docs/a.md"})
	for _, line := range []string{
		`	"§"`, `import "§"`, `	broker "§"`, `	return "%"`, `+	"§/wal"`, `module §`, `module §/tools`, `	§ v0.0.0`, `replace § => ../..`,
		`go mod edit -require=§@v0.0.0 -replace=§=../%`, `const module = "§/"`, `"§/wal_test [§/wal.test]"`,
		`-gcflags=§/cmd/%/internal/...cmd=-l`,
		`	Use: "%",`, `	"%",`, `filepath.Join(cache, "%")`, `/etc/%/node-1.pem`, `%/profiles.json`, `% start`,
		`b, err := %.Start(ctx, %.Options{})`, `%/docs`, `%@PROJECT.iam.gserviceaccount.com`,
	} {
		old := strings.NewReplacer("§", "millrace", "%", "millrace").Replace(line) + "\r\n"
		want := strings.NewReplacer("§", public, "%", "millrace").Replace(line) + "\r\n"
		if got := string(r.rewrite([]byte(old))); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestInvalidPathsAreRefused(t *testing.T) {
	for _, to := range []string{"millrace", "https://example.com/millrace", "example.com/other", "example.com/a b/millrace"} {
		if _, err := rename(t.TempDir(), to); err == nil || !strings.Contains(err.Error(), "is not like") {
			t.Errorf("%s: got error %v, want a refusal of the path", to, err)
		}
	}
}

// TestRenamedRepository renames a copy of the repository. Every import must then resolve, the planted bugs must apply,
// and the tools that know the module's path must pass their tests. It compiles no broker, which would take minutes.
func TestRenamedRepository(t *testing.T) {
	if testing.Short() {
		t.Skip("copies the repository")
	}
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		t.Skip("not in a git repository: ", err)
	}
	dir := t.TempDir()
	run := func(script string) {
		t.Helper()
		c := exec.Command("bash", "-euo", "pipefail", "-c", script, root)
		c.Dir, c.Env = dir, append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
	}
	run(`git -C "$0" ls-files -z -co --exclude-standard | tar -C "$0" --null --ignore-failed-read -T - -c | tar x
git init -q; git add -A; git -c user.name=test -c user.email=test@example.com -c gc.auto=0 commit -qm copy`)
	if _, err := rename(dir, public); err != nil {
		t.Fatal(err)
	}
	if _, err := rename(dir, "example.com/second/millrace"); err == nil {
		t.Error("with uncommitted changes: got no error, want a refusal")
	}
	run(`test "$(go list -m)" = ` + public + `
go list -deps -test ./... >/dev/null
go mod edit -json .ci/tools/go.mod | grep -c '"Path": "` + public + `"' | grep -x 2
go run ./cmd/internal/plant build/planted
go list -tags mutants -overlay build/planted/overlay.json -deps ./cmd/millrace >/dev/null
go test -vet=off ./cmd/dev/hostcheck -run 'Imports|Clients|WorldsApart|Binary|Level'`)
}
