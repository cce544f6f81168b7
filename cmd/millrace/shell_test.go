//go:build unix

package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"millrace/cmd/internal/children"
	"millrace/net/ports"
)

// tourStep is a command of a page, what it prints there, and the heading above it.
type tourStep struct{ command, output, heading string }

// readTour takes the commands out of a page, up to a heading: the lines that begin with a prompt.
func readTour(t *testing.T, page, end string) []tourStep {
	t.Helper()
	text, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	var steps []tourStep
	inside, heading := false, ""
	for line := range strings.Lines(string(text)) {
		command, prompt := strings.CutPrefix(line, "$ ")
		switch {
		case strings.HasPrefix(line, "```"):
			inside = !inside
		case strings.HasPrefix(line, "## "):
			heading = strings.TrimSpace(line[3:])
		case inside && prompt:
			steps = append(steps, tourStep{command: strings.TrimSpace(command), heading: heading})
		case inside && len(steps) > 0:
			steps[len(steps)-1].output += line
		}
		if heading == end {
			return steps
		}
	}
	t.Fatalf("%s has no heading %q", page, end)
	return nil
}

// freePorts finds so many free ports in a row.
func freePorts(t *testing.T, n int) int {
	t.Helper()
	var above []int
	for i := 1; i < n; i++ {
		above = append(above, i)
	}
	first, err := ports.Claim(above...)
	if err != nil {
		t.Fatal(err)
	}
	return first
}

// writeScript creates an executable bash script, and its directory.
func writeScript(t *testing.T, name, script string) {
	t.Helper()
	noError(t, os.MkdirAll(filepath.Dir(name), 0o755))
	syscall.ForkLock.RLock() // a process that another test forks now would hold the file open, and running it would fail
	defer syscall.ForkLock.RUnlock()
	noError(t, os.WriteFile(name, []byte("#!/usr/bin/env bash\n"+script+"\n"), 0o755))
}

// selfScript returns a script that runs this binary as millrace.
func selfScript(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	noError(t, err)
	return fmt.Sprintf(`%s=1 exec '%s' "$@"`, mainVariable, self)
}

// shell is a bash into which a test types. It ends with all that it has started when the test does.
type shell struct {
	t         *testing.T
	group     *children.Group
	in        io.Writer
	out, errs written
	entered   int
}

func startShell(t *testing.T, dir string, env ...string) *shell {
	t.Helper()
	sh, c := &shell{t: t, group: children.Of(t)}, exec.Command("bash")
	c.Dir, c.Env = dir, append(os.Environ(), env...)
	c.Stdout, c.Stderr = &sh.out, &sh.errs
	sh.group.Add(c)
	var err error
	sh.in, err = c.StdinPipe()
	noError(t, err)
	if err := c.Start(); err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() {
		sh.group.Kill()
		c.Wait()
		if t.Failed() {
			t.Logf("the shell printed:\n%s%s", sh.out.String(), sh.errs.String())
		}
	})
	return sh
}

// entry is a command that was typed into a shell.
type entry struct {
	sh    *shell
	begin int
	// end matches the line that the shell prints when the command has returned, with its exit status.
	end *regexp.Regexp
}

// enter types a command, and does not wait for it.
func (sh *shell) enter(command string) entry {
	sh.t.Helper()
	sh.entered++
	e := entry{sh, len(sh.out.String()), regexp.MustCompile(fmt.Sprintf(`@@ %d (\d+)\n`, sh.entered))}
	_, err := fmt.Fprintf(sh.in, "%s\necho @@ %d $?\n", command, sh.entered)
	noError(sh.t, err)
	return e
}

// status returns the exit status, or "" while the command runs.
func (e entry) status() string {
	if m := e.end.FindStringSubmatch(e.sh.out.String()[e.begin:]); m != nil {
		return m[1]
	}
	return ""
}

func (e entry) returned() bool { return e.status() != "" }

// printed returns the shell's standard output since the command was typed.
func (e entry) printed() string { return e.end.ReplaceAllString(e.sh.out.String()[e.begin:], "") }

// run types a command that must succeed, and returns its output.
func (sh *shell) run(command string) string {
	sh.t.Helper()
	e := sh.enter(command)
	eventually(sh.t, command, e.returned)
	if e.status() != "0" {
		sh.t.Fatalf("%s: got exit status %s, want 0", command, e.status())
	}
	return e.printed()
}
