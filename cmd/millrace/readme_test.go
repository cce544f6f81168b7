//go:build unix

package main

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var readmeBuilds = flag.Bool("readme.build", false, "run the make and go commands of the README and the tour, instead of using this binary")

// readmeStatus has the commands that do not exit with 0.
var readmeStatus = map[string]string{"kill -9 ": "137", "curl -N ": "28"}

// readmeWords has what commands must print whose output the page does not show, or shows only in part.
var readmeWords = map[string]string{
	"millrace consume invoices ":      `{"total":7}`,
	"curl 'localhost:9644/t/invoices": `"offset":1`,
	"curl localhost:9644/t/invoices":  `{"total":3}`,
	"make build/millrace-mutants ":    "Check D2 failed: a record is durable on a majority",
}

// TestReadme types the commands of the README, and then those of the tour, into one shell from top to bottom. It checks their
// exit status, their output, and that git ignores all that they create. It differs from a reader in this:
//   - Ports are replaced by free ones. Where a command names none, the environment does.
//   - After a command that starts brokers, it waits until they listen.
//   - Without -readme.build, which the section readme sets, make and go run give this binary, and the planted bug is left out.
//   - It leaves out `make test`, which runs the tests, DuckDB, which `make tables` checks, and Docker, which `make containers` does.
//   - It leaves out `millrace sim test`, whose failure .ci/go-chaos checks.
func TestReadme(t *testing.T) {
	if testing.Short() {
		t.Skip("the simulator is slow under the race detector")
	}
	t.Parallel()
	for _, tool := range []string{"curl", "git", "kcat"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skip(err)
		}
	}
	r := newReader(t)
	untracked := fmt.Sprintf("git --git-dir '%s' --work-tree . ls-files --others --exclude-standard", r.gitDir)
	before := r.sh.run(untracked)
	for _, page := range []struct {
		name        string
		minCommands int
	}{{"README.md", 7}, {"docs/tour.md", 30}} {
		steps := readmeSteps(t, page.name)
		if len(steps) < page.minCommands {
			t.Errorf("%s: got %d commands, want at least %d", page.name, len(steps), page.minCommands)
		}
		for _, step := range steps {
			if !leftOut(step.command) {
				r.follow(step)
			}
		}
		if running := r.sh.run("jobs -r"); running != "" {
			t.Errorf("%s: got the jobs %s at the end, want none", page.name, running)
		}
	}
	for name := range strings.Lines(r.sh.run(untracked)) {
		if !strings.Contains(before, name) {
			t.Errorf("git add -A would take %s, want it ignored", strings.TrimSpace(name))
		}
	}
	if sql := r.sh.run("cat lake.sql"); !strings.Contains(sql, "ATTACH") {
		t.Errorf("got %q in lake.sql, want DuckDB's ATTACH statement", sql)
	}
}

func leftOut(command string) bool {
	if strings.HasPrefix(command, "make build/millrace-mutants") {
		return !*readmeBuilds
	}
	return slices.ContainsFunc([]string{"make test", "duckdb ", "docker ", "millrace sim test "}, func(p string) bool {
		return strings.HasPrefix(command, p)
	})
}

