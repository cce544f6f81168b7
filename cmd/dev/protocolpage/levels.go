package main

import (
	"fmt"
	"strings"

	"millrace/internal/base/level"
)

// levelTable lists what each feature level enables, in the words of `millrace cluster upgrade`.
func levelTable() string {
	var b strings.Builder
	b.WriteString("\n| Level | Enables |\n|---|---|\n")
	fmt.Fprintf(&b, "| %d | everything in this manual that needs no higher level |\n", level.Oldest)
	for l := level.Oldest + 1; l <= level.Newest; l++ {
		fromHere, later := level.Waiting(l-1), level.Waiting(l)
		fmt.Fprintf(&b, "| %d | %s |\n", l, strings.Join(fromHere[:len(fromHere)-len(later)], "; "))
	}
	fmt.Fprintf(&b, "\nKafka's tools show and raise the level as the feature `%s`:\n\n", level.Feature)
	fmt.Fprintf(&b, "```\nkafka-features.sh --bootstrap-server HOST:PORT upgrade --feature %s=%d\n```\n", level.Feature, level.Newest)
	return b.String()
}
