package verdict

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const (
	// wholeValue names a value that is no JSON object, and wholeKey the key.
	wholeValue, wholeKey = "value", "key"
	// maxPath limits the name of a field. What is nested more deeply is one field.
	maxPath = 200
	// schemaPrefix is the length of the Schema Registry's magic byte and schema id.
	schemaPrefix = 5
)

// Fields splits a value into its fields, with names such as "order.id". The elements of an array share one name. A value that is
// no JSON object is the field "value".
func Fields(value []byte) map[string]string {
	text := value
	if len(text) > schemaPrefix && text[0] == 0 && text[schemaPrefix] == '{' {
		text = text[schemaPrefix:]
	}
	var tree any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	switch {
	case value == nil:
		return map[string]string{}
	case json.Valid(text) && decoder.Decode(&tree) == nil:
		leaves, fields := map[string][]string{}, map[string]string{}
		flatten(leaves, "", tree)
		for name, values := range leaves {
			fields[name] = strings.Join(values, "\x1f")
		}
		return fields
	case len(value) == 8 && value[0] == 0: // Kafka's LongSerializer
		return map[string]string{wholeValue: fmt.Sprint(binary.BigEndian.Uint64(value))}
	case len(value) == 4 && value[0] == 0:
		return map[string]string{wholeValue: fmt.Sprint(binary.BigEndian.Uint32(value))}
	}
	return map[string]string{wholeValue: string(value)}
}

func flatten(leaves map[string][]string, path string, node any) {
	switch n := node.(type) {
	case map[string]any:
		if len(n) > 0 && len(path) < maxPath {
			for _, name := range slices.Sorted(maps.Keys(n)) {
				flatten(leaves, strings.TrimPrefix(path+"."+name, "."), n[name])
			}
			return
		}
	case []any:
		if len(n) > 0 {
			for _, element := range n {
				flatten(leaves, path, element)
			}
			return
		}
	case json.Number:
		// The last digits of a sum depend on the order of its terms.
		if f, err := n.Float64(); err == nil && strings.Contains(n.String(), ".") {
			node = strconv.FormatFloat(f, 'g', 12, 64)
		}
	}
	if path == "" {
		path = wholeValue
	}
	leaves[path] = append(leaves[path], fmt.Sprint(node))
}

// row is an output record as it is compared.
type row struct {
	*Record
	key    string
	fields map[string]string
}

// table is the visible output of one run in one topic.
type table []row

func tableOf(records []Record, topic string, ignore []string) (t table) {
	for i := range records {
		r := &records[i]
		if r.Topic != topic || !r.Visible() {
			continue
		}
		w := row{r, string(r.Key), Fields(r.Value)}
		for _, ignored := range ignore {
			if ignored == wholeKey {
				w.key = ""
			}
			maps.DeleteFunc(w.fields, func(name, _ string) bool {
				return ignored == wholeValue || name == ignored || strings.HasPrefix(name, ignored+".")
			})
		}
		t = append(t, w)
	}
	return t
}

// content is equal for rows with the same key and fields.
func (w row) content() string { return fmt.Sprintf("%q %q", w.key, w.fields) }

func (w row) String() string { return fmt.Sprintf("key %.60q with %s", w.Key, w.value()) }

func (w row) value() string {
	if whole, ok := w.fields[wholeValue]; ok && len(w.fields) == 1 {
		return fmt.Sprintf("%#.200q", whole)
	}
	return fmt.Sprintf("%#.200q", w.Value)
}

// keep returns a table with only some of the fields.
func (t table) keep(wanted func(field string) bool) table {
	kept := slices.Clone(t)
	for i := range kept {
		kept[i].fields = maps.Clone(kept[i].fields)
		maps.DeleteFunc(kept[i].fields, func(name, _ string) bool { return !wanted(name) })
	}
	return kept
}

func (t table) without(fields []string) table {
	return t.keep(func(name string) bool { return !slices.Contains(fields, name) })
}

// by groups the rows, and keeps their order.
func (t table) by(group func(row) string) map[string]table {
	groups := map[string]table{}
	for _, w := range t {
		g := group(w)
		groups[g] = append(groups[g], w)
	}
	return groups
}

func keyOf(w row) string { return w.key }

// last returns the last row of each key.
func (t table) last() (last table) {
	keys := t.by(keyOf)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		newest := keys[key][0]
		for _, w := range keys[key] {
			if w.Partition == newest.Partition || w.At > newest.At {
				newest = w
			}
		}
		last = append(last, newest)
	}
	return last
}

// distinct returns the first row of each content.
func (t table) distinct() table {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Clone(t), func(w row) bool {
		content := w.content()
		again := seen[content]
		seen[content] = true
		return again
	})
}

// same reports whether two tables have the same groups with the same sizes.
func same(a, b table, group func(row) string) bool {
	return maps.EqualFunc(a.by(group), b.by(group), func(a, b table) bool { return len(a) == len(b) })
}

// differing returns the sorted names of the fields that have other values for some key.
func differing(a, b table) []string {
	balance := map[[3]string]int{}
	for sign, t := range map[int]table{1: a, -1: b} {
		for _, w := range t {
			for name, value := range w.fields {
				balance[[3]string{name, w.key, value}] += sign
			}
		}
	}
	names := map[string]bool{}
	for cell, n := range balance {
		if n != 0 {
			names[cell[0]] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}
