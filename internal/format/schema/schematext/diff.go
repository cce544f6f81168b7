package schematext

import "github.com/aymanbagabas/go-udiff/lcs"

// Op says what happened to a line. Its value is the line's prefix in a unified diff.
type Op byte

// The operations.
const (
	Same    Op = ' '
	Removed Op = '-'
	Added   Op = '+'
)

// Line is one line of a comparison.
type Line struct {
	Op   Op
	Text string
}

// Diff returns the lines of both texts in order. Within a change, removals come first.
func Diff(from, to []string) (lines []Line) {
	done := 0
	for _, change := range lcs.DiffLines(from, to) {
		lines = appendLines(lines, Same, from[done:change.Start])
		lines = appendLines(lines, Removed, from[change.Start:change.End])
		lines = appendLines(lines, Added, to[change.ReplStart:change.ReplEnd])
		done = change.End
	}
	return appendLines(lines, Same, from[done:])
}

func appendLines(lines []Line, op Op, texts []string) []Line {
	for _, text := range texts {
		lines = append(lines, Line{op, text})
	}
	return lines
}
