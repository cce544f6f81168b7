package tables

import (
	"errors"
	"fmt"
	"testing"

	"millrace/internal/format/schema/jsonschema"
	"millrace/internal/table/tabledata"
)

func TestCarriedValuesAreCompared(t *testing.T) {
	record := func(offset int64, body string) tabledata.Record {
		const text = `{"schema":{"type":"struct","fields":[{"type":"string","field":"body"}]},"payload":{"body":%q}}`
		return tabledata.Record{Offset: offset, Key: []byte("k"), Value: fmt.Appendf(nil, text, body)}
	}
	log := []tabledata.Record{record(0, "old"), record(1, "new"), record(2, "__debezium_unavailable_value"), record(3, "__debezium_unavailable_value")}
	layout := tabledata.Layout{Schema: tabledata.BaseSchema(), Fields: tabledata.EmptyProperty, Upsert: true, Envelope: tabledata.EnvelopeAuto}
	options := tabledata.Options{Value: tabledata.Part{Lookup: schemaLookup{}.find, ParseConnect: jsonschema.ParseConnect}}
	must := func(err error) {
		if err != nil {
			t.Helper()
			t.Fatalf("got %v, want no error", err)
		}
	}
	converter, err := tabledata.NewConverter(layout, options)
	must(err)
	_, err = converter.Upsert(log[0])
	need, _ := errors.AsType[*tabledata.Need](err)
	source, err := options.SchemaFor(*need)
	must(err)
	layout, _, err = layout.Evolve(source, *need)
	must(err)
	converter, err = tabledata.NewConverter(layout, options)
	must(err)
	column := tabledata.ColumnIndex(layout.Schema, "body")

	for _, x := range []struct {
		carried         string
		compacted, want int64
	}{{"new", 0, 0}, {"old", 0, 1}, {"old", 2, 0}} {
		c := &rowComparison{schema: layout.Schema, converter: converter, upserts: &upsertCheck{}}
		w := &verifyWindow{records: make([]expectedRow, len(log))}
		row, err := converter.Upsert(log[3])
		must(err)
		if c.addCarried(w, row, 3, []int{column}) {
			t.Error("got an unmarked null accepted, want it reported")
		}
		row[column] = tabledata.BytesValue([]byte(x.carried))
		c.addCarried(w, row, 3, []int{column})
		for _, r := range log {
			c.followCarried(r, []*carriedValue{&w.carried[0]}, min(x.compacted, r.Offset))
		}
		if c.result.Different != x.want {
			t.Errorf("%+v: got %d different rows, want %d", x, c.result.Different, x.want)
		}
	}
}
