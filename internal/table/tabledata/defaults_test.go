package tabledata_test

import (
	"testing"

	"millrace/internal/format/schema"
	"millrace/internal/table/tabledata"
)

func TestEmptyDefaultCounts(t *testing.T) {
	for rule, want := range map[string]int{`,"default":""`: 1, `,"default":"a"`: 1, `,"default":null`: 0, ``: 0} {
		for _, format := range []schema.Type{schema.Avro, schema.JSON} {
			tb := newUpsertTable(t, tabledata.EnvelopeAuto)
			tb.layout.RecordsWarnings = true
			values := [][]byte{
				connectJSON(`{"id":1}`, `id "type":"int32"`),
				connectJSON(`{"id":1,"x":""}`, `id "type":"int32"`, `x "type":"string","optional":true`+rule),
			}
			if format == schema.Avro {
				nullable := `x ["string","null"]`
				if want == 0 {
					nullable = `x ["null","string"]`
				}
				values[0] = tb.encode(tb.register(format, record("R", `id "int"`)), `{"id":1}`)
				values[1] = tb.encode(tb.register(format, record("R", `id "int"`, nullable+rule)), `{"id":1,"x":""}`)
			}
			var uses tabledata.SchemaUses
			for i, value := range values {
				tb.add(value)
				id, _ := tb.converter(false).SchemaID(tb.row)
				uses.Add(tabledata.SchemaUse{Schema: id, First: int64(i + 1), Last: int64(i + 1)})
			}
			if got, err := tb.layout.AddedDefaults(uses, 0); err != nil || len(got) != want {
				t.Errorf("%s with %q: got the added defaults %q (%v), want %d", format, rule, got, err, want)
			}
		}
	}
}
