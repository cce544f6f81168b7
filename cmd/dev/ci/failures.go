//go:build unix

package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// failureMemory remembers which sections have failed on this machine, for all clones. Each has a file with the rotation
// in which it first failed. The zero value remembers nothing.
type failureMemory struct {
	dir string
	// rotation is that of this run.
	rotation rotation
}

// openFailures returns the memory beside Go's build cache. A machine without that cache has none.
func openFailures(r rotation) failureMemory {
	cache, err := output(".", "go", "env", "GOCACHE")
	cache = strings.TrimSpace(cache)
	if err != nil || !filepath.IsAbs(cache) {
		return failureMemory{}
	}
	return failureMemory{filepath.Join(filepath.Dir(cache), "millrace", "failed-sections"), r}
}

// failedIn returns the rotation in which a section has failed, unless it has passed since.
func (m failureMemory) failedIn(name string) (r rotation, failed bool) {
	if m.dir == "" {
		return 0, false
	}
	text, err := os.ReadFile(filepath.Join(m.dir, name))
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 32)
	return rotation(n), err == nil && n > 0
}

// record notes a section's result. Only sections of a turn need that: all others run whenever their mode does.
// An error is printed and changes no verdict, since a machine may have a read-only cache.
func (m failureMemory) record(s section, failed bool, out io.Writer) {
	if m.dir == "" || s.turns == nil {
		return
	}
	path := filepath.Join(m.dir, s.name)
	var err error
	_, known := m.failedIn(s.name)
	if !failed {
		err = os.Remove(path)
	} else if !known {
		err = errors.Join(os.MkdirAll(m.dir, 0o755), os.WriteFile(path, fmt.Appendln(nil, m.rotation), 0o644))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(out, "the result of %s is not remembered: %v\n", s.name, err)
	}
}

// repeat gives the chosen sections that have failed the samples with which they did, unless the caller has chosen the
// rotation. For a gate it also adds the failed sections of other turns.
func (m failureMemory) repeat(o options, chosen, leftOut []section, gate bool, out io.Writer) (run, omitted []section) {
	run, omitted = slices.Clone(chosen), slices.Clone(leftOut)
	all := o.sections()
	for i, s := range all {
		r, failed := m.failedIn(s.name)
		if !failed {
			continue
		}
		earlier := o
		earlier.rotation = r
		same := func(other section) bool { return other.name == s.name }
		switch at := slices.IndexFunc(run, same); {
		case at >= 0 && !o.chosenRotation:
			run[at] = earlier.sections()[i]
		case at < 0 && gate:
			// In a gate the two lists divide all sections, so the position follows from those that are left out.
			omittedBefore := slices.IndexFunc(omitted, same)
			run = slices.Insert(run, i-omittedBefore, earlier.sections()[i])
			omitted = slices.Delete(omitted, omittedBefore, omittedBefore+1)
		default:
			continue
		}
		fmt.Fprintf(out, "%s failed on this machine in rotation %d, and runs as it did then (%s)\n",
			s.name, r, filepath.Join(m.dir, s.name))
	}
	return run, omitted
}
