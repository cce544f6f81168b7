package tabledata_test

import (
	"fmt"
	"testing"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/format/schema"
	"millrace/internal/table/tabledata"
	"millrace/internal/testkit/benchcpu"
)

// BenchmarkChangeEvents writes Debezium's events in Avro to a data file, in each mode of a table.
func BenchmarkChangeEvents(b *testing.B) {
	timeField := func(name, literal, logical string) string {
		return fmt.Sprintf(`%s {"type":%q,"connect.name":"io.debezium.time.%s"}`, name, literal, logical)
	}
	row := record("Value", `id "long"`, `name "string"`, `note ["null","string"]`, `price "double"`,
		timeField("born", "int", "Date"), timeField("seen", "long", "MicroTimestamp"), timeField("placed", "string", "ZonedTimestamp"))
	envelope := record("Envelope", `before ["null",`+row+`]`, `after ["null","Value"]`, "source "+record("Source", `connector "string"`, `lsn "long"`), `op "string"`)
	for _, mode := range []string{"append", "older upsert", "upsert"} {
		b.Run(mode, func(b *testing.B) {
			tb := newTable(b)
			tb.layout.Upsert = mode != "append"
			if mode == "upsert" {
				tb.layout.Envelope = tabledata.EnvelopeAuto
			}
			key, value := tb.register(schema.Avro, record("Key", `id "long"`)), tb.register(schema.Avro, envelope)
			records := make([]tabledata.Record, 10_000)
			for i := range records {
				after := fmt.Sprintf(`{"id":%d,"name":"customer %d","note":"order %x","price":12.5,"born":%d,"seen":%d,"placed":"2026-03-01T09:30:00.%06dZ"}`,
					i, i*i, i*i*i, i%9000, i*7919, i)
				event := fmt.Sprintf(`{"before":null,"after":%s,"source":{"connector":"postgresql","lsn":%d},"op":"u"}`, after, i)
				records[i] = tabledata.Record{Offset: int64(i), Key: tb.encode(key, fmt.Sprintf(`{"id":%d}`, i)), Value: tb.encode(value, event)}
			}
			tb.addRecord(records[0])
			start := benchcpu.Used(b)
			for b.Loop() {
				tb.writeFile(records)
			}
			b.ReportMetric(float64(benchcpu.Used(b)-start)/float64(b.N*len(records)), "cpu-ns/record")
		})
	}
}

// writeFile does for each record what a worker does.
func (tb *table) writeFile(records []tabledata.Record) {
	converter := tb.converter(false)
	convert := converter.Convert
	if tb.layout.Upsert {
		convert = converter.Upsert
	}
	w, err := parquetfile.Files{}.NewWriter(tb.layout.Schema)
	tb.must(err)
	identity := tabledata.KeyIdentity{Formats: []tabledata.KeyFormat{{Prefix: records[0].Key[:5]}}}
	for i := range records {
		row, err := convert(records[i])
		tb.must(err)
		tb.must(w.Write(row))
		if tb.layout.Envelope != "" {
			_, err := converter.NewKeyFormat(&records[i], identity.Formats)
			tb.must(err)
		}
		if tb.layout.Upsert {
			identity.Hash(records[i].Key)
		}
	}
	_, _, err = w.Finish()
	tb.must(err)
}
