package schemas

import (
	"fmt"
	"testing"
)

func TestDeletedAliasesAreRemembered(t *testing.T) {
	const aliased, plain = `{"aliases":["a"]}`, `"plain"`
	for _, c := range []struct {
		name, deleted string
		// latest deletes the version before the next is registered, which then takes its number.
		latest, retired, want bool
	}{
		{"aliases", aliased, false, true, true},
		{"aliases in the latest version", aliased, true, true, true},
		{"no aliases", plain, false, true, false},
		{"no record of the version", plain, false, false, true},
	} {
		m := &Image{}
		apply := func(records []Record, err error) {
			if err != nil {
				t.Fatalf("%s: got %v, want no error", c.name, err)
			}
			for _, r := range records {
				m = m.Apply(0, r)
			}
		}
		add := func(number, id int, text string) {
			names := fmt.Sprintf(`"subject":"s","version":%d`, number)
			apply([]Record{{
				Key:   fmt.Appendf(nil, `{"keytype":"SCHEMA",%s,"magic":1}`, names),
				Value: fmt.Appendf(nil, `{%s,"id":%d,"schema":%q,"deleted":%t}`, names, id, text, id == 2),
			}}, nil)
		}
		add(1, 1, `"int"`)
		add(2, 2, c.deleted)
		_, records, err := m.DeleteVersion("s", 2, true)
		if c.retired {
			records = m.RetireIDs("s", records)
		}
		apply(records, err)
		number := 3
		if c.latest {
			number = 2
		}
		add(number, 3, `"long"`)
		add(number+1, 4, `"double"`)
		across, after := m.MayHaveDeletedAliases("s", 3, 1), m.MayHaveDeletedAliases("s", 3, 4)
		if across != c.want || after {
			t.Errorf("%s: got %t across the deletion and %t after it, want %t and false", c.name, across, after, c.want)
		}
	}
}
