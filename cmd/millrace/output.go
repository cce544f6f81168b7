package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// print writes a command's result: v as JSON with --json, and otherwise whatever text writes.
func (s *session) print(v any, text func() error) error {
	if s.json {
		return s.printJSON(v)
	}
	return text()
}

// table collects rows and prints them in aligned columns. Control characters in cells are escaped.
type table struct {
	w      *tabwriter.Writer
	indent string
}

// table starts a table on standard output. A last column with an empty header holds optional remarks.
func (s *session) table(columns ...string) *table { return newTable(s.out, "", 0, columns) }

// subtable starts a table that is indented below a heading.
func (s *session) subtable(columns ...string) *table { return newTable(s.out, "  ", 0, columns) }

// numberTable starts a table whose columns, except the last, are right-aligned.
func numberTable(out io.Writer, columns ...string) *table {
	return newTable(out, "", tabwriter.AlignRight, columns)
}

func newTable(out io.Writer, indent string, flags uint, columns []string) *table {
	t := &table{w: tabwriter.NewWriter(out, 0, 0, 2, ' ', flags), indent: indent}
	fmt.Fprintln(t.w, indent+strings.Join(columns, "\t"))
	return t
}

// row adds a row, formatting each cell with %v.
func (t *table) row(cells ...any) {
	text := make([]string, len(cells))
	for i, cell := range cells {
		text[i] = oneLine(fmt.Sprint(cell))
	}
	fmt.Fprintln(t.w, t.indent+strings.Join(text, "\t"))
}

// flush prints the table.
func (t *table) flush() error { return t.w.Flush() }

// listing describes the output of a list command.
type listing[T any] struct {
	// key is the field of the JSON object that holds the items.
	key string
	// empty is written to standard error instead of an empty table.
	empty string
	// columns are the table's headers, and row returns the cells of an item.
	columns []string
	row     func(*T) []any
}

// print writes the items as JSON or as a table.
func (l listing[T]) print(s *session, items []T) error {
	if s.json {
		return s.printJSON(map[string]any{l.key: items})
	}
	if len(items) == 0 {
		s.note("%s", l.empty)
		return nil
	}
	t := s.table(l.columns...)
	for i := range items {
		t.row(l.row(&items[i])...)
	}
	return t.flush()
}

// printDeletion prints which topics or groups were deleted, if d is not nil, and returns failed.
func (s *session) printDeletion(kind string, d *deletion, failed error) error {
	if d == nil {
		return failed
	}
	for _, name := range d.Missing {
		s.note("%s %s does not exist", kind, name)
	}
	return printResults(s, d, d.Deleted, failed, func(name string) { printf(s.out, "deleted %s %s\n", kind, name) })
}

// printResults reports an operation on several items that may fail in part: v as JSON with --json, and otherwise a line per
// item. It prints nothing if items is nil, which means that the whole request failed. It returns failed.
func printResults[T any](s *session, v any, items []T, failed error, line func(T)) error {
	switch {
	case items == nil:
	case s.json:
		return cmp.Or(s.printJSON(v), failed)
	default:
		for _, item := range items {
			line(item)
		}
	}
	return failed
}
