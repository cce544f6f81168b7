package children

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Group is a set of processes that end together.
type Group struct {
	watchdog
	// reports is the directory in which the race detector writes a file for each process that has a race.
	reports string
}

// Open returns an empty group. The caller must close it.
func Open() (*Group, error) {
	dir, err := os.MkdirTemp("", "millrace-races-")
	if err != nil {
		return nil, err
	}
	g := &Group{reports: dir}
	if err := g.start(); err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	return g, nil
}

// Of returns a group that is closed when the test ends, and fails the test if one of its processes had a data race.
func Of(t testing.TB) *Group {
	t.Helper()
	g, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	return g
}

// Add makes a command a member of the group once it starts. Call it after setting the command's Env.
func (g *Group) Add(c *exec.Cmd) {
	// A file, unlike standard error, also gets the reports of descendants whose output a script has redirected.
	options := fmt.Sprintf("GORACE=halt_on_error=1 atexit_sleep_ms=0 log_path='%s'", filepath.Join(g.reports, "race"))
	c.Env = append(c.Environ(), options)
	g.join(c)
}

// Close kills the group's processes, and returns their race reports as an error.
func (g *Group) Close() error {
	g.Kill()
	files, err := os.ReadDir(g.reports)
	for _, file := range files {
		report, unread := os.ReadFile(filepath.Join(g.reports, file.Name()))
		err = errors.Join(err, unread, fmt.Errorf("a child process has a data race:\n%s", report))
	}
	return errors.Join(err, os.RemoveAll(g.reports))
}
