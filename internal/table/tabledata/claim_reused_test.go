package tabledata_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/internal/format/schema"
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
			all := permutations(len(versions))
			for i, order := range all {
				if strings.HasPrefix(name, "in order") && !slices.IsSorted(order) {
					continue
				}
				// The order of the ids varies too. They fall if the records are in order.
				tb := newRenameTable(t, versions, all[(i+1)%len(all)])
				if got := tb.write(order); got != "" {
					t.Fatalf("order %v, ids %v: got %s, want one column for each field", order, tb.versions, got)
				}
			}
		})
	}
}

func TestAmbiguousAliases(t *testing.T) {
	swap, apart := []string{"a=1 b=2", "b<a=1 a<b=2"}, []string{"b=2 x=3", "a=1 x=3", "b<a=1 x=3"}
	for _, c := range []struct {
		name      string
		versions  []string
		order     []int
		noSubject bool
		want      []string
	}{
		{"swap", swap, []int{0, 1}, false, nil},
		{"swap, then no aliases", append(swap, "a=2 b=1"), []int{0, 1, 2}, false, nil},
		{"second swap", append(swap, "a<b=1 b<a=2"), []int{0, 1, 2}, false, []string{"a of schema 3", "b of schema 3"}},
		{"swap without a subject", swap, []int{1, 0}, true, []string{"a of schema 1", "b of schema 1"}},
		{"renames without a subject", []string{"a=1", "b<a=1", "b<a=1 c=2"}, []int{0, 1, 2}, true, nil},
		{"kept alias", []string{"a=1", "b<a=1", "b<a=1 a=2", "b<a=1 a=2 c=3"}, []int{3, 0, 1, 2}, false, nil},
		{"unused alias", []string{"b=1", "b<x=1"}, []int{1, 0}, false, nil},
		{"removed field last", apart, []int{1, 2, 0}, false, nil},
		{"removed field last, newest first", apart, []int{2, 1, 0}, false, nil},
		{"skipped version", apart, []int{0, 2}, false, []string{"b of schema 3"}},
		{"skipped version, newest first", apart, []int{2, 0}, false, []string{"b of schema 1"}},
		{"skipped rename", []string{"a=1", "b<a=1", "c<a<b=1", "c=1 d=2"}, []int{0, 2, 3}, false, nil},
		{"skipped rename, undone", []string{"a=1", "b<a=1", "a<b=1"}, []int{0, 2}, false, nil},
		{"late alias", []string{"a=1", "x=2", "b<a=1 x=2"}, []int{2, 0, 1}, false, nil},
		{"skipped replacement", []string{"a=1 b=2", "b<a=1", "b=1"}, []int{0, 2}, false, []string{"b of schema 3"}},
		{"skipped swap", append(swap, "a=2 b=1"), []int{0, 2}, false, []string{"a of schema 3", "b of schema 3"}},
		{"swap first", []string{swap[1], swap[0]}, []int{0, 1}, false, []string{"a of schema 2", "b of schema 2"}},
		{"repeated alias", []string{"a=1", "b<a=1 a=2", "b<a=2"}, []int{0, 1, 2}, false, []string{"b of schema 3"}},
	} {
		all := permutations(len(c.versions))
		tb := newRenameTable(t, c.versions, all[len(all)-1])
		if c.noSubject {
			tb.versions = nil
		}
		fault := tb.write(c.order)
		got, err := tb.layout.AmbiguousFields()
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got the ambiguous fields %q (%v), want %q", c.name, got, err, c.want)
		}
		if fault != "" && c.want == nil {
			t.Errorf("%s: got %s, want one column for each field", c.name, fault)
		}
	}
}

func TestSkippedSwapInARenamedRecord(t *testing.T) {
	swapped := record("New", `b "int","aliases":["a"]`, `a "int","aliases":["b"]`)
	aliased := strings.Replace(swapped, "{", `{"aliases":["Old"],`, 1)
	for _, c := range []struct {
		name, second string
		subject      []int32
	}{
		{"with an alias", aliased, []int32{1, 2, 3}},
		{"without an alias", swapped, []int32{1, 2, 3}},
		{"first version not in the subject", aliased, []int32{2, 3}},
	} {
		tb := newTable(t)
		tb.layout.RecordsWarnings, tb.versions = true, c.subject
		for _, nested := range []string{
			record("Old", `a "int"`, `b "int"`), c.second, record("New", `b "int"`, `a "int"`),
		} {
			tb.register(schema.Avro, record("R", "n "+nested))
		}
		tb.add(tb.encode(1, `{"n":{"a":1,"b":2}}`))
		tb.add(tb.encode(3, `{"n":{"b":1,"a":2}}`))
		got, err := tb.layout.AmbiguousFields()
		if want := []string{"b of schema 3", "a of schema 3"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got the ambiguous fields %q (%v), want %q", c.name, got, err, want)
		}
	}
}

// permutations begins with the descending order, and ends with the ascending one.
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

// renameTable has a value for each version of its subject.
type renameTable struct {
	*table
	values [][]byte
}

// newRenameTable gives ids to the versions in the order of registered.
func newRenameTable(t *testing.T, versions []string, registered []int) renameTable {
	tb := renameTable{newTable(t), make([][]byte, len(versions))}
	tb.layout.RecordsWarnings, tb.versions = true, make([]int32, len(versions))
	for _, i := range registered {
		var fields, members []string
		for field := range strings.FieldsSeq(versions[i]) {
			names, value, _ := strings.Cut(field, "=")
			name, aliases, renamed := strings.Cut(names, "<")
			text := name + ` "int"`
			if renamed {
				text += `,"aliases":["` + strings.ReplaceAll(aliases, "<", `","`) + `"]`
			}
			fields, members = append(fields, text), append(members, fmt.Sprintf("%q:%s", name, value))
		}
		tb.versions[i] = tb.register(schema.Avro, record("R", fields...))
		tb.values[i] = tb.encode(tb.versions[i], "{"+strings.Join(members, ",")+"}")
	}
	return tb
}

// mixedColumn describes a column with the values of two fields, or returns "".
func (tb renameTable) mixedColumn() string {
	fieldOf := map[int]int64{}
	for i := range tb.records {
		for field, got := range (&observer{tb: tb.table}).cells(tb.read(i)) {
			if other, used := fieldOf[got.column]; used && other != field {
				return fmt.Sprintf("the fields %d and %d in column %s", other, field, got.name)
			}
			fieldOf[got.column] = field
		}
	}
	return ""
}

// write adds a record of some versions. It describes the fault unless each field has exactly one column of its own.
func (tb renameTable) write(order []int) string {
	for _, i := range order {
		tb.add(tb.values[i])
	}
	tb.verify()
	if mixed := tb.mixedColumn(); mixed != "" {
		return mixed
	}
	columnOf := map[int64]int{}
	for i := range order {
		for field, got := range (&observer{tb: tb.table}).cells(tb.read(i)) {
			if first, placed := columnOf[field]; placed && got.column != first {
				return fmt.Sprintf("field %d in the columns %d and %d", field, first, got.column)
			}
			columnOf[field] = got.column
		}
	}
	split, err := tb.layout.SplitColumns()
	tb.must(err)
	if len(split) > 0 {
		return fmt.Sprintf("the split columns %v", split)
	}
	return ""
}
