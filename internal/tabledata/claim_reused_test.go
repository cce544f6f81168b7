package tabledata_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/internal/schema"
)

// In a version, "b<a=1" is the field b with the alias a. Its value 1 identifies it across the versions.
var renameHistories = map[string][]string{
	"swap":                     {"a=1 b=2", "a=1 b=2 c=3", "b<a=1 a<b=2", "b<a=1 a<b=2 c=3"},
	"rotation":                 {"a=1 b=2 c=3", "b<a=1 c<b=2 a<c=3", "b<a=1 c<b=2 a<c=3 d=4"},
	"shift":                    {"a=1 b=2", "b<a=1 c<b=2", "b<a=1 c<b=2 d=3"},
	"name of a removed field":  {"a=1 b=2", "a=1", "b<a=1", "b<a=1 c=3"},
	"kept alias, reused name":  {"a=1", "b<a=1", "b<a=1 a=2", "b<a=1 a=2 c=3"},
	"in order: alias dropped":  {"a=1 b=2", "b<a=1", "b=1", "c<b=1", "c=1"},
	"in order: swap, no alias": {"a=1 b=2", "b<a=1 a<b=2", "a=2 b=1"},
	"in order: rename, swap":   {"a=1", "b<a=1", "b=1 a=2", "a<b=1 b<a=2"},
	"in order: name used anew": {"a=1 b=2", "a=1", "b<a=1 a=3", "b=1 a=3"},
}

func TestRenameToTheNameOfAnotherColumn(t *testing.T) {
	for name, versions := range renameHistories {
		t.Run(name, func(t *testing.T) {
			for _, order := range permutations(len(versions)) {
				if !strings.HasPrefix(name, "in order") || slices.IsSorted(order) {
					checkRenames(t, versions, order)
				}
			}
		})
	}
}

func permutations(n int) (all [][]int) {
	if n == 0 {
		return [][]int{nil}
	}
	for _, shorter := range permutations(n - 1) {
		for at := range n {
			all = append(all, slices.Insert(slices.Clone(shorter), at, n-1))
		}
	}
	return all
}

// checkRenames writes a record of each version, and expects exactly one column for each field.
func checkRenames(t *testing.T, versions []string, order []int) {
	tb := newTable(t)
	var values [][]byte
	for _, version := range versions {
		var fields, members []string
		for field := range strings.FieldsSeq(version) {
			names, value, _ := strings.Cut(field, "=")
			name, alias, renamed := strings.Cut(names, "<")
			text := name + ` "int"`
			if renamed {
				text += fmt.Sprintf(`,"aliases":[%q]`, alias)
			}
			fields, members = append(fields, text), append(members, fmt.Sprintf("%q:%s", name, value))
		}
		id := tb.register(schema.Avro, record("R", fields...))
		values = append(values, tb.encode(id, "{"+strings.Join(members, ",")+"}"))
	}
	for _, i := range order {
		tb.add(values[i])
	}
	tb.verify()
	columnOf, fieldOf := map[int64]int{}, map[int]int64{}
	for i := range order {
		for field, got := range (&observer{tb: tb}).cells(tb.read(i)) {
			if want, placed := columnOf[field]; placed && got.column != want {
				t.Fatalf("order %v: got field %d in the columns %d and %d, want one", order, field, want, got.column)
			}
			if other, used := fieldOf[got.column]; used && other != field {
				t.Fatalf("order %v: got the fields %d and %d in column %s, want one", order, other, field, got.name)
			}
			columnOf[field], fieldOf[got.column] = got.column, field
		}
	}
	if split, err := tb.layout.SplitColumns(); err != nil || len(split) > 0 {
		t.Errorf("order %v: got the split columns %v (%v), want none", order, split, err)
	}
}
