package transfer

import (
	"errors"
	"fmt"
	"io"
	"net/http"
)

// RangeHeader returns the Range of a Get. HTTP has no empty range.
func RangeHeader(position int64, into []byte) string {
	return fmt.Sprintf("bytes=%d-%d", position, position+int64(max(len(into), 1))-1)
}

// ReadRangeBody reads the successful response to a RangeHeader. Unlike io.ReadFull, it distinguishes the end of the
// object from a broken connection.
func ReadRangeBody(r *http.Response, body io.Reader, position int64, into []byte) (n int, err error) {
	// Some servers send a range with the status 200.
	partial := r.StatusCode == http.StatusPartialContent || r.Header.Get("Content-Range") != ""
	if isWebPage(r.Header) || (!partial && !describesObject(r.Header)) {
		return 0, ErrForeignResponse
	}
	if position > 0 && !partial {
		return 0, errors.New("the store, or a proxy, ignores the range of a download")
	}
	for n < len(into) && err == nil {
		var read int
		read, err = body.Read(into[n:])
		n += read
	}
	switch {
	case !errors.Is(err, io.EOF):
		return n, err
	case n == 0 && !describesObject(r.Header): // some stores respond with an empty range at an object's end
		return 0, ErrForeignResponse
	}
	return n, nil
}
