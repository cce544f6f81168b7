package simtest_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/backend/parquetfile"
	"millrace/internal/format/schema/jsonschema"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/iceberg/icebergtest"
	"millrace/internal/table/tablebackend"
	"millrace/internal/table/tabledata"
	"millrace/internal/testkit/buckettest"
	"millrace/node/host"
	"millrace/node/schemas"
	"millrace/partition/batch"
)

const tableURL = "s3://tables"

// tableBucket counts its changes, and refuses writes while it is down.
type tableBucket struct {
	buckettest.Memory
	changes int
	down    bool
}

func (b *tableBucket) Put(name string, data []byte, ifAbsent bool, deadline host.Instant) error {
	if b.down {
		return errors.New("the bucket is down")
	}
	b.changes++
	return b.Memory.Put(name, data, ifAbsent, deadline)
}

func (b *tableBucket) Delete(name string, deadline host.Instant) error {
	b.changes++
	return b.Memory.Delete(name, deadline)
}

func (b *tableBucket) backend() *tablebackend.Backend {
	return &tablebackend.Backend{Bucket: b, URL: tableURL, Files: parquetfile.Files{}, ParseConnect: jsonschema.ParseConnect}
}

func (orderSchema) RowMessage(payload []byte, _ bool) (string, []byte, error) {
	return "", payload, nil
}

// RowDecoder gives an order one field, with the size of its payload.
func (orderSchema) RowDecoder(string) (tabledata.Decoder, error) {
	size := tabledata.SourceField{Name: "size", Type: tabledata.SourceType{Kind: iceberg.Long}}
	return tabledata.Decoder{
		Type: tabledata.SourceType{Kind: iceberg.Struct, Fields: []tabledata.SourceField{size}},
		Decode: func(data []byte, _ *tabledata.Arena) (tabledata.Value, error) {
			return tabledata.Value{Valid: true, Items: []tabledata.Value{tabledata.IntValue(int64(len(data)))}}, nil
		},
	}, nil
}

func (x *configWorld) enableTable(configs ...string) {
	x.configureTopic(slices.Concat([]string{"table.commit.interval.ms", "1000"}, configs, []string{"table.enable", "true"})...)
}

// awaitTable polls the status of t's table for two simulated minutes.
func (x *configWorld) awaitTable(want string, holds func(adminapi.TableStatus) bool) adminapi.TableStatus {
	for deadline := x.h.Clock.Now().Add(2 * time.Minute); ; x.h.Clock.Sleep(250 * time.Millisecond) {
		r, err := adminapi.CallTableStatus.Invoke(x.admin, &adminapi.TableRequest{Topic: "t"})
		if err == nil && holds(r.Tables[0]) {
			return r.Tables[0]
		}
		x.want(x.h.Clock.Now() < deadline, "got %+v (%v), want %s", r, err, want)
	}
}

func (x *configWorld) awaitRows(n int64) adminapi.TableStatus {
	return x.awaitTable(fmt.Sprint("a complete table with rows: ", n), func(s adminapi.TableStatus) bool {
		return s.State == adminapi.TableActive && !s.Rebuilding && s.Lag == 0 && s.Rows == n
	})
}

func (x *configWorld) awaitTableState(state adminapi.TableState, reason string) adminapi.TableStatus {
	return x.awaitTable(fmt.Sprintf("%s with %q", state, reason), func(s adminapi.TableStatus) bool {
		return s.State == state && strings.Contains(s.Reason, reason)
	})
}