// readmeSteps returns the lines of sh blocks, and the lines with a prompt. Any other block must be a synopsis.
func readmeSteps(t *testing.T, page string) (steps []tourStep) {
	t.Helper()
	placeholder := regexp.MustCompile(`\b(DIR|HOST|your-service)\b`)
	for _, m := range regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```").FindAllStringSubmatch(pageText(t, page), -1) {
		language, block := m[1], m[2]
		switch {
		case language == "sh":
			for line := range strings.Lines(block) {
				steps = append(steps, tourStep{command: strings.TrimSpace(line), output: anyOutput})
			}
		case strings.HasPrefix(block, "$ "):
			for _, text := range regexp.MustCompile(`(?m)^\$ `).Split(block, -1)[1:] {
				command, output, _ := strings.Cut(text, "\n")
				steps = append(steps, tourStep{command: command, output: output})
			}
		case !placeholder.MatchString(block):
			t.Errorf("got a block that is not run:\n%swant prompts, the language sh, or a placeholder", block)
		}
	}
	return steps
}

// anyOutput stands for the output of a command in a block without prompts.
const anyOutput = "..."

// reader is a shell in a directory that stands for a clone.
type reader struct {
	t      *testing.T
	sh     *shell
	mapped *strings.Replacer
	gitDir string
}

func newReader(t *testing.T) *reader {
	dir, bin := t.TempDir(), t.TempDir()
	if *readmeBuilds {
		copyCheckout(t, dir)
	} else {
		noError(t, os.WriteFile(filepath.Join(dir, ".gitignore"), []byte(pageText(t, ".gitignore")), 0o644))
		writeScript(t, filepath.Join(bin, "built"), selfScript(t))
		writeScript(t, filepath.Join(bin, "make"), `[ "$*" = build ] && mkdir -p build && cp "${0%/*}/built" build/millrace`)
		writeScript(t, filepath.Join(bin, "go"), `[ "$1 $2" = "run ./cmd/millrace" ] && shift 2 && exec built "$@"`)
	}
	var pairs []string
	for _, row := range [][]int{{9092}, {9644}, {9192, 9193, 9194}, {9744, 9745, 9746}} {
		first := freePorts(t, len(row))
		for i, port := range row {
			pairs = append(pairs, fmt.Sprint(":", port), fmt.Sprint(":", first+i))
		}
	}
	ports := strings.NewReplacer(pairs...)
	brokers := ports.Replace("MILLRACE_BROKERS=127.0.0.1:9092")
	pairs = append(pairs, "unset MILLRACE_BROKERS", "export "+brokers,
		"millrace secure init", ports.Replace("unset MILLRACE_LISTEN; millrace secure init --nodes 1@localhost:9092"))
	r := &reader{t: t, mapped: strings.NewReplacer(pairs...), gitDir: t.TempDir()}
	r.sh = startShell(t, dir, brokers, ports.Replace("MILLRACE_LISTEN=127.0.0.1:9092"), ports.Replace("MILLRACE_HTTP=127.0.0.1:9644"),
		"PATH="+bin+":"+os.Getenv("PATH"))
	// The trap keeps the shell alive through Ctrl-C, as an interactive one is.
	r.sh.run(fmt.Sprintf("trap : INT; unset %s; git init -q --bare '%s'", mainVariable, r.gitDir))
	return r
}

// copyCheckout copies the files that git knows or would add.
func copyCheckout(t *testing.T, dir string) {
	names, err := exec.Command("git", "-C", "../..", "ls-files", "--cached", "--others", "--exclude-standard").Output()
	noError(t, err)
	for name := range strings.FieldsFuncSeq(string(names), func(r rune) bool { return r == '\n' }) {
		data, err := fs.ReadFile(os.DirFS("../.."), name)
		if os.IsNotExist(err) {
			continue // removed, and not yet committed
		}
		noError(t, err)
		noError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		noError(t, os.WriteFile(filepath.Join(dir, name), data, 0o644))
	}
}

// follow types a command, waits for it, and checks the result.
func (r *reader) follow(step tourStep) {
	r.t.Helper()
	began, e := time.Now(), r.sh.enter(r.mapped.Replace(step.command))
	brokers := max(1, strings.Count(step.output, " listening on "))
	listening := func() bool { return strings.Count(e.printed(), " listening on ") >= brokers }
	if strings.HasPrefix(step.command, "make ") || strings.HasPrefix(step.command, "go ") {
		for !e.returned() && !listening() { // a compiler takes as long as it takes
			time.Sleep(10 * time.Millisecond)
		}
	}
	wantStatus := lookUp(readmeStatus, step.command, "0")
	switch {
	case strings.Contains(step.command, "Ctrl-C"):
		if !listening() {
			r.t.Fatalf("%s: got exit status %s, want a broker", step.command, e.status())
		}
		noError(r.t, r.sh.group.Interrupt())
		eventually(r.t, step.command, e.returned)
		return // go run reports the interrupt as a failure
	case strings.HasSuffix(step.command, "&"):
		eventually(r.t, step.command, listening)
	}
	eventually(r.t, step.command, e.returned)
	got := e.printed()
	if words := lookUp(readmeWords, step.command, ""); !strings.Contains(got, words) {
		r.t.Fatalf("%s\nprints:\n%s\nwant %s in it", step.command, got, words)
	}
	if e.status() != wantStatus {
		r.t.Fatalf("%s: got exit status %s, want %s", step.command, e.status(), wantStatus)
	}
	want := r.mapped.Replace(step.output)
	isShown := !strings.HasPrefix(want, anyOutput) && !strings.HasPrefix(step.command, "make ") // make prints its commands
	if isShown && !slices.Equal(shape(step.command, got), shape(step.command, want)) {
		r.t.Fatalf("%s\nprints:\n%s\nthe page has:\n%s", step.command, got, want)
	}
	r.t.Logf("%5.1fs %s", time.Since(began).Seconds(), step.command)
}

// lookUp returns the value whose key begins the command.
func lookUp(values map[string]string, command, otherwise string) string {
	for prefix, value := range values {
		if strings.HasPrefix(command, prefix) {
			return value
		}
	}
	return otherwise
}

// shape returns the lines of a command's output without what differs between runs or builds: directories, ids, the
// numbers of a table, the simulator's figures, and the order in which brokers start.
func shape(command, output string) (lines []string) {
	output = regexp.MustCompile(`data in \S*/(millrace-)`).ReplaceAllString(output, "data in $1")
	switch {
	case strings.Contains(command, " describe"):
		output = regexp.MustCompile(`id \S{22}`).ReplaceAllString(output, "id ID")
		output = regexp.MustCompile(`\[[0-9 ]+\]|[0-9]+`).ReplaceAllString(output, "N")
	case strings.Contains(command, " sim "):
		output = regexp.MustCompile(`(faults:|trace hash) .*|[0-9][0-9.a-z]*`).ReplaceAllString(output, "$1 N")
	}
	for line := range strings.Lines(output) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	if strings.HasSuffix(command, "&") {
		slices.Sort(lines)
	}
	return lines
}
