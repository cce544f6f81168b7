//go:build unix

package main

import (
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"millrace/cmd/internal/gate"
)

func TestFailedSectionRunsUntilItPasses(t *testing.T) {
	failing := cases{3*turns + 6, 5} // the turn of the section upgrade, with its fourth sample
	memory := failureMemory{dir: filepath.Join(t.TempDir(), "new")}
	finish := func(c cases, repeats *cases, command string) {
		memory.current = c
		one := &runner{dir: t.TempDir(), failures: memory, out: io.Discard}
		one.run(t.Context(), []section{{name: "upgrade", turns: []int{6}, repeats: repeats, steps: commands(command)}})
	}
	selected := func(o options, named ...string) []section {
		chosen, leftOut, err := o.choose(named)
		if err != nil {
			t.Fatal(err)
		}
		chosen, leftOut = memory.repeat(o, chosen, leftOut, named == nil, io.Discard)
		if got, want := len(chosen)+len(leftOut), len(o.sections()); got != want {
			t.Errorf("got %d sections chosen or left out, want %d", got, want)
		}
		return chosen
	}
	wantSample := func(when string, list []section, want string) {
		t.Helper()
		at := slices.Index(names(list), "upgrade")
		if at < 0 || !strings.Contains(list[at].steps[0].command, want) {
			t.Errorf("%s: got %+v, want upgrade with %q", when, list, want)
		}
	}
	next, other := options{rotation: 18, seed: 7}, cases{18, 7}
	usual := names(selected(next))

	finish(failing, nil, "false")
	finish(other, nil, "false")
	finish(other, nil, "true")
	finish(cases{failing.rotation, 7}, nil, "true")
	finish(other, &failing, `echo '{"skipped":1}' >>"$`+gate.CountsVariable+`"`)
	wantSample("in the next gate", selected(next), "--seed 4")
	wantSample("by name", selected(next, "upgrade"), "--seed 4")
	wantSample("by name with ROTATION", selected(options{rotation: 1, chosenCases: true}, "upgrade"), "--seed 1")
	want := slices.Insert(slices.Clone(usual), slices.Index(usual, "oracle"), "upgrade")
	if got := names(selected(next)); !slices.Equal(got, want) {
		t.Errorf("after a failure: got %v, want %v", got, want)
	}
	if got := names(selected(next, "lint")); !slices.Equal(got, []string{"lint"}) {
		t.Errorf("naming lint: got %v, want only that", got)
	}

	finish(other, selected(next, "upgrade")[0].repeats, `test "$RAPID_SEED" = 5`)
	if got := names(selected(next)); !slices.Equal(got, usual) {
		t.Errorf("after a pass: got %v, want %v", got, usual)
	}
}

func TestFailuresAreBesideTheBuildCache(t *testing.T) {
	dir := t.TempDir()
	for cache, want := range map[string]string{
		filepath.Join(dir, "go-build"): filepath.Join(dir, "millrace", "failed-sections"),
		"off":                          "",
	} {
		t.Setenv("GOCACHE", cache)
		if got := openFailures(options{rotation: 1}).dir; got != want {
			t.Errorf("GOCACHE=%s: got %q, want %q", cache, got, want)
		}
	}
}