// wantTableKeys reads t's table from the built-in catalog. It also checks that each row is in the file of its partition.
func (x *configWorld) wantTableKeys(want ...string) {
	loaded, err := adminapi.CallTableLoad.Invoke(x.admin, &adminapi.TableRequest{Topic: "t"})
	x.must(err)
	m, err := iceberg.ParseMetadata(loaded.Metadata)
	x.must(err)
	head, _ := m.Head()
	objects, schema := icebergtest.Reader{Bucket: &x.tables, URL: tableURL}, m.CurrentSchema()
	_, entries, err := objects.Scan(head)
	x.must(err)
	var got []string
	for _, e := range entries {
		data, err := objects.Get(e.File.Path)
		x.must(err)
		rows, err := parquetfile.Files{}.NewReader(data, schema)
		x.must(err)
		spec, _ := m.Spec(e.File.SpecID)
		for row, err := rows.Next(); !errors.Is(err, io.EOF); row, err = rows.Next() {
			x.must(err)
			fields, err := spec.Bind(schema)
			x.must(err)
			for i, f := range fields {
				at, want := f.Apply(row[f.Column].Int, row[f.Column].Bytes), e.File.PartitionValues()[i]
				x.want(at == want, "got a row of %s %v, want %v", spec.Fields[i].Name, at, want)
			}
			got = append(got, string(row[tabledata.ColumnIndex(schema, tabledata.KeyColumn)].Bytes))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	x.want(slices.Equal(got, want), "got the keys %q, want %q", got, want)
}

func obeysTableEnable(x *configWorld) {
	x.set("true")
	x.awaitRows(1)
	x.set("false")
	x.produce(x.record("second", 1))
	x.h.Clock.Sleep(2 * time.Minute)
	x.awaitTableState(adminapi.TableStopped, "table.enable")
	x.wantTableKeys("first")
	x.set("true")
	x.awaitRows(2)
	x.wantTableKeys("first", "second")
}

func obeysTableInterval(x *configWorld) {
	x.enableTable("table.commit.interval.ms", "3600000")
	x.awaitRows(1)
	x.produce(x.record("second", 1))
	x.h.Clock.Sleep(2 * time.Minute)
	x.wantTableKeys("first")
	x.set("1000")
	x.awaitRows(2)
	x.produce(x.record("third", 1))
	x.h.Clock.Sleep(2 * time.Second)
	x.wantTableKeys("first", "second", "third")
}

func obeysTableColumns(x *configWorld) {
	var v *schemas.Version
	_, err := x.started[0].Schemas().Change(time.Minute, func(m *schemas.Image) (records []schemas.Record, err error) {
		v, records, err = m.Register("t-value", schemas.Candidate{Type: schemas.Avro, Text: `"null"`})
		return records, err
	})
	x.must(err)
	order, size := x.record("order", 0), adminapi.TableColumn{Name: "size", Type: "long"}
	order.Value = binary.BigEndian.AppendUint32([]byte{0}, uint32(v.ID))
	x.produce(order)
	x.enableTable("table.columns", "raw")
	s := x.awaitRows(2)
	x.want(!slices.Contains(s.Columns, size) && s.ErrorRows == 0, "got %+v, want raw rows", s)
	x.set("auto")
	x.produce(x.record("unframed", 1), order) // the conversion stops inside this batch
	s = x.awaitRows(4)
	x.want(slices.Contains(s.Columns, size) && s.ErrorRows == 1, "got %+v, want the column size and one error row", s)
	x.wantTableKeys("first", "order", "unframed", "order")
	_, err = x.started[0].Schemas().Change(time.Minute, func(m *schemas.Image) (records []schemas.Record, err error) {
		_, records, err = m.Register("t-value", schemas.Candidate{Type: "JSON", Text: `"null"`})
		return records, err
	})
	x.must(err)
	x.set("latest")
	x.produce(x.record("plain", 1))
	s = x.awaitRows(5)
	x.want(s.ErrorRows == 1, "got %+v, want no error for a value without a schema id", s)
}

func obeysTablePartitioning(x *configWorld) {
	x.enableTable("table.merge.enable", "false")
	twoHours := []batch.Record{{Key: []byte("a"), Timestamp: 1}, {Key: []byte("b"), Timestamp: 3_600_001}}
	x.produce(twoHours...)
	byDay := x.awaitRows(3).Files
	x.set("hour")
	x.produce(twoHours...)
	byHour := x.awaitRows(5).Files
	x.want(byDay == 2 && byHour == 4, "got %d and then %d files, want 2 and 4", byDay, byHour)
	x.wantTableKeys("first", "a", "b", "a", "b")
}

// commitSingly creates a table with one file and one snapshot for each of its rows.
func (x *configWorld) commitSingly(rows int64) {
	x.enableTable("table.merge.enable", "false")
	for n := int64(1); n < rows; n++ {
		x.awaitRows(n)
		x.produce(x.record("k", 1))
	}
	s := x.awaitRows(rows)
	x.want(s.Files == rows && s.Snapshots == int(rows), "got %+v, want %d files and snapshots", s, rows)
}

func obeysTableMerge(x *configWorld) {
	x.commitSingly(20)
	x.set("true")
	x.awaitTable("20 rows in fewer files", func(s adminapi.TableStatus) bool { return s.Rows == 20 && s.Files < 20 })
}

func obeysTableSnapshotRetention(x *configWorld) {
	x.commitSingly(20)
	x.set("1000")
	x.awaitTable("one snapshot", func(s adminapi.TableStatus) bool { return s.Snapshots == 1 })
	objects, err := x.tables.List("", "", 0)
	x.must(err)
	got := strings.Count(fmt.Sprint(objects), ".metadata.json")
	x.want(got == 12, "got %d metadata files, want the current one, ten earlier ones, and one that awaits deletion", got)
}
