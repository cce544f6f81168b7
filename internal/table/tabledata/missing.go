package tabledata

import (
	"cmp"
	"slices"
)

// maxSchemaUses limits a list that each Iceberg snapshot repeats.
const maxSchemaUses = 8

// SchemaUse has the times of the first and the last change event with a schema, in microseconds.
type SchemaUse struct {
	Schema int32 `json:"id"`
	First  int64 `json:"first"`
	Last   int64 `json:"last"`
}

// SchemaUses has the schemas that were used last.
type SchemaUses []SchemaUse

func (s SchemaUses) index(schema int32) int {
	return slices.IndexFunc(s, func(u SchemaUse) bool { return u.Schema == schema })
}

// Add includes further events. They may come in any order, so partitions can be read independently.
func (s *SchemaUses) Add(use SchemaUse) {
	if at := s.index(use.Schema); at >= 0 {
		known := &(*s)[at]
		known.First, known.Last = min(known.First, use.First), max(known.Last, use.Last)
		return
	}
	*s = append(*s, use)
	slices.SortStableFunc(*s, func(a, b SchemaUse) int { return cmp.Compare(b.Last, a.Last) })
	*s = (*s)[:min(len(*s), maxSchemaUses)]
}

// MissingColumn is a field that events have stopped carrying.
type MissingColumn struct {
	Name string
	// LastCarried is the time of the last event that had it. It is 0 if that is unknown, or if the field has returned.
	LastCarried int64
}

// MissingColumns returns, sorted by name, the fields that some event has had, and that a later one has lacked.
// Events before since do not count as lacking any. Fields are compared by name, so a new type is no missing column.
func (l Layout) MissingColumns(uses SchemaUses, since int64) (columns []MissingColumn, _ error) {
	h, err := parseHistory(l)
	if err != nil {
		return nil, err
	}
	var missing []string
	var latest int64
	carried := map[string]int64{}
	for i, later := range h.Types {
		use := uses.index(later.Schema)
		if use < 0 || uses[use].Last < since || len(later.Order) == 0 {
			continue
		}
		latest = max(latest, uses[use].Last)
		seen := map[string]bool{}
		for _, name := range h.fieldNames(later) {
			seen[name], carried[name] = true, max(carried[name], uses[use].Last)
		}
		for j, other := range h.Types {
			// A schema without times is older than the list, or has been adopted for a record that is still to come.
			earlier := j < i
			if at := uses.index(other.Schema); at >= 0 {
				earlier = uses[at].First < uses[use].Last
			}
			if !earlier {
				continue
			}
			for _, name := range h.fieldNames(other) {
				if !seen[name] {
					seen[name] = true
					missing = append(missing, name)
				}
			}
		}
	}
	slices.Sort(missing)
	for _, name := range slices.Compact(missing) {
		column := MissingColumn{Name: name}
		if carried[name] < latest {
			column.LastCarried = carried[name]
		}
		columns = append(columns, column)
	}
	return columns, nil
}

func (h *history) fieldNames(t adoptedType) (names []string) {
	for _, id := range t.Order {
		if column := h.Columns[id]; column != nil && !column.OfKey {
			names = append(names, truncate(column.Name, maxColumnNameBytes))
		}
	}
	return names
}
