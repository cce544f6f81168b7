package main

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// readmeFigures is how many rows of the headline figures the README repeats.
const readmeFigures = 6

var markdownTable = regexp.MustCompile(`(?m)(^\|.*\n)+`)

// performanceTable returns the lines of the first table under a heading of docs/performance.md.
func performanceTable(repository fs.FS, heading string) ([]string, error) {
	page, err := readText(repository, "docs/performance.md")
	if err != nil {
		return nil, err
	}
	_, section, _ := strings.Cut(page, "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n#")
	table := markdownTable.FindString(section)
	if table == "" {
		return nil, fmt.Errorf("docs/performance.md has no table under %q", heading)
	}
	return slices.Collect(strings.Lines(table)), nil
}

// headlineFigures returns the first rows of that table of docs/performance.md.
func headlineFigures(repository fs.FS) (string, error) {
	const headerLines = 2
	lines, err := performanceTable(repository, "Headline figures")
	return strings.Join(lines[:min(len(lines), headerLines+readmeFigures)], ""), err
}
