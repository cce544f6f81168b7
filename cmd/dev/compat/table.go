package main

import (
	"bytes"
	_ "embed"
	"fmt"
	"strings"
)

const tableHead = `# Clients

Made by ` + "`make compat`" + `, which runs every client against one broker and against three. It compares what comes out with what
went in: keys, values, headers, timestamps, offsets and their order; for groups, who owns which partition, that each record is
read once, and what is committed. franz-go reads what each client writes, and each client what franz-go writes. A client that
cannot be run fails the run. Rebalances, heartbeats and compaction come sooner than by default.

| | client | version | checks | passed | failed | accepted |
|---|---|---|---:|---:|---:|---:|
`

// suites is about what is not part of a run: the tests of other projects.
//
//go:embed suites.md
var suites string

// tableOf is the page about the run.
func tableOf(reports []*report) []byte {
	var b bytes.Buffer
	b.WriteString(tableHead)
	total := [3]int{}
	for i, r := range reports {
		p, f, a := r.count(passed), r.count(failed), r.count(accepted)
		version := r.version
		if version == "" {
			version = "not run"
		}
		fmt.Fprintf(&b, "| %s | %s | %s | %d | %d | %d | %d |\n", column(i), r.client, version, p+f+a, p, f, a)
		total[0], total[1], total[2] = total[0]+p, total[1]+f, total[2]+a
	}
	fmt.Fprintf(&b, "| | all | | %d | %d | %d | %d |\n", total[0]+total[1]+total[2], total[0], total[1], total[2])
	if total[1] > 0 {
		writeReasons(&b, "Failed", failed, reports)
	}
	if total[2] > 0 {
		writeReasons(&b, "Accepted exceptions", accepted, reports)
	}
	writeMatrix(&b, reports)
	writeRefusals(&b, reports)
	b.WriteString(suites)
	return b.Bytes()
}

// writeReasons tells what became of the checks that did not pass.
func writeReasons(b *bytes.Buffer, title, status string, reports []*report) {
	fmt.Fprintf(b, "\n## %s\n\n| client | check | reason |\n|---|---|---|\n", title)
	for _, r := range reports {
		for _, x := range r.results {
			if x.status == status {
				fmt.Fprintf(b, "| %s | %s: %s, %s | %s |\n", r.client, x.area, x.name, x.place, cell(x.detail))
			}
		}
	}
}

// cell is a text that cannot end its cell.
func cell(s string) string {
	return strings.NewReplacer("|", "\\|", "\n", " ", "<", "&lt;").Replace(s)
}
