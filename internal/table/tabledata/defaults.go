package tabledata

import (
	"cmp"
	"maps"
	"slices"

	"millrace/internal/table/iceberg"
)

// defaultedIDs returns the ids of the columns whose fields have a default or cannot be null. When a database adds
// such a column, its existing rows get a value without a change event.
func (p *projection) defaultedIDs(source SourceType, columns []iceberg.Field) (ids []int) {
	for i, f := range source.Fields {
		defaulted := f.HasDefault || f.Required
		if part := &p.parts[i]; defaulted && part.step != stepNoColumn {
			ids = append(ids, columns[part.position].ID)
		}
	}
	return ids
}

// AddedDefaults returns, sorted, the fields with a default that some event has lacked before the first one had them.
// Events before since do not count, because a full snapshot has replaced their rows.
func (l Layout) AddedDefaults(uses SchemaUses, since int64) ([]string, error) {
	h, err := parseHistory(l)
	if err != nil {
		return nil, err
	}
	// A schema without times is older than the list, or has been adopted for a record that is still to come.
	lastUsed := -1
	for i, t := range h.Types {
		if uses.index(t.Schema) >= 0 {
			lastUsed = i
		}
	}
	var rows []rowSchema
	for _, t := range h.Types[:lastUsed+1] {
		if len(t.Order) == 0 {
			continue
		}
		s := rowSchema{fields: h.fieldNames(t), defaulted: h.fieldNames(adoptedType{Order: t.Defaulted})}
		if at := uses.index(t.Schema); at >= 0 {
			s.SchemaUse = uses[at]
		}
		rows = append(rows, s)
	}
	slices.SortStableFunc(rows, rowSchema.compare)
	return addedDefaults(rows, since), nil
}

// rowSchema is a schema of change events, with their times, or 0 if those are unknown.
type rowSchema struct {
	SchemaUse
	fields, defaulted []string
}

func (s rowSchema) compare(other rowSchema) int { return cmp.Compare(s.First, other.First) }

// addedDefaults takes the schemas in the order of their first events.
func addedDefaults(schemas []rowSchema, since int64) []string {
	seen, added := map[string]bool{}, map[string]bool{}
	var hasOlderRows bool
	for _, s := range schemas {
		for _, name := range s.defaulted {
			if hasOlderRows && !seen[name] {
				added[name] = true
			}
		}
		for _, name := range s.fields {
			seen[name] = true
		}
		hasOlderRows = hasOlderRows || s.Last >= since
	}
	return slices.Sorted(maps.Keys(added))
}
