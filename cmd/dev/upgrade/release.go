package main

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"millrace/internal/base/level"
)

// release is a commit whose data directories and programs count as released.
type release struct {
	commit string
	level  level.Level
}

// releases has at least the last one of each level that is closed, oldest first. The last entry has this build's own
// level until a format change opens the next one.
var releases = []release{
	{"f96a813", level.One},
	{"221a25c", level.Two},
	{"ad40617", level.Three},
	{"629a70c", level.Four},
	{"20edfb8", level.Five},
	{"8f7026e", level.Five},
	{"03988c53", level.Six},
	{"8bd45b27", level.Seven},     // 0.2.0
	{"de7e362a", level.Eight},     // 0.3.0
	{"fa809378", level.Nine},      // 0.4.0
	{"99fe6e94", level.Ten},       // 0.5.0
	{"5b81fa66", level.Eleven},    // 0.6.0
	{"2da29d84", level.Twelve},    // 0.7.0
	{"a925233a6", level.Thirteen}, // 0.8.0
}

// needsMigration reports whether this build opens the release's data only with --migrate.
func (r release) needsMigration() bool { return r.level < level.Oldest }

// flags returns the flags of every broker on the release's data. They keep the topics of the coordinators small.
func (r release) flags() string {
	line := " --override offsets.topic.num.partitions=4 --override transaction.state.log.num.partitions=4"
	if r.needsMigration() { // only this build is started on such data
		line += " --migrate"
	}
	return line
}

// dataOf names the data that a release has left with so many brokers.
func (r release) dataOf(brokers string) string {
	if r.level == level.One {
		return brokers
	}
	if i := slices.Index(releases, r); releases[i-1].level == r.level {
		return brokers + "-" + r.commit
	}
	return fmt.Sprintf("%s-level-%d", brokers, r.level)
}

// run runs a command in a directory and returns what it prints.
func run(ctx context.Context, dir, name string, args ...string) (string, error) {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = dir
	out, err := c.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
