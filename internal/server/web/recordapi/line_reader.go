package recordapi

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"millrace/internal/server/web/memory"
)

// lineReader splits a body into lines, in bounded memory.
type lineReader struct {
	in    *bufio.Reader
	limit int
	// number is that of the last line, from 1.
	number int
}

var errLongLine = errors.New("the line is too long")

// next returns the next line that is not blank, which is valid until the next call, and charges the hold for its
// record. It can be called again after errLongLine. A line that an error cuts off is dropped.
func (l *lineReader) next(hold *memory.Hold) ([]byte, error) {
	var long []byte
	for {
		l.number++
		text, err := l.in.ReadSlice('\n')
		size := len(text)
		if err == bufio.ErrBufferFull {
			long, size, err = l.readLong(long[:0], text, hold)
			text = long
		}
		switch text = bytes.TrimSpace(text); {
		case err != nil && err != io.EOF:
			return nil, err
		case size > l.limit:
			return nil, errLongLine
		case len(text) > 0:
			return text, hold.Grow(memory.RecordBytes + max(memory.Copies*len(text)-cap(long), 0))
		case err != nil:
			return nil, err
		}
	}
}

// readLong collects a line that exceeds the reader's buffer, up to the limit, and returns its whole size.
func (l *lineReader) readLong(text, piece []byte, hold *memory.Hold) (_ []byte, size int, err error) {
	for err = bufio.ErrBufferFull; ; piece, err = l.in.ReadSlice('\n') {
		if size += len(piece); size <= l.limit {
			var busy error
			if text, busy = hold.Append(text, piece); busy != nil {
				return nil, 0, busy
			}
		}
		if err != bufio.ErrBufferFull {
			return text, size, err
		}
	}
}
