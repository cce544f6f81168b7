package parquetfile

import (
	"bytes"
	"errors"
	"slices"

	"github.com/parquet-go/parquet-go"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

const (
	// The columns of a writer share pageBudget for their uncompressed pages, so a wide schema has small pages.
	pageBudget   = 2 << 20
	minPageBytes = 4 << 10
	maxPageBytes = 64 << 10
	// chunkBytes is the unit in which a column allocates memory for its compressed pages.
	chunkBytes = 4 << 10
	// columnOverhead estimates the memory of a column without its values.
	columnOverhead = 12 << 10
	// Rows are passed to parquet-go in batches, because each call has a fixed cost for each column.
	batchRows  = 64
	batchBytes = 64 << 10
	valueBytes = 24 // the size of a parquet.Value
)

var (
	codec      = new(pageCodec)
	pageChunks = parquet.NewChunkBufferPool(chunkBytes)

	errFinished = errors.New("the Parquet file is already finished")
)

// Files implements tabledata.Files. It is safe for concurrent use; its writers and readers are not.
type Files struct{}

type writer struct {
	batch  batch
	fields []iceberg.Field
	// file is nil until the first batch is complete.
	file    *parquet.GenericWriter[any]
	out     bytes.Buffer
	rows    int64
	encoded int64 // the size of the pages and dictionaries after the last batch
	// pageLimit is the size at which the uncompressed pages of all columns are full.
	pageLimit       int64
	dictionaryLimit int64
	// written is the size of all batches so far.
	written int64
	err     error
}

// NewWriter starts a file. A row that does not fit the schema is refused, and leaves the writer usable.
func (Files) NewWriter(schema iceberg.Schema) (_ tabledata.Writer, err error) {
	defer recoverError(&err)
	if _, err := leafEncoder(plainLeaf).groupNode(schema.Fields, 0); err != nil {
		return nil, err
	}
	w := &writer{fields: schema.Fields}
	w.batch.fields = w.batch.addFields(schema.Fields, 0)
	return w, nil
}

// open chooses the encodings by the first batch.
func (w *writer) open() error {
	var next, dictionaries int
	root, err := leafEncoder(func(node parquet.Node) parquet.Node {
		c := w.batch.columns[next]
		next++
		if !c.repeats() {
			return plainLeaf(node)
		}
		dictionaries++
		return dictionaryNode{node, c}
	}).groupNode(w.fields, 0)
	if err != nil {
		return err
	}
	w.dictionaryLimit = int64(min(dictionaryBudget/max(dictionaries, 1), maxDictionaryBytes))
	pageBytes := min(max(pageBudget/len(w.batch.columns), minPageBytes), maxPageBytes)
	w.pageLimit = int64(pageBytes * len(w.batch.columns))
	fileSchema := parquet.NewSchema("table", root)
	options := []parquet.WriterOption{fileSchema,
		parquet.CreatedBy("millrace", "1.0.0", "parquet-go"), // the default differs between builds
		parquet.Compression(codec),
		parquet.DataPageVersion(1),
		parquet.DataPageStatistics(false),
		parquet.PageBufferSize(pageBytes),
		parquet.DictionaryMaxBytes(w.dictionaryLimit),
		parquet.ColumnPageBuffers(pageChunks),
		parquet.WriteBufferSize(0)}
	// parquet-go keeps the untruncated bounds of every page until the file is closed: two copies of each large value.
	for i, path := range fileSchema.Columns() {
		if w.batch.columns[i].physical == parquet.ByteArray {
			options = append(options, parquet.SkipPageBounds(path...))
		}
	}
	w.file = parquet.NewGenericWriter[any](&w.out, options...)
	return nil
}

func (w *writer) Write(row tabledata.Row) error {
	if w.err != nil {
		return w.err
	}
	if err := w.batch.add(row); err != nil {
		return err
	}
	w.rows++
	maxRows, maxBytes := batchRows, int64(batchBytes)
	if w.file == nil {
		maxRows, maxBytes = sampleRows, sampleBytes
	}
	if w.batch.rows >= maxRows || w.batch.size() >= maxBytes {
		w.err = w.flush()
	}
	return w.err
}

func (w *writer) flush() (err error) {
	defer recoverError(&err)
	sample := w.file == nil
	if sample {
		if err := w.open(); err != nil {
			return err
		}
	}
	var dictionaries int64
	for i, out := range w.file.ColumnWriters() {
		c := w.batch.columns[i]
		if len(c.values) == 0 { // the library computes an invalid pointer from an empty slice
			dictionaries += c.dictionaryMemory()
			continue
		}
		if c.stats != nil {
			c.stats.observe(c.values)
		}
		if _, err := out.WriteRowValues(c.values); err != nil {
			return err
		}
		if err := c.limitDictionary(out, w.dictionaryLimit); err != nil {
			return err
		}
		dictionaries += c.dictionaryMemory()
	}
	w.written += w.batch.size()
	w.encoded = w.file.Size() + dictionaries
	w.batch.reset(sample)
	return nil
}

// Memory includes the spare capacity of page buffers, but not the file that Finish allocates.
func (w *writer) Memory() int64 {
	return int64(len(w.batch.columns))*columnOverhead + min(w.written, w.pageLimit) + w.encoded + w.batch.size()
}

func (w *writer) Finish() (_ []byte, _ iceberg.DataFile, err error) {
	defer recoverError(&err)
	if w.err != nil {
		return nil, iceberg.DataFile{}, w.err
	}
	w.err = errFinished
	if err := w.close(); err != nil {
		return nil, iceberg.DataFile{}, err
	}
	info := iceberg.DataFile{Rows: w.rows, Bytes: int64(w.out.Len())}
	for _, c := range w.batch.columns {
		if c.stats != nil {
			info.Columns = append(info.Columns, c.stats.result())
		}
	}
	slices.SortFunc(info.Columns, func(a, b iceberg.ColumnStats) int { return a.FieldID - b.FieldID })
	file := w.out.Bytes()
	*w = writer{err: errFinished}
	return file, info, nil
}

func (w *writer) close() error {
	if err := w.flush(); err != nil {
		return err
	}
	for _, c := range w.file.ColumnWriters() {
		if err := c.Flush(); err != nil {
			return err
		}
	}
	// With room for the page indexes and the footer, the buffer is normally allocated once.
	w.out.Grow(int(w.file.Size()+w.written/128) + 512*len(w.batch.columns))
	if err := w.file.Close(); err != nil {
		return err
	}
	return w.trimFooter()
}
