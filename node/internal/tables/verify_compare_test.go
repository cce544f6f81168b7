package tables

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/internal/table/tabledata"
)

// rawRow parses "PARTITION:OFFSET=VALUE".
func rawRow(t *testing.T, text string) tabledata.Row {
	t.Helper()
	var r tabledata.Record
	if _, err := fmt.Sscanf(text, "%d:%d=%s", &r.Partition, &r.Offset, &r.Value); err != nil {
		t.Fatal(err)
	}
	c, err := tabledata.NewConverter(tabledata.Layout{Schema: tabledata.BaseSchema()}, tabledata.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return c.Raw(r)
}

func TestRowsAreComparedOnceAcrossPages(t *testing.T) {
	schema := tabledata.BaseSchema()
	converter, err := tabledata.NewConverter(tabledata.Layout{Schema: schema}, tabledata.Options{})
	if err != nil {
		t.Fatal(err)
	}
	record := func(offset int64, value string) expectedRow {
		row := rawRow(t, fmt.Sprintf("0:%d=%s", offset, value))
		return expectedRow{offset: offset, raw: tabledata.Hash(schema, row)}
	}
	const all = "0:2=a 0:4=b 0:5=c"
	for _, c := range []struct {
		name, rows   string
		completeFrom int64
		want         string
	}{
		{"in any order", "0:5=c 0:2=a 0:4=b", 0, "3 matched"},
		{"before the log, after the plan, and of another leader", all + " 0:1=x 0:7=x 1:2=x", 2, "3 matched"},
		{"lost", "0:2=a 0:5=c", 0, "2 matched, missing 0:4"},
		{"changed", "0:2=a 0:4=x 0:5=c", 0, "2 matched, different 0:4"},
		{"one lost and one repeated", "0:2=a 0:2=a 0:4=b", 0, "2 matched, duplicate 0:2, missing 0:5"},
		{"aborted", all + " 0:3=x", 0, "3 matched, unexpected 0:3"},
		{"compacted", all + " 0:3=x", 8, "3 matched"},
		{"outside the offsets", all + " 0:8=x 0:-1=x", 8, "3 matched, unexpected 0:8, unexpected 0:-1"},
		{"outside the partitions", all + " 2:0=x -1:0=x", 8, "3 matched, unexpected 2:0, unexpected -1:0"},
	} {
		var total adminapi.TableComparison
		for _, w := range []verifyWindow{
			{first: 2, end: 5, records: []expectedRow{record(2, "a"), record(4, "b")}},
			{first: 5, end: 6, records: []expectedRow{record(5, "c")}, last: true},
		} {
			w.completeFrom, w.tableEnd = c.completeFrom, 8
			page := rowComparison{schema: schema, converter: converter, partitions: 2, windows: []verifyWindow{w}}
			scan := page.scan("file")
			for text := range strings.FieldsSeq(c.rows) {
				scan.add(rawRow(t, text))
			}
			if err := page.recheck(&page.windows[0], tabledata.Record{Offset: 4, Value: []byte("b")}); err != nil {
				t.Fatal(err)
			}
			if page.result.Matched+page.result.Differences() > 0 && !slices.ContainsFunc(scan.spans, page.concerns) {
				t.Errorf("%s: got the spans %v, want one that concerns offsets %d to %d", c.name, scan.spans, w.first, w.end)
			}
			page.reportMissing()
			total.Add(page.result)
		}
		got := fmt.Sprint(total.Matched, " matched")
		for _, d := range total.Examples {
			got += fmt.Sprintf(", %s %d:%d", d.Kind, d.Partition, d.Offset)
		}
		if got != c.want || total.Differences() != int64(len(total.Examples)) {
			t.Errorf("%s: got %s in %d differences, want %s", c.name, got, total.Differences(), c.want)
		}
	}
}
