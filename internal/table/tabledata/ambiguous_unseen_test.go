package tabledata_test

import (
	"slices"
	"testing"
)

// The subject lacks the second of three versions, and the table reads the other two.
func TestAliasesOutsideTheSubject(t *testing.T) {
	swap := []string{"a=1 b=2", "b<a=1 a<b=2", "a=2 b=1"}
	for _, c := range []struct {
		name     string
		versions []string
		order    []int
		deleted  bool
		want     []string
	}{
		{"deleted swap", swap, []int{0, 2}, true, []string{"a of schema 3", "b of schema 3"}},
		{"deleted swap, newest first", swap, []int{2, 0}, true, []string{"a of schema 1", "b of schema 1"}},
		{"deleted after it was read", swap, []int{0, 1, 2}, true, nil},
		{"deleted, with no other field", []string{"a=1", "a<x=1", "a=1"}, []int{0, 2}, true, nil},
		{"swap elsewhere", swap, []int{0, 2}, false, []string{"a of schema 3", "b of schema 3"}},
		{"replacement elsewhere", []string{"a=1 b=2", "b<a=1", "b=1"}, []int{0, 2}, false, []string{"b of schema 3"}},
		{"reuse elsewhere", []string{"a=1", "b<a=1 a=2", "b=1 a=2"}, []int{0, 2}, false, []string{"a of schema 3"}},
		{"another rename elsewhere", []string{"a=1 b=2", "c<a=1 b=2", "a=1 b=2 d=3"}, []int{0, 2}, false, nil},
		{"the same rename elsewhere", []string{"a=1 x=2", "b<a=1 x=2", "b<a=1 x=2 d=3"}, []int{0, 2}, false, nil},
	} {
		tb := newRenameTable(t, c.versions, []int{0, 1, 2})
		if !slices.Contains(c.order, 1) {
			tb.versions = []int32{1, 3}
		}
		if c.deleted {
			tb.deletedWithAliases = 2
		} else {
			tb.elsewhere = []int32{2}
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
