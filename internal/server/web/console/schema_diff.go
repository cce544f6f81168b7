package console

import (
	"fmt"
	"strings"

	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/schematext"
	"millrace/node/schemas"
)

const (
	// maxSourceLines limits the lines of a schema, and the rows of a comparison, on a page.
	maxSourceLines = 3000
	// contextLines is how many unchanged lines a comparison keeps around each change.
	contextLines = 12
)

// source is the beginning of a schema's indented text. More counts the other lines.
type source struct {
	Lines []string
	More  int
}

func sourceOf(t schema.Type, text string) source {
	all := strings.Split(schematext.Pretty(t, text), "\n")
	shown := min(len(all), maxSourceLines)
	return source{all[:shown], len(all) - shown}
}

// side is one of two schemas to compare.
type side struct {
	label      string
	format     schema.Type
	text       string
	references []schemas.Reference
}

func sideOf(v registry.Registered) side {
	return side{fmt.Sprintf("Version %d · ID %d", v.Version, v.ID), v.Type, v.Text, v.References}
}

// lines includes the references, since two versions may differ in nothing else.
func (s side) lines() []string {
	all := strings.Split(schematext.Pretty(s.format, s.text), "\n")
	for _, reference := range referenceLines(s.references) {
		all = append(all, "// reference "+reference)
	}
	return all
}

// comparison is the data of the template "diff".
type comparison struct {
	From    string    `json:"from"`
	To      string    `json:"to"`
	Removed int       `json:"removed"`
	Added   int       `json:"added"`
	Rows    []diffRow `json:"rows"`
	// More counts the rows beyond maxSourceLines.
	More int `json:"moreRows,omitempty"`
}

// diffRow has a line of one side or of both, or stands for Skipped unchanged lines.
type diffRow struct {
	From    *diffLine `json:"from,omitempty"`
	To      *diffLine `json:"to,omitempty"`
	Changed bool      `json:"changed,omitempty"`
	Skipped int       `json:"skipped,omitempty"`
}

type diffLine struct {
	Number int    `json:"line"`
	Text   string `json:"text"`
}

func compare(from, to side) *comparison {
	c := &comparison{From: from.label, To: to.label}
	var rows []diffRow
	// unpaired is the first row whose removed line has no added one beside it yet.
	left, right, unpaired := 0, 0, 0
	for _, l := range schematext.Diff(from.lines(), to.lines()) {
		switch l.Op {
		case schematext.Same:
			left, right = left+1, right+1
			rows = append(rows, diffRow{From: &diffLine{left, l.Text}, To: &diffLine{right, l.Text}})
			unpaired = len(rows)
		case schematext.Removed:
			left, c.Removed = left+1, c.Removed+1
			rows = append(rows, diffRow{From: &diffLine{left, l.Text}, Changed: true})
		case schematext.Added:
			right, c.Added = right+1, c.Added+1
			if unpaired == len(rows) {
				rows = append(rows, diffRow{Changed: true})
			}
			rows[unpaired].To = &diffLine{right, l.Text}
			unpaired++
		}
	}
	rows = foldUnchanged(rows)
	c.Rows = rows[:min(len(rows), maxSourceLines)]
	c.More = len(rows) - len(c.Rows)
	return c
}

// foldUnchanged replaces the middle of each long run of unchanged rows with one row.
func foldUnchanged(rows []diffRow) (folded []diffRow) {
	for len(rows) > 0 {
		run := 1
		for run < len(rows) && rows[run].Changed == rows[0].Changed {
			run++
		}
		if rows[0].Changed || run <= 3*contextLines {
			folded = append(folded, rows[:run]...)
		} else {
			folded = append(append(folded, rows[:contextLines]...), diffRow{Skipped: run - 2*contextLines})
			folded = append(folded, rows[run-contextLines:run]...)
		}
		rows = rows[run:]
	}
	return folded
}
