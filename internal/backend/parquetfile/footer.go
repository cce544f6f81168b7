package parquetfile

import (
	"encoding/binary"

	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

const maxFooterBoundBytes = 256

// trimFooter removes two kinds of bounds from the footer of the closed file. Long ones, because parquet-go stores two
// whole values, uncompressed. And those of a column with NaNs, because the footer has no NaN count, and engines that
// sort NaN above all numbers would skip these rows.
func (w *writer) trimFooter() error {
	metadata := w.file.File().Metadata()
	changed := false
	for _, group := range metadata.RowGroups {
		for i, c := range w.batch.columns {
			chunk := &group.Columns[i]
			s := &chunk.MetaData.Statistics
			if (c.stats != nil && c.stats.nans > 0) || max(len(s.MinValue), len(s.MaxValue)) > maxFooterBoundBytes {
				*s = format.Statistics{NullCount: s.NullCount}
				chunk.ColumnIndexOffset, chunk.ColumnIndexLength = 0, 0
				changed = true
			}
		}
	}
	if !changed {
		return nil
	}
	footer, err := thrift.Marshal(new(thrift.CompactProtocol), metadata)
	if err != nil {
		return err
	}
	// A file ends with the footer, its length and the magic number.
	end := w.out.Len() - 8
	w.out.Truncate(end - int(binary.LittleEndian.Uint32(w.out.Bytes()[end:])))
	w.out.Write(binary.LittleEndian.AppendUint32(footer, uint32(len(footer))))
	w.out.WriteString("PAR1")
	return nil
}
