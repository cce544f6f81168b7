package schematext

import "slices"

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

// maxEdits limits the search, whose memory is the square of the number of edits.
const maxEdits = 1000

// Diff returns the lines of both texts in order, with the fewest removals and additions. Within a change, removals come first. If that
// takes more than 1,000 edits, everything between the first and the last difference counts as one change.
func Diff(from, to []string) []Line {
	head, tail := 0, 0
	for head < min(len(from), len(to)) && from[head] == to[head] {
		head++
	}
	for head+tail < min(len(from), len(to)) && from[len(from)-1-tail] == to[len(to)-1-tail] {
		tail++
	}
	a, b := from[head:len(from)-tail], to[head:len(to)-tail]
	lines := appendLines(nil, Same, from[:head])
	i, j := 0, 0
	for _, m := range matches(a, b) {
		lines = appendLines(appendLines(lines, Removed, a[i:m.i]), Added, b[j:m.j])
		lines = append(lines, Line{Same, a[m.i]})
		i, j = m.i+1, m.j+1
	}
	lines = appendLines(appendLines(lines, Removed, a[i:]), Added, b[j:])
	return appendLines(lines, Same, from[len(from)-tail:])
}

func appendLines(lines []Line, op Op, texts []string) []Line {
	for _, text := range texts {
		lines = append(lines, Line{op, text})
	}
	return lines
}

// match says that a[i] is b[j].
type match struct{ i, j int }

// matches returns a longest common subsequence by Myers's algorithm, or nothing if it needs more than maxEdits.
func matches(a, b []string) []match {
	// reach[d][r] is how far into a the best path gets with d edits, of which r are removals.
	var reach [][]int
	for d := range maxEdits + 1 {
		row := make([]int, d+1)
		for r := range row {
			i, _ := lastEdit(reach, d, r)
			j := i + d - 2*r
			for i < len(a) && j < len(b) && a[i] == b[j] {
				i, j = i+1, j+1
			}
			row[r] = i
			if i >= len(a) && j >= len(b) {
				return backtrack(append(reach, row), d, r)
			}
		}
		reach = append(reach, row)
	}
	return nil
}

// lastEdit returns the position in a after the last edit of the path reach[d][r], and the number of removals before that edit.
func lastEdit(reach [][]int, d, r int) (i, removals int) {
	switch {
	case d == 0:
		return 0, 0
	case r == 0 || (r < d && reach[d-1][r-1] < reach[d-1][r]):
		return reach[d-1][r], r
	}
	return reach[d-1][r-1] + 1, r - 1
}

func backtrack(reach [][]int, d, r int) (found []match) {
	for ; d >= 0; d-- {
		start, removals := lastEdit(reach, d, r)
		for i := reach[d][r] - 1; i >= start; i-- {
			found = append(found, match{i, i + d - 2*r})
		}
		r = removals
	}
	slices.Reverse(found)
	return found
}
