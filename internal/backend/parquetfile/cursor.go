package parquetfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/encoding/thrift"
	"github.com/parquet-go/parquet-go/format"
)

const (
	maxReadPageBytes  = 256 << 20
	maxReadPageValues = 4 * maxRowValues
)

var errColumnLength = errors.New("a column does not match the row count")

// cursor reads the values of a column chunk, and holds one page at a time.
type cursor struct {
	column int
	pages  parquet.Pages
	page   parquet.Page
	source parquet.ValueReader
	buffer [64]parquet.Value
	// buffer[next:end] is unread.
	next, end int
	err       error
}

// peek returns the next value, which is valid until it is consumed. It returns nil at the end, and after an error.
func (c *cursor) peek() *parquet.Value {
	if c.next == c.end && !c.fill() {
		return nil
	}
	return &c.buffer[c.next]
}

func (c *cursor) fill() bool {
	for c.err == nil {
		if c.page != nil {
			n, err := c.source.ReadValues(c.buffer[:])
			if err != nil && err != io.EOF {
				c.err = err
				return false
			}
			if n > 0 {
				c.next, c.end = 0, n
				return true
			}
			parquet.Release(c.page)
		}
		if c.page, c.err = c.pages.ReadPage(); c.err == nil {
			c.source = c.page.Values()
		}
	}
	return false
}

// repeats reports whether the next value continues a list or map of at least the given repetition level.
func (c *cursor) repeats(level int) (bool, error) {
	if v := c.peek(); v != nil {
		return v.RepetitionLevel() >= level, nil
	}
	if c.err == io.EOF {
		return false, nil
	}
	return false, c.err
}

// skip consumes a value, and the following ones that are nested deeper than the repetition level.
func (c *cursor) skip(level int) error {
	if c.peek() == nil {
		return c.failure()
	}
	for {
		c.next++
		if more, err := c.repeats(level + 1); !more {
			return err
		}
	}
}

// failure explains a missing or surplus value.
func (c *cursor) failure() error {
	if c.err == nil || c.err == io.EOF {
		return errColumnLength
	}
	return c.err
}

// close checks that the whole chunk was read.
func (c *cursor) close() error {
	if c.pages == nil {
		return nil
	}
	if c.peek() != nil || c.err != io.EOF {
		return c.failure()
	}
	return c.pages.Close()
}

// chunkReader serves the bytes of a column chunk at their position in the file.
type chunkReader struct {
	data  []byte
	start int64
}

func (r chunkReader) ReadAt(p []byte, position int64) (int, error) {
	return bytes.NewReader(r.data).ReadAt(p, position-r.start)
}

// checkedPages checks the sizes in a chunk's page headers, which have no checksum: parquet-go allocates what they say.
// It leaves out empty version 2 pages, which Arrow writes and parquet-go cannot read.
func checkedPages(file []byte, chunk *format.ColumnMetaData) (io.ReaderAt, error) {
	start := chunk.DataPageOffset
	if chunk.DictionaryPageOffset > 0 {
		start = chunk.DictionaryPageOffset
	}
	if start < 0 || chunk.TotalCompressedSize < 0 || chunk.TotalCompressedSize > int64(len(file))-start {
		return nil, errors.New("a column chunk is outside the file")
	}
	data := file[start : start+chunk.TotalCompressedSize]
	rest := bytes.NewBuffer(data)
	var kept []byte // the pages before data, which starts after the last empty one
	decoder := thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(rest))
	for rest.Len() > 0 {
		pageStart := len(data) - rest.Len()
		var h format.PageHeader
		if err := decoder.Decode(&h); err != nil {
			return nil, err
		}
		values := max(h.DataPageHeader.V.NumValues, h.DataPageHeaderV2.V.NumValues, h.DictionaryPageHeader.V.NumValues)
		if h.CompressedPageSize < 0 || int(h.CompressedPageSize) > rest.Len() || h.UncompressedPageSize < 0 ||
			int64(h.UncompressedPageSize) > min(chunk.TotalUncompressedSize, maxReadPageBytes) || values > maxReadPageValues {
			return nil, fmt.Errorf("a page of %d bytes and %d values is corrupt or too large", h.UncompressedPageSize, values)
		}
		rest.Next(int(h.CompressedPageSize))
		if h.Type == format.DataPageV2 && values == 0 {
			kept, data = append(kept, data[:pageStart]...), rest.Bytes()
		}
	}
	if kept != nil {
		data = append(kept, data...)
	}
	return chunkReader{data, start}, nil
}
