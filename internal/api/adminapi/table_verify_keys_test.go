package adminapi

import (
	"fmt"
	"testing"
)

func TestTableKeyCheck(t *testing.T) {
	type entry struct {
		offset int64
		kind   TableKeyKind
	}
	for name, c := range map[string]struct {
		// The planned range ends at offset 10. after is the page that follows it.
		pages []entry
		after TableKeys
		later int64
		want  string
	}{
		"a replaced row":                     {pages: []entry{{1, TableKeyRow}, {5, TableKeyRecord}}, want: "0 missing, 1 unexpected"},
		"two rows without records":           {pages: []entry{{1, TableKeyRow}, {5, TableKeyRow}}, want: "0 missing, 1 unexpected"},
		"a superseded record":                {pages: []entry{{1, TableKeyRowless}, {5, TableKeyRecord}}, want: "0 missing, 0 unexpected"},
		"a record without a row":             {pages: []entry{{1, TableKeyRowless}}, want: "1 missing, 0 unexpected"},
		"one that was superseded meanwhile":  {pages: []entry{{1, TableKeyRowless}}, later: 10, want: "0 missing, 0 unexpected"},
		"one that was deleted meanwhile":     {pages: []entry{{1, TableKeyRowless}}, after: TableKeys{LogStart: 2}, want: "0 missing, 0 unexpected"},
		"a row whose tombstone was missed":   {pages: []entry{{1, TableKeyCompactedRow}}, want: "0 missing, 1 unexpected"},
		"a row whose update the table lacks": {pages: []entry{{1, TableKeyCompactedRow}}, later: 12, want: "0 missing, 0 unexpected"},
		"a row of a table that has moved on": {pages: []entry{{1, TableKeyCompactedRow}}, after: TableKeys{TableEnd: 20}, want: "0 missing, 0 unexpected"},
	} {
		check := TableKeyCheck{Planned: TableRange{End: 10}}
		for _, e := range c.pages {
			var page TableKeys
			page.Add([12]byte{1}, e.offset, e.kind)
			check.Add(page)
		}
		if c.later > 0 {
			c.after.Add([12]byte{1}, c.later, TableKeyRecord)
		}
		err := check.Finish(func(TableRange) (*TableVerifyResponse, error) {
			return &TableVerifyResponse{Keys: []TableKeys{c.after}}, nil
		})
		if got := fmt.Sprintf("%d missing, %d unexpected", check.Result.Missing, check.Result.Unexpected); got != c.want || err != nil {
			t.Errorf("%s: got %s and %v, want %s", name, got, err, c.want)
		}
	}
}
