package tables

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/config"
	"millrace/node/internal/tables/commit"
)

// maxPartitionBytes limits a partition value, because manifests hold it in full.
const maxPartitionBytes = 1024

// choosePartitioning decides on the spec of the round's files.
func (r *round) choosePartitioning() error {
	if r.settings.Upsert {
		r.warnOfForeignSpec()
		return nil
	}
	var columns []commit.PartitionColumn
	for _, c := range config.PartitionColumnsOf(r.topic.Configs) {
		columns = append(columns, commit.PartitionColumn(c))
	}
	p, err := r.state.ChoosePartitioning(r.partitioning(), columns)
	r.chosen, r.progress.partitionWarnings = &p, p.Warnings
	return err
}

// warnOfForeignSpec keeps its warning after the commit that has restored the spec of an upsert table.
func (r *round) warnOfForeignSpec() {
	m := r.state.Metadata
	column, _ := m.CurrentSchema().Column(tabledata.PartitionColumn)
	if r.state.Position.Mode == commit.Appends {
		r.progress.partitionWarnings = nil
	} else if !m.DefaultSpec().IsIdentityOf(column) {
		r.progress.partitionWarnings = []string{"another engine has changed the partition spec, which commits undo: " +
			"an upsert table must be partitioned by " + tabledata.PartitionColumn}
	}
}

// tupleSpec returns convertRequest.Spec.
func (r *round) tupleSpec() *iceberg.PartitionSpec {
	if r.chosen == nil || r.chosen.ByTime {
		return nil
	}
	return &r.chosen.Spec
}

// describeSpec lists the fields of a table's default spec.
func describeSpec(m *iceberg.Metadata) (terms []string) {
	columns := m.CurrentSchema().Fields
	for _, f := range m.DefaultSpec().Fields {
		source := f.Name
		if i := slices.IndexFunc(columns, func(c iceberg.Field) bool { return c.ID == f.SourceID }); i >= 0 {
			source = columns[i].Name
		}
		terms = append(terms, f.Transform+"("+source+")")
	}
	return terms
}

// partitioner computes the partition tuples of rows.
type partitioner struct {
	schema iceberg.Schema
	spec   *iceberg.PartitionSpec
	fields []iceberg.BoundField
	// tuple is that of the last row, and key identifies it.
	tuple []iceberg.PartitionValue
	key   []byte
}

func newPartitioner(spec *iceberg.PartitionSpec, schema iceberg.Schema) (*partitioner, error) {
	if spec == nil {
		return nil, nil
	}
	fields, err := spec.Bind(schema)
	return &partitioner{schema: schema, spec: spec, fields: fields, tuple: make([]iceberg.PartitionValue, len(fields))}, err
}

// place sets tuple and key. It fails for a value that is too long, or whose partition value overflows.
func (p *partitioner) place(row tabledata.Row) error {
	p.key = p.key[:0]
	for i, f := range p.fields {
		v := &p.tuple[i]
		if source := &row[f.Column]; source.Valid {
			*v = f.Apply(source.Int, source.Bytes)
			// Readers prune by the order of partition values, and disagree on one that overflows.
			if (source.Int < 0) != (v.Int < 0) && !strings.HasPrefix(p.spec.Fields[i].Transform, iceberg.Bucket) {
				return fmt.Errorf("the table is partitioned by %s of %s, which overflows for %d",
					p.spec.Fields[i].Transform, p.schema.Fields[f.Column].Name, source.Int)
			}
			p.key = binary.AppendUvarint(p.key, uint64(len(v.Text))+1)
			p.key = append(binary.AppendVarint(p.key, v.Int), v.Text...)
		} else {
			*v, p.key = iceberg.PartitionValue{}, append(p.key, 0)
		}
		if len(v.Text) > maxPartitionBytes {
			return fmt.Errorf("the table is partitioned by %s, whose value has more than %d bytes", p.schema.Fields[f.Column].Name, maxPartitionBytes)
		}
	}
	return nil
}

// copySources keeps a row in the partition of the one that it replaces.
func (p *partitioner) copySources(to, from tabledata.Row) {
	for _, f := range p.fields {
		to[f.Column] = from[f.Column]
	}
}
