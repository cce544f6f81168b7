//go:build unix

package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestWorkflowHasEverySection compares the matrix of the GitHub workflow with the sections of all turns.
func TestWorkflowHasEverySection(t *testing.T) {
	text, err := os.ReadFile(root + "/.github/workflows/ci.yml")
	if err != nil {
		t.Fatal(err)
	}
	got := []string{"install"} // every job begins with it
	for _, job := range regexp.MustCompile(`, sections: (.+)}`).FindAllStringSubmatch(string(text), -1) {
		got = append(got, strings.Fields(job[1])...)
	}
	want := names(slices.DeleteFunc(options{rotation: 1}.sections(), func(s section) bool { return s.from != gateMode }))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("the workflow has the sections\n%v\nwant each of these once:\n%v", got, want)
	}
}
