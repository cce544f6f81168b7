package iceberg

import (
	"fmt"
	"slices"
)

// Column returns the top-level field with this name.
func (s Schema) Column(name string) (Field, bool) {
	return find(s.Fields, func(f Field) bool { return f.Name == name })
}

// MaxFieldID returns the highest id at any depth.
func (s Schema) MaxFieldID() int {
	id := 0
	for _, f := range s.Fields {
		id = max(id, f.ID, Schema{Fields: f.Type.Fields}.MaxFieldID())
	}
	return id
}

// SameFields reports whether two schemas differ at most in their ID.
func (s Schema) SameFields(other Schema) bool {
	return slices.EqualFunc(s.Fields, other.Fields, sameField)
}

func sameField(a, b Field) bool {
	s, t := a.Type, b.Type
	return a.ID == b.ID && a.Name == b.Name && a.Required == b.Required && a.Doc == b.Doc && s.Kind == t.Kind &&
		s.Precision == t.Precision && s.Scale == t.Scale && s.Length == t.Length && slices.EqualFunc(s.Fields, t.Fields, sameField)
}

// checkUnique refuses an id that is used twice in a schema, or a name that is used twice in a struct.
func checkUnique(fields []Field, ids map[int]bool) error {
	names := map[string]bool{}
	for _, f := range fields {
		if ids[f.ID] || names[f.Name] {
			return fmt.Errorf("field %q with id %d repeats the name or id of another field", f.Name, f.ID)
		}
		ids[f.ID], names[f.Name] = true, true
		if err := checkUnique(f.Type.Fields, ids); err != nil {
			return err
		}
	}
	return nil
}

// renumber assigns ids in the order of Apache's catalogs, siblings before children. It adds them to ids by old id.
func renumber(fields []Field, ids map[int]int) []Field {
	out := slices.Clone(fields)
	for i, f := range fields {
		out[i].ID = len(ids) + 1
		ids[f.ID] = out[i].ID
	}
	for i, f := range fields {
		out[i].Type.Fields = renumber(f.Type.Fields, ids)
	}
	return out
}

// find searches from the end, since lookups are mostly for the newest snapshot or schema.
func find[T any](list []T, match func(T) bool) (found T, ok bool) {
	for _, item := range slices.Backward(list) {
		if match(item) {
			return item, true
		}
	}
	return found, false
}
