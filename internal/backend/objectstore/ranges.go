//go:build !wasip1

package objectstore

import (
	"errors"
	"fmt"
	"io"
	"net/http"
)

// rangeHeader returns the Range of a Get. HTTP has no empty range.
func rangeHeader(position int64, into []byte) string {
	return fmt.Sprintf("bytes=%d-%d", position, position+int64(max(len(into), 1))-1)
}

// readRangeBody reads the successful response to a rangeHeader. Unlike io.ReadFull, it distinguishes the end of the
// object from a broken connection.
func readRangeBody(status int, body io.Reader, position int64, into []byte) (n int, err error) {
	if position > 0 && status != http.StatusPartialContent {
		return 0, errors.New("the store, or a proxy, ignores the range of a download")
	}
	for n < len(into) && err == nil {
		var read int
		read, err = body.Read(into[n:])
		n += read
	}
	if errors.Is(err, io.EOF) {
		return n, nil
	}
	return n, err
}
