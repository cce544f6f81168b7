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

// checkPages checks the sizes in a chunk's page headers. They have no checksum, and parquet-go allocates what they say.
func checkPages(file []byte, chunk *format.ColumnMetaData) error {
	start := chunk.DataPageOffset
	if chunk.DictionaryPageOffset > 0 {
		start = chunk.DictionaryPageOffset
	}
	if start < 0 || chunk.TotalCompressedSize < 0 || chunk.TotalCompressedSize > int64(len(file))-start {
		return errors.New("a column chunk is outside the file")
	}
	rest := bytes.NewBuffer(file[start : start+chunk.TotalCompressedSize])
	decoder := thrift.NewDecoder(new(thrift.CompactProtocol).NewReader(rest))
	for rest.Len() > 0 {
		var h format.PageHeader
		if err := decoder.Decode(&h); err != nil {
			return err
		}
		values := max(h.DataPageHeader.V.NumValues, h.DataPageHeaderV2.V.NumValues, h.DictionaryPageHeader.V.NumValues)
		if h.CompressedPageSize < 0 || int(h.CompressedPageSize) > rest.Len() || h.UncompressedPageSize < 0 ||
			int64(h.UncompressedPageSize) > min(chunk.TotalUncompressedSize, maxReadPageBytes) || values > maxReadPageValues {
			return fmt.Errorf("a page of %d bytes and %d values is corrupt or too large", h.UncompressedPageSize, values)
		}
		rest.Next(int(h.CompressedPageSize))
	}
	return nil
}
