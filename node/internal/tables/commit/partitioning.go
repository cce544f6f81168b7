package commit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// partitioningKey records the spec that the configs last asked for. While they ask for the same, another default spec is
// another engine's decision.
const partitioningKey = "millrace.partitioning"

// PartitionColumn is an item of table.partition.columns.
type PartitionColumn struct{ Name, Transform string }

// Partitioning is the spec for the files of an append.
type Partitioning struct {
	Spec iceberg.PartitionSpec
	// ByTime means that Spec has only the configured day or hour of the record's timestamp.
	ByTime bool
	// Warnings say where Spec differs from the configs or from the table's default spec.
	Warnings []string

	makeDefault bool
	// record is the value for partitioningKey, or empty.
	record string
}

// ChoosePartitioning follows the configs, or another engine if that has changed the spec after them. period is
// iceberg.Day or iceberg.Hour.
func (s *State) ChoosePartitioning(period string, columns []PartitionColumn) (Partitioning, error) {
	m := s.Metadata
	timestamp, err := partitionColumn(m.CurrentSchema(), period)
	if err != nil {
		return Partitioning{}, err
	}
	byTime, current := m.TimeSpec(timestamp, period), m.DefaultSpec()
	fields, warnings := s.partitionFields(columns)
	p := Partitioning{Spec: byTime, ByTime: len(fields) == 0, Warnings: warnings, makeDefault: true}
	if !p.ByTime {
		p.Spec = m.SpecOf(slices.Concat(byTime.Fields, fields))
	}
	wanted := describeFields(p.Spec.Fields)
	p.record = wanted
	if describeFields(current.Fields) == wanted {
		p.Spec = current
		return p, nil
	}
	if !s.foreignSpec(timestamp, wanted, len(fields)) {
		return p, nil
	}
	p.makeDefault = false
	_, err = current.Bind(m.CurrentSchema())
	switch {
	case err != nil:
	case slices.ContainsFunc(current.Fields, s.isOfErrors):
		err = fmt.Errorf("partitioning by %s is not supported", tabledata.ErrorColumn)
	default:
		p.Spec, p.ByTime = current, false
		return p, nil
	}
	p.Warnings = append(p.Warnings, fmt.Sprintf("new files are partitioned by the topic's configs, not by the spec that another engine has set: %v", err))
	return p, nil
}

// foreignSpec reports whether the default spec, which is not the wanted one, is another engine's and newer than the configs.
func (s *State) foreignSpec(timestamp iceberg.Field, wanted string, columns int) bool {
	current, recorded := s.Metadata.DefaultSpec(), s.Metadata.Properties[partitioningKey]
	partition, _ := s.Metadata.CurrentSchema().Column(tabledata.PartitionColumn)
	switch {
	case current.IsIdentityOf(partition) && len(s.Position.Offsets) == 0: // it was an upsert table
		return false
	case recorded != "":
		return recorded == wanted
	}
	own := current.Transform() != "" && current.Fields[0].SourceID == timestamp.ID
	return !own && columns == 0
}

func (s *State) isOfErrors(f iceberg.PartitionField) bool {
	column, _ := s.Metadata.CurrentSchema().Column(tabledata.ErrorColumn)
	return f.SourceID == column.ID
}

// partitionFields leaves out the columns that cannot be used. A typed column appears only with its first record.
func (s *State) partitionFields(columns []PartitionColumn) (fields []iceberg.PartitionField, warnings []string) {
	for _, c := range columns {
		column, found := s.columnOnceNamed(c.Name)
		_, supported := iceberg.NewTransform(c.Transform, column.Type.Kind)
		repeated := slices.ContainsFunc(fields, func(f iceberg.PartitionField) bool { return f.SourceID == column.ID })
		switch {
		case !found:
			warnings = append(warnings, fmt.Sprintf("table.partition.columns names %q, and the table has no such column yet", c.Name))
		case !supported:
			warnings = append(warnings, fmt.Sprintf("table.partition.columns names %q, whose type %s does not support %s", c.Name, column.Type, c.Transform))
		case !repeated:
			// Even an identity gets a name of its own, which stays valid when columns are renamed.
			name := column.Name + "_" + strings.NewReplacer("[", "_", "]", "").Replace(c.Transform)
			fields = append(fields, iceberg.PartitionField{SourceID: column.ID, Name: name, Transform: c.Transform})
		}
	}
	return fields, warnings
}

// columnOnceNamed returns the column that has a name, or else the one that last had it.
func (s *State) columnOnceNamed(name string) (iceberg.Field, bool) {
	current := s.Metadata.CurrentSchema()
	for _, schema := range slices.Backward(append(slices.Clone(s.Metadata.Schemas), current)) {
		named, _ := schema.Column(name)
		if i := slices.IndexFunc(current.Fields, func(f iceberg.Field) bool { return f.ID == named.ID }); i >= 0 {
			return current.Fields[i], true
		}
	}
	return iceberg.Field{}, false
}

func describeFields(fields []iceberg.PartitionField) string {
	var terms []string
	for _, f := range fields {
		terms = append(terms, fmt.Sprintf("%s(%d)", f.Transform, f.SourceID))
	}
	return strings.Join(terms, ",")
}

// specFor adds the spec of an append to the table, if it lacks it.
func (d *draft) specFor(c Change) (iceberg.PartitionSpec, error) {
	m, p := d.state.Metadata, c.Chosen
	if p == nil {
		return d.setPartitioning(cmp.Or(c.Partitioning, m.DefaultSpec().Transform()))
	}
	if p.record != "" && p.record != m.Properties[partitioningKey] {
		d.properties[partitioningKey] = p.record
	}
	if p.makeDefault {
		d.setDefaultSpec(p.Spec)
	} else if _, exists := m.Spec(p.Spec.ID); !exists {
		d.commit.Requirements = append(d.commit.Requirements, iceberg.AssertSpecID{ID: m.DefaultSpecID}, iceberg.AssertLastPartitionID{ID: m.LastPartitionID})
		d.update(iceberg.AddSpec{Spec: p.Spec})
	}
	return p.Spec, nil
}

// canRewrite reports whether a manifest's spec can still be written. Another engine may have dropped its source column.
func (s *State) canRewrite(m iceberg.ManifestFile) bool {
	spec, exists := s.Metadata.Spec(m.SpecID)
	_, err := spec.Bind(s.Metadata.CurrentSchema())
	return exists && (err == nil || spec.Transform() != "")
}

// periodEnded reports whether few more files are expected in a file's partition.
func periodEnded(spec iceberg.PartitionSpec, f iceberg.DataFile, nowMicros int64) bool {
	for i, field := range spec.Fields {
		if field.Transform == iceberg.Day || field.Transform == iceberg.Hour {
			return f.PartitionValues()[i].Int < int64(iceberg.PartitionOf(field.Transform, nowMicros))
		}
	}
	return true
}
