package web

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"millrace/internal/server/web/memory"
)

// wholeBody is a body that has been read into memory.
type wholeBody struct {
	bytes.Reader
	data []byte
}

func (*wholeBody) Close() error { return nil }

// readBody reads the body of a route that is no stream, and charges it and what parsing it may take. It responds itself
// unless it returns true.
func (x *exchange) readBody(t *target) (io.ReadCloser, bool) {
	r, limit := x.request, maxBodyBytes
	if r.ContentLength == 0 {
		return http.NoBody, true
	}
	if t.Anonymous {
		limit = anonymousBodyBytes
	}
	if r.ContentLength > int64(limit) {
		return x.largeBody(t, limit)
	}
	http.NewResponseController(x.response.ResponseWriter).SetReadDeadline(time.Now().Add(stallTimeout))
	data, err := x.memory.ReadAll(r.Body, r.ContentLength, limit)
	if len(data) > limit {
		return x.largeBody(t, limit)
	}
	if err == nil && !t.ChargesValues {
		// Each further entry of a JSON list needs a comma. Strings are not skipped, since that depends on the encoding.
		err = x.memory.GrowValues(bytes.Count(data, []byte(",")))
	}
	if err != nil {
		return nil, x.refuseBody(err)
	}
	body := &wholeBody{data: data}
	body.Reset(data)
	return body, true
}

// unreadBody stands for a body that the server does not read.
type unreadBody struct{ cause error }

func (b unreadBody) Read([]byte) (int, error) { return 0, b.cause }

func (unreadBody) Close() error { return nil }

// largeBody is readBody for a body above the limit.
func (x *exchange) largeBody(t *target, limit int) (io.ReadCloser, bool) {
	x.response.Header().Set("Connection", "close")
	if t.RefusesLargeBody {
		return unreadBody{&http.MaxBytesError{Limit: int64(limit)}}, true
	}
	message := fmt.Sprintf("the request body is larger than the limit of %d bytes", limit)
	return nil, x.refuse(http.StatusRequestEntityTooLarge, message)
}

func (x *exchange) refuseBody(err error) bool {
	switch {
	case x.memory.Interrupted():
		return x.refuse(http.StatusRequestTimeout, memory.ErrSlowClient.Error())
	case errors.Is(err, memory.ErrBusy):
		return x.unavailable(err.Error())
	case errors.Is(err, memory.ErrTooManyValues):
		return x.refuse(http.StatusRequestEntityTooLarge, "the request body is too large: "+err.Error())
	case errors.Is(err, os.ErrDeadlineExceeded):
		message := fmt.Sprintf("the request body did not arrive within %v", stallTimeout)
		return x.refuse(http.StatusRequestTimeout, message)
	}
	return x.refuse(http.StatusBadRequest, "cannot read the request body: "+err.Error())
}
