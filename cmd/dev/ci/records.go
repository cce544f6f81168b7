//go:build unix

package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"millrace/cmd/internal/gate"
)

// records say which sections have passed on which commit, so that release can continue. Each is a file SECTION.json.
type records struct {
	repository, dir string
	// commit is what the working tree was when the runner started. It is empty if the tree had local changes.
	commit string
	seed   uint64
}

// record is a run in which every step of a section passed.
type record struct {
	Commit string      `json:"commit"`
	Seed   uint64      `json:"seed"`
	Counts gate.Counts `json:"counts"`
}

func openRecords(repository, dir string, seed uint64) records {
	return records{repository: repository, dir: dir, commit: cleanCommit(repository), seed: seed}
}

// cleanCommit returns HEAD, or "" unless git confirms that the working tree has no changed or untracked file.
func cleanCommit(repository string) string {
	git := func(args ...string) ([]byte, error) {
		return exec.Command("git", append([]string{"-C", repository, "--no-optional-locks"}, args...)...).Output()
	}
	changes, err := git("status", "--porcelain", "--untracked-files=normal")
	if err != nil || len(changes) > 0 {
		return ""
	}
	head, err := git("rev-parse", "HEAD")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(head))
}

func (r records) path(section string) string { return filepath.Join(r.dir, section+".json") }

// unchanged reports whether the working tree is still the commit that the runner started with.
func (r records) unchanged() bool { return r.commit != "" && cleanCommit(r.repository) == r.commit }

// passed returns the counts of a section whose last run passed with this commit and seed. An unreadable record is none.
func (r records) passed(section string) (gate.Counts, bool) {
	text, err := os.ReadFile(r.path(section))
	if err != nil {
		return gate.Counts{}, false
	}
	var last record
	if err := json.Unmarshal(text, &last); err != nil {
		return gate.Counts{}, false
	}
	return last.Counts, last.Commit == r.commit && last.Seed == r.seed
}

// around runs a section, and records it if it passed without a skipped step, on the commit from beginning to end.
// The earlier record goes first, so that no pass outlasts a later failure.
func (r records) around(section string, run func() (gate.Counts, error)) (gate.Counts, error) {
	err := os.Remove(r.path(section))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return gate.Counts{}, err
	}
	beganOnCommit := r.unchanged()
	counts, err := run()
	if err != nil || counts.Skipped > 0 {
		return counts, err
	}
	if !beganOnCommit || !r.unchanged() {
		return counts, nil
	}
	text, err := json.Marshal(record{r.commit, r.seed, counts})
	if err != nil {
		return counts, err
	}
	return counts, os.WriteFile(r.path(section), text, 0o644)
}
