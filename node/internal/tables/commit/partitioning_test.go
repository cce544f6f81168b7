package commit

import (
	"testing"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

func TestLaterChoiceOfPartitioningWins(t *testing.T) {
	const byDay, foreign, unsupported = "day(3)", "identity(2)", "identity(4)"
	for _, c := range []struct {
		name, recorded, current string
		columns                 []PartitionColumn
		want                    string
		makeDefault, warns      bool
	}{
		{name: "an older table follows the config", current: "hour(3)", want: byDay, makeDefault: true},
		{name: "an older table keeps another engine's spec", current: foreign, want: foreign},
		{name: "another engine after the config", recorded: byDay, current: "hour(3)", want: "hour(3)"},
		{name: "the config after another engine", recorded: "hour(3)", current: foreign, want: byDay, makeDefault: true},
		{name: "an unsupported spec", recorded: byDay, current: unsupported, want: byDay, warns: true},
		{name: "a column", recorded: byDay, current: foreign, columns: []PartitionColumn{{Name: "kafka_key", Transform: "bucket[4]"}},
			want: "day(3),bucket[4](4)", makeDefault: true},
	} {
		field := map[string]iceberg.PartitionField{
			"hour(3)": {SourceID: 3, Transform: iceberg.Hour}, foreign: {SourceID: 2, Transform: iceberg.Identity},
			unsupported: {SourceID: 4, Transform: iceberg.Identity},
		}[c.current]
		m, err := iceberg.NewMetadata(iceberg.Definition{Location: "s3://b", Schema: tabledata.BaseSchema(),
			Spec: iceberg.PartitionSpec{Fields: []iceberg.PartitionField{field}}, Properties: map[string]string{partitioningKey: c.recorded}}, "uuid", 0)
		if err != nil {
			t.Fatal(err)
		}
		s := &State{Metadata: m}
		p, err := s.ChoosePartitioning(iceberg.Day, c.columns)
		if got := describeFields(p.Spec.Fields); err != nil || got != c.want || p.makeDefault != c.makeDefault || (len(p.Warnings) > 0) != c.warns {
			t.Errorf("%s: got %s in %+v (%v), want %s, as the default: %t, with a warning: %t", c.name, got, p, err, c.want, c.makeDefault, c.warns)
		}
	}
}
