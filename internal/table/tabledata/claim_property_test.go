package tabledata_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// aliasedField is a field of a generated history. Its value identifies it across the versions.
type aliasedField struct {
	name    string
	aliases []string
	value   int
}

// aliasHistory generates the versions of a record, in the notation of renameHistories.
type aliasHistory struct {
	fields []aliasedField
	// removed has the names of removed fields. Only a rename may reuse them, as the manual says.
	removed []string
	values  int
}

var historyNames = []string{"a", "b", "c", "d"}

// next removes, renames and adds fields. A field keeps or drops its older aliases.
func (h *aliasHistory) next(t *rapid.T) string {
	previous := h.fields
	h.fields = nil
	for _, f := range previous {
		if rapid.IntRange(0, 5).Draw(t, "remove") == 5 {
			h.removed = append(h.removed, f.name)
			continue
		}
		if rapid.Bool().Draw(t, "drop aliases") {
			f.aliases = nil
		}
		h.fields = append(h.fields, f)
	}
	for range rapid.IntRange(0, 2).Draw(t, "renames") {
		h.rename(t)
	}
	// If a rename repeats an alias of the previous version, and a new field takes the old name, the schema is unchanged.
	var reserved []string
	for i, f := range h.fields {
		old := previous[slices.IndexFunc(previous, func(p aliasedField) bool { return p.value == f.value })].name
		aliases := slices.DeleteFunc(slices.Clone(f.aliases), func(a string) bool { return a == f.name || a == old })
		if old != f.name || slices.Contains(f.aliases, old) {
			aliases = append(aliases, old)
		}
		h.fields[i].aliases = aliases
		repeats := func(p aliasedField) bool { return p.name == f.name && slices.Contains(p.aliases, old) }
		if slices.ContainsFunc(previous, repeats) {
			reserved = append(reserved, old)
		}
	}
	for _, name := range historyNames {
		free := h.index(name) < 0 && !slices.Contains(h.removed, name) && !slices.Contains(reserved, name)
		if free && rapid.Bool().Draw(t, "add") {
			h.values++
			h.fields = append(h.fields, aliasedField{name: name, value: h.values})
		}
	}
	return h.String()
}

// rename gives a field another name, and swaps the names if another field has it.
func (h *aliasHistory) rename(t *rapid.T) {
	if len(h.fields) == 0 {
		return
	}
	f := &h.fields[rapid.IntRange(0, len(h.fields)-1).Draw(t, "field")]
	name := rapid.SampledFrom(historyNames).Draw(t, "name")
	if other := h.index(name); other >= 0 {
		h.fields[other].name = f.name
	}
	f.name = name
}

func (h *aliasHistory) index(name string) int {
	return slices.IndexFunc(h.fields, func(f aliasedField) bool { return f.name == name })
}

func (h *aliasHistory) String() string {
	var fields []string
	for _, f := range h.fields {
		fields = append(fields, fmt.Sprintf("%s=%d", strings.Join(append([]string{f.name}, f.aliases...), "<"), f.value))
	}
	return strings.Join(fields, " ")
}

func TestFieldsShareAColumnOnlyWithAWarning(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		var h aliasHistory
		var versions []string
		var all []int
		for i := range rapid.IntRange(2, 5).Draw(rt, "versions") {
			// A field of its own keeps each version distinct, as a registry requires.
			versions, all = append(versions, fmt.Sprintf("%s v%d=%d", h.next(rt), i, 100+i)), append(all, i)
		}
		order := rapid.Permutation(all).Draw(rt, "order")[:rapid.IntRange(2, len(all)).Draw(rt, "read")]
		tb := newRenameTable(t, versions, rapid.Permutation(all).Draw(rt, "ids"))
		tb.write(order)
		warned, err := tb.layout.AmbiguousFields()
		tb.must(err)
		if mixed := tb.mixedColumn(); mixed != "" && len(warned) == 0 {
			rt.Fatalf("versions %q, read in the order %v: got %s and no warning, want a warning", versions, order, mixed)
		}
	})
}
