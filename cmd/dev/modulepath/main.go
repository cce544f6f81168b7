// Command modulepath gives the module another import path, such as the public one under which `go get` finds it:
//
//	make module-path TO=example.com/owner/millrace
//
// It rewrites the files that git tracks: go.mod files, imports, planted bugs, build flags and pages. The
// binary, its directories and the names in its output stay "millrace". It needs a clean working tree, so that
// `git diff` shows the change and `git checkout .` undoes it.
package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/format"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

func main() {
	if len(os.Args) != 2 || os.Args[1] == "" {
		fmt.Fprintln(os.Stderr, "usage: make module-path TO=example.com/owner/millrace")
		os.Exit(2)
	}
	changed, err := rename(".", os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "modulepath:", err)
		os.Exit(1)
	}
	fmt.Printf("changed %d files. Run `make test`, and commit them.\n", changed)
	fmt.Println("Once the module is published, docs/clients.md and docs/testing.md can use `go get` instead of a replace directive.")
}

// validPath matches a host name and path elements. The last one names the root package for readers and tools.
var validPath = regexp.MustCompile(`^[a-z0-9][a-z0-9-]*(\.[a-z0-9-]+)+(/[A-Za-z0-9_][A-Za-z0-9_.-]*)*/millrace$`)

// rename changes the path of the module in root, and returns the number of files that it has changed.
func rename(root, to string) (changed int, err error) {
	if !validPath.MatchString(to) {
		return 0, fmt.Errorf("%q is not like example.com/owner/millrace: a host name first, and millrace last", to)
	}
	status, err := output(root, "git", "status", "--porcelain", "--untracked-files=no")
	if err != nil {
		return 0, err
	}
	if status != "" {
		return 0, errors.New("the working tree has changes: commit or discard them first")
	}
	from, err := output(root, "go", "list", "-m")
	if err != nil {
		return 0, err
	}
	names, err := output(root, "git", "ls-files", "-z")
	if err != nil {
		return 0, err
	}
	files := strings.Split(strings.TrimSuffix(names, "\x00"), "\x00")
	r := newRewriter(from, to, files)
	for _, name := range files {
		differs, err := rewriteFile(filepath.Join(root, name), r)
		if err != nil {
			return changed, err
		}
		if differs {
			changed++
		}
	}
	return changed, nil
}

func rewriteFile(name string, r *rewriter) (differs bool, err error) {
	old, err := os.ReadFile(name)
	if err != nil || bytes.IndexByte(old, 0) >= 0 { // test data that old releases wrote stays as it is
		return false, err
	}
	text := r.rewrite(old)
	if bytes.Equal(text, old) {
		return false, nil
	}
	if strings.HasSuffix(name, ".go") {
		if text, err = format.Source(text); err != nil {
			return false, fmt.Errorf("%s: %w", name, err)
		}
	}
	return true, os.WriteFile(name, text, 0o644) // an existing file keeps its mode
}

func output(dir string, command ...string) (string, error) {
	c := exec.Command(command[0], command[1:]...)
	c.Dir, c.Stderr = dir, os.Stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(command, " "), err)
	}
	return strings.TrimSpace(string(out)), nil
}
