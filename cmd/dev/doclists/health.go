package main

import (
	"fmt"
	"io/fs"
	"strings"

	"millrace/internal/api/health"
)

// healthKinds returns the table of all kinds of problems, from their definitions.
func healthKinds(fs.FS) (string, error) {
	var table strings.Builder
	table.WriteString("| kind | severity | meaning | action |\n|---|---|---|---|\n")
	for _, severity := range []health.Severity{health.Error, health.Warning, health.Blocker} {
		for _, k := range health.Kinds() {
			if k.Severity != severity {
				continue
			}
			meaning, action := k.Meaning, k.ActionFor(health.Subject{})
			if k.OnRequest {
				meaning += " Not in the metric."
			}
			fmt.Fprintf(&table, "| `%s` | %s | %s | %s%s. |\n", k.Name, k.Severity, meaning, strings.ToUpper(action[:1]), action[1:])
		}
	}
	return table.String(), nil
}
