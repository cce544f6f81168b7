package cli

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// PrintJSON writes v as one line of JSON.
func (s *Session) PrintJSON(v any) error {
	data, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("writing JSON: %w", err)
	}
	_, err = fmt.Fprintf(s.Out, "%s\n", data)
	return err
}

// Note writes an informational line to standard error, except with --json.
func (s *Session) Note(format string, args ...any) {
	if s.progressVisible.Load() {
		s.drawProgress("")
	}
	if !s.JSON {
		fmt.Fprintf(s.Err, format+"\n", args...)
	}
}

// Print writes a command's result: v as JSON with --json, and otherwise whatever text writes.
func (s *Session) Print(v any, text func() error) error {
	if s.JSON {
		return s.PrintJSON(v)
	}
	return text()
}

// table collects rows and prints them in aligned columns. Control characters in cells are escaped.
type table struct {
	w *tabwriter.Writer
	// out collects the writes of w, which makes one for each cell and its padding.
	out    *bufio.Writer
	indent string
}

// Table starts a table on standard output. A last column with an empty header holds optional remarks.
func (s *Session) Table(columns ...string) *table { return newTable(s.Out, "", 0, columns) }

// Subtable starts a table that is indented below a heading.
func (s *Session) Subtable(columns ...string) *table { return newTable(s.Out, "  ", 0, columns) }

// NewNumberTable starts a table whose columns, except the last, are right-aligned.
func NewNumberTable(out io.Writer, columns ...string) *table {
	return newTable(out, "", tabwriter.AlignRight, columns)
}

func newTable(out io.Writer, indent string, flags uint, columns []string) *table {
	t := &table{out: bufio.NewWriter(out), indent: indent}
	t.w = tabwriter.NewWriter(t.out, 0, 0, 2, ' ', flags)
	fmt.Fprintln(t.w, indent+strings.Join(columns, "\t"))
	return t
}

// Row adds a row, formatting each cell with %v.
func (t *table) Row(cells ...any) {
	text := make([]string, len(cells))
	for i, cell := range cells {
		text[i] = human.OneLine(fmt.Sprint(cell))
	}
	fmt.Fprintln(t.w, t.indent+strings.Join(text, "\t"))
}

// Flush prints the table.
func (t *table) Flush() error { return cmp.Or(t.w.Flush(), t.out.Flush()) }

// List describes the output of a list command.
type List[T any] struct {
	// Key is the field of the JSON object that holds the items.
	Key string
	// Empty is written to standard error instead of an empty table.
	Empty string
	// Columns are the table's headers, and row returns the cells of an item.
	Columns []string
	Row     func(*T) []any
}

// Print writes the items as JSON or as a table.
func (l List[T]) Print(s *Session, items []T) error {
	if s.JSON {
		return s.PrintJSON(map[string]any{l.Key: items})
	}
	if len(items) == 0 {
		s.Note("%s", l.Empty)
		return nil
	}
	t := s.Table(l.Columns...)
	for i := range items {
		t.Row(l.Row(&items[i])...)
	}
	return t.Flush()
}

// PrintDeletion prints which topics or groups were deleted, if d is not nil, and returns failed.
func (s *Session) PrintDeletion(kind string, d *admin.Deletion, failed error) error {
	if d == nil {
		return failed
	}
	for _, name := range d.Missing {
		s.Note("%s %s does not exist", kind, name)
	}
	return PrintResults(s, d, d.Deleted, failed, func(name string) { Printf(s.Out, "deleted %s %s\n", kind, name) })
}

// PrintResults reports an operation on several items that may fail in part: v as JSON with --json, and otherwise a line per
// item. It prints nothing if items is nil, which means that the whole request failed. It returns failed.
func PrintResults[T any](s *Session, v any, items []T, failed error, line func(T)) error {
	switch {
	case items == nil:
	case s.JSON:
		return cmp.Or(s.PrintJSON(v), failed)
	default:
		for _, item := range items {
			line(item)
		}
	}
	return failed
}
