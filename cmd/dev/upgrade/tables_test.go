package main

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"millrace/internal/base/level"
)

// continueTables checks that this build reads the tables of a release, and appends to them.
func continueTables(t *testing.T, r release, binary string) {
	if runtime.GOOS != "linux" {
		t.Skip("the paths in the tables need /proc")
	}
	b, want := startOnOldTables(t, r, binary)
	got, err := b.tableStates(t.Context())
	if err != nil || !maps.Equal(got, want) {
		t.Fatalf("got the tables %v and %v, want %v\n%s", got, err, want, b.LogTail())
	}
	oldColumns := b.columnsOf(t, "orders")
	b.must(t, "cluster upgrade --finish")
	if got, err = b.appendRows(t.Context(), 100); err != nil {
		t.Fatalf("%v\n%s", err, b.LogTail())
	}
	for topic, state := range want {
		state.Rows++
		if got[topic] != state {
			t.Errorf("%s after another record: got %+v, want %+v", topic, got[topic], state)
		}
		var verified struct{ Matched int64 }
		if err := b.cliJSON(t.Context(), "table verify "+topic, &verified); err != nil || verified.Matched != state.Rows {
			t.Errorf("table verify %s: got %d matching rows and %v, want %d", topic, verified.Matched, err, state.Rows)
		}
	}
	// Queries keep working if the old columns keep their names, types and positions.
	wantColumns := oldColumns
	if r.level < level.Eight {
		wantColumns = append(oldColumns, tableColumn{"kafka_schema_id", "int"}, tableColumn{"kafka_type_name", "string"}, tableColumn{"kafka_schema_guessed", "boolean"})
	}
	hasID := slices.ContainsFunc(oldColumns, func(c tableColumn) bool { return c.Name == "id" })
	if columns := b.columnsOf(t, "orders"); !hasID || !slices.Equal(columns, wantColumns) {
		t.Errorf("got the columns %v, want %v with id among them", columns, wantColumns)
	}
}

type tableColumn struct{ Name, Type string }

func (b *bucketBroker) columnsOf(t *testing.T, topic string) []tableColumn {
	t.Helper()
	var described struct{ Columns []tableColumn }
	if err := b.cliJSON(t.Context(), "table describe "+topic, &described); err != nil {
		t.Fatal(err)
	}
	return described.Columns
}

func startOnOldTables(t *testing.T, r release, binary string) (b *bucketBroker, want map[string]tableState) {
	t.Helper()
	dir, name := t.TempDir(), filepath.Join("testdata", r.dataOf("tables"))
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(name + ".json")
	check(err)
	check(json.Unmarshal(text, &want))
	check(unpack(name+".tar.gz", dir))
	// The tables return to their recorded path. The manual says to delete the marker after moving a data directory.
	check(os.Rename(filepath.Join(dir, "lake"), filepath.Join(dir, "unpacked")))
	check(os.Mkdir(filepath.Join(dir, "lake"), 0o755))
	check(os.Rename(filepath.Join(dir, "unpacked"), filepath.Join(dir, tablesDir)))
	check(os.RemoveAll(filepath.Join(dir, "1", "tables.origin")))
	b, err = startBucketBroker(t.Context(), r, binary, dir, "1", "unused", tablesURL, noTiering)
	check(err)
	t.Cleanup(func() { check(b.Kill()) })
	return b, want
}
