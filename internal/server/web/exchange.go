package web

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web/endpoint"
	"millrace/node"
	"millrace/node/access"
)

// exchange is one API request. It is the handler's endpoint.User.
type exchange struct {
	s        *Server
	group    *endpoint.Group
	request  *http.Request
	response response
	who      *access.Who
	// login is nil without authentication, and for a relayed request.
	login *node.Login
	// charged is what the body has taken of Server.bodies.
	charged int64
	// stream is nil unless the route is a Stream.
	stream *stream
	// consumes is set for a GET request, and on a route that Consumes.
	consumes bool

	// mu guards the shared Kafka client, which the handler may ask for from several goroutines.
	mu      sync.Mutex
	kafka   *kgo.Client
	release func()
}

// refuse responds with an error in the group's format. It returns false, for the checks that end with it.
func (x *exchange) refuse(status int, message string) bool {
	if x.group.Refuse == nil {
		http.Error(&x.response, message, status)
	} else {
		x.group.Refuse(&x.response, x.request, status, message)
	}
	return false
}

func (x *exchange) unavailable(message string) bool {
	x.response.Header().Set("Retry-After", "1")
	return x.refuse(http.StatusServiceUnavailable, message)
}

// finish releases what the request holds.
func (x *exchange) finish() {
	x.response.extendDeadline() // for what net/http still has to write
	if x.charged > 0 {
		x.s.bodies.give(x.charged)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.release != nil {
		x.release()
	}
}

// charge takes memory for the body, or responds 503.
func (x *exchange) charge(bytes int64) bool {
	if !x.s.bodies.take(x.request.Context(), bytes) {
		return x.unavailable(fmt.Sprintf("other requests are using the broker's %d MiB for HTTP bodies", bodyMemory>>20))
	}
	x.charged += bytes
	return true
}

// wholeBody is a body that has been read into memory.
type wholeBody struct {
	bytes.Reader
	data []byte
}

func (*wholeBody) Close() error { return nil }

// readBody reads the request's body, or responds with an error. Memory is charged only once a client has sent freeBodyBytes.
func (x *exchange) readBody(anonymous bool) (io.ReadCloser, bool) {
	r, limit := x.request, int64(maxBodyBytes)
	if r.ContentLength == 0 {
		return http.NoBody, true
	}
	if anonymous {
		limit = freeBodyBytes
	}
	tooLarge := func() (io.ReadCloser, bool) {
		x.response.Header().Set("Connection", "close")
		return nil, x.refuse(http.StatusRequestEntityTooLarge, fmt.Sprintf("the request body is larger than the limit of %d bytes", limit))
	}
	if r.ContentLength > limit {
		return tooLarge()
	}
	control := http.NewResponseController(x.response.ResponseWriter)
	control.SetReadDeadline(time.Now().Add(stallTimeout))
	var data bytes.Buffer
	data.Grow(int(min(max(r.ContentLength, 0), freeBodyBytes+1)) + bytes.MinRead)
	n, err := data.ReadFrom(io.LimitReader(r.Body, freeBodyBytes+1))
	if err == nil && n > freeBodyBytes && n <= limit && n != r.ContentLength {
		size := r.ContentLength
		if size < 0 {
			size = limit
		}
		if !x.charge(size) {
			return nil, false
		}
		control.SetReadDeadline(time.Now().Add(stallTimeout))
		data.Grow(int(max(r.ContentLength-n, 0)) + bytes.MinRead)
		_, err = data.ReadFrom(io.LimitReader(r.Body, limit+1-n))
	}
	switch {
	case int64(data.Len()) > limit:
		return tooLarge()
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, x.refuse(http.StatusRequestTimeout, fmt.Sprintf("the request body did not arrive within %v", stallTimeout))
	case err != nil:
		return nil, x.refuse(http.StatusBadRequest, "cannot read the request body: "+err.Error())
	}
	body := &wholeBody{data: data.Bytes()}
	body.Reset(body.data)
	return body, true
}

// response records the status, and gives every write a deadline.
type response struct {
	http.ResponseWriter
	status int
	// cors is set for an origin that may read the response.
	cors bool
	// extended is when the deadline was last set. ending stops that, once a stream was told to end.
	extended time.Time
	ending   atomic.Bool
}

func (w *response) WriteHeader(status int) {
	if w.status == 0 && status >= http.StatusOK {
		w.status = status
		if w.cors { // browsers do not accept "*" beside credentials
			w.Header().Set("Access-Control-Expose-Headers", strings.Join(slices.Sorted(maps.Keys(w.Header())), ", "))
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// writePiece is how much of a response must be written within stallTimeout.
const writePiece = 1 << 20

func (w *response) Write(p []byte) (n int, err error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	for n < len(p) && err == nil {
		w.extendDeadline()
		var written int
		written, err = w.ResponseWriter.Write(p[n:min(len(p), n+writePiece)])
		n += written
	}
	return n, err
}

// FlushError is for http.ResponseController.
func (w *response) FlushError() error {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	w.extendDeadline()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

func (w *response) Flush() { _ = w.FlushError() } // the next write fails too

// Unwrap is for http.ResponseController.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *response) extendDeadline() {
	if now := time.Now(); now.Sub(w.extended) > time.Second && !w.ending.Load() {
		w.extended = now
		http.NewResponseController(w.ResponseWriter).SetWriteDeadline(now.Add(stallTimeout))
	}
}
