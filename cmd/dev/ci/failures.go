//go:build unix

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// cases are the inputs that select what a section checks.
type cases struct {
	rotation rotation
	seed     uint64
}

// failureMemory remembers which sections have failed on this machine, for all clones. Each has a file with the cases
// with which it first failed. The zero value remembers nothing.
type failureMemory struct {
	dir string
	// current are the cases of this run.
	current cases
}

// openFailures returns the memory beside Go's build cache. A machine without that cache has none. Nor has explore,
// whose cases a gate cannot repeat.
func openFailures(o options) failureMemory {
	cache, err := output(".", "go", "env", "GOCACHE")
	cache = strings.TrimSpace(cache)
	if err != nil || !filepath.IsAbs(cache) || o.mode == exploreMode {
		return failureMemory{}
	}
	return failureMemory{filepath.Join(filepath.Dir(cache), "millrace", "failed-sections"), cases{o.rotation, o.seed}}
}

// failedWith returns the cases with which a section has failed, unless it has passed with them since.
func (m failureMemory) failedWith(name string) (c cases, failed bool) {
	if m.dir == "" {
		return c, false
	}
	text, err := os.ReadFile(filepath.Join(m.dir, name))
	if err != nil {
		return c, false
	}
	_, err = fmt.Sscan(string(text), &c.rotation, &c.seed)
	return c, err == nil && c.rotation > 0
}

// record notes a section's result. Only sections of a turn need that: all others run whenever their mode does.
// An error is printed and changes no verdict, since a machine may have a read-only cache.
func (m failureMemory) record(s section, failed bool, out io.Writer) {
	if m.dir == "" || s.turns == nil {
		return
	}
	path := filepath.Join(m.dir, s.name)
	earlier, known := m.failedWith(s.name)
	sameCases := s.repeats != nil || earlier == m.current
	var err error
	switch {
	case failed && !known:
		text := fmt.Appendln(nil, m.current.rotation, m.current.seed)
		err = errors.Join(os.MkdirAll(m.dir, 0o755), os.WriteFile(path, text, 0o644))
	case !failed && known && sameCases:
		err = os.Remove(path)
	}
	if err != nil {
		fmt.Fprintf(out, "the result of %s is not remembered: %v\n", s.name, err)
	}
}

// repeat gives the chosen sections that have failed the cases with which they did, unless the caller has chosen the
// cases. For a gate it also adds the failed sections of other turns.
func (m failureMemory) repeat(o options, chosen, leftOut []section, gate bool, out io.Writer) (run, omitted []section) {
	run, omitted = slices.Clone(chosen), slices.Clone(leftOut)
	for i, s := range o.sections() {
		c, failed := m.failedWith(s.name)
		if !failed {
			continue
		}
		earlier := o
		earlier.rotation, earlier.seed = c.rotation, c.seed
		again := earlier.sections()[i]
		again.repeats = &c
		same := func(other section) bool { return other.name == s.name }
		switch at := slices.IndexFunc(run, same); {
		case at >= 0 && !o.chosenCases:
			run[at] = again
		case at < 0 && gate:
			// In a gate the two lists divide all sections, so the position follows from those that are left out.
			omittedBefore := slices.IndexFunc(omitted, same)
			run = slices.Insert(run, i-omittedBefore, again)
			omitted = slices.Delete(omitted, omittedBefore, omittedBefore+1)
		default:
			continue
		}
		fmt.Fprintf(out, "%s failed on this machine, and runs again with rotation %d and base seed %d (%s)\n",
			s.name, c.rotation, c.seed, filepath.Join(m.dir, s.name))
	}
	return run, omitted
}
