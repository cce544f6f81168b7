package commit

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/host"
)

// rowsPerCompute keeps a merge from holding a compute slot for long: produce requests use them too.
const rowsPerCompute = 4096

var errMergeMemory = errors.New("the merged file needs more memory")

// Damage returns the error of the last live data file that a merge found missing or corrupt, or nil.
func (t *Table) Damage() error { return t.merger.damage }

// merge replaces one group of small files by one file, in a commit that keeps the position.
func (t *Table) merge(s *State, m Maintenance, work *Work) error {
	if m.Merge && s.Position.Mode != Appends {
		return t.mergeUpserts(s, m.MergeMemory, work)
	}
	if !m.Merge || s.Totals().Files < 2 {
		return nil
	}
	group, err := t.planMerge(s, m.MergeMemory/4)
	if err != nil || group == nil {
		return err
	}
	data, merged, err := t.concatenate(s.Metadata.CurrentSchema(), group, m.MergeMemory)
	if err != nil {
		return err
	}
	if err := t.addSnapshot(s, "replace", func(d *draft) error { return d.replace(group, merged, data) }); err != nil {
		return err
	}
	work.Merged = len(group)
	return nil
}

func (d *draft) replace(group []candidate, merged iceberg.DataFile, data []byte) (err error) {
	var manifests []iceberg.ManifestFile
	replaced := map[string]bool{}
	for _, f := range group {
		replaced[f.Path] = true
		if !slices.Contains(manifests, *f.manifest) {
			manifests = append(manifests, *f.manifest)
		}
	}
	if err := d.inherit(); err != nil {
		return err
	}
	if err := d.rewriteManifests(manifests, replaced); err != nil {
		return err
	}
	if d.deleted.Rows != merged.Rows {
		return fmt.Errorf("a merge would replace %d rows with %d", d.deleted.Rows, merged.Rows)
	}
	if merged.Path, err = d.put("data", "-merged.parquet", data); err != nil {
		return err
	}
	merged.Partition, merged.Tuple = group[0].Partition, group[0].Tuple
	spec, _ := d.state.Metadata.Spec(group[0].SpecID)
	return d.addFiles(spec, []iceberg.DataFile{merged})
}

// concatenate writes the rows of several files into one, and holds one of them at a time.
func (t *Table) concatenate(schema iceberg.Schema, group []candidate, memory int64) (data []byte, merged iceberg.DataFile, _ error) {
	w, err := t.env.Files.NewWriter(schema)
	if err != nil {
		return nil, merged, err
	}
	memory += w.Memory() // fewer files would not reduce the cost of a wide schema
	for _, f := range group {
		input, err := t.get(f.Path, f.Bytes, f.Bytes)
		if err == nil {
			err = t.copyRows(w, input, schema, f.Rows, memory-f.Bytes)
		} else if !errors.Is(err, host.ErrNotExist) && !errors.Is(err, host.ErrArchived) {
			return nil, merged, err
		}
		if err != nil {
			// One bad file must not stop all other merges.
			if t.merger.skipped == nil {
				t.merger.skipped = map[string]bool{}
			}
			t.merger.skipped[f.Path] = true
			if !errors.Is(err, errMergeMemory) {
				t.merger.damaged, t.merger.damage = f.Path, fmt.Errorf("a merge could not read %q, so queries may fail or be wrong: %w", f.Path, err)
			}
			return nil, merged, fmt.Errorf("merge %q: %w", f.Path, err)
		}
		if f.Path == t.merger.damaged {
			t.merger.damage = nil
		}
	}
	t.env.Host.Tasks.Compute("table merge", int(w.Memory()), func() { data, merged, err = w.Finish() })
	return data, merged, err
}

func (t *Table) copyRows(w tabledata.Writer, file []byte, schema iceberg.Schema, rows, memory int64) error {
	r, err := t.env.Files.NewReader(file, schema)
	var copied int64
	for err == nil {
		t.env.Host.Tasks.Compute("table merge", len(file)/int(1+rows/rowsPerCompute), func() {
			for range rowsPerCompute {
				if err = copyRow(w, r); err != nil {
					return
				}
				copied++
				if copied%64 == 0 && w.Memory() > memory {
					err = fmt.Errorf("%w than %d bytes", errMergeMemory, memory)
					return
				}
			}
		})
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	if copied != rows {
		return fmt.Errorf("it has %d rows, but its manifest records %d", copied, rows)
	}
	return nil
}

func copyRow(w tabledata.Writer, r tabledata.Reader) error {
	row, err := r.Next()
	if err != nil {
		return err
	}
	return w.Write(row)
}
