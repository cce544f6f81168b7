package main

import (
	"bytes"
	"fmt"
	"strings"
)

// column is the letter of a client in the matrix of checks.
func column(i int) string { return string(rune('a' + i)) }

// checkRow is one check and how it came out for each client.
type checkRow struct {
	area, name, detail string
	cells              []string
}

// writeMatrix writes one line for each check and one column for each client: where it passed, or what became of it.
func writeMatrix(b *bytes.Buffer, reports []*report) {
	b.WriteString("\n## Checks\n\n1: passed with one broker, 3: with three; s: over TLS, after a login. What a check did is told of the first client that has it.\n\n| check | |")
	for i := range reports {
		b.WriteString(" " + column(i) + " |")
	}
	b.WriteString("\n|---|---|" + strings.Repeat("---|", len(reports)) + "\n")
	for _, row := range checkRows(reports) {
		fmt.Fprintf(b, "| %s: %s | %s | %s |\n", row.area, row.name, cell(row.detail), strings.Join(row.cells, " | "))
	}
}

func checkRows(reports []*report) []*checkRow {
	var rows []*checkRow
	known := map[[2]string]*checkRow{}
	for i, r := range reports {
		for _, x := range r.results {
			row := known[[2]string{x.area, x.name}]
			if row == nil {
				row = &checkRow{area: x.area, name: x.name, detail: x.detail, cells: make([]string, len(reports))}
				known[[2]string{x.area, x.name}] = row
				rows = append(rows, row)
			}
			row.cells[i] = strings.TrimSpace(row.cells[i] + " " + outcome(x))
		}
	}
	return rows
}

// outcome is a check in its cell.
func outcome(x result) string {
	brokers := "1"
	if strings.HasPrefix(x.place, "three nodes") {
		brokers = "3"
	}
	if strings.HasSuffix(x.place, securePlace) {
		brokers += "s"
	}
	if x.status != passed {
		return "**" + x.status + "** " + brokers
	}
	return brokers
}
