package web

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/memory"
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
	login  *node.Login
	memory *memory.Account
	// stream is nil unless the route is a Stream.
	stream *stream
	// consumes is set for a GET request, and on a route that Consumes.
	consumes bool

	// mu guards the Kafka clients, which the handler may ask for from several goroutines.
	mu            sync.Mutex
	shared, alone loan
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
	x.memory.Close()
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, l := range []loan{x.shared, x.alone} {
		if l.release != nil {
			l.release()
		}
	}
}

// interrupt ends a read or a write that keeps other requests waiting for memory.
func (x *exchange) interrupt(d memory.Direction) {
	control := http.NewResponseController(x.response.ResponseWriter)
	if d == memory.Sending {
		control.SetWriteDeadline(time.Now())
	} else {
		control.SetReadDeadline(time.Now())
	}
}

// response records the status, and gives every write a deadline.
type response struct {
	http.ResponseWriter
	memory *memory.Account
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
		w.memory.Send(func() { written, err = w.ResponseWriter.Write(p[n:min(len(p), n+writePiece)]) })
		n += written
	}
	return n, err
}

// FlushError is for http.ResponseController.
func (w *response) FlushError() (err error) {
	if w.status == 0 {
		w.WriteHeader(http.StatusOK)
	}
	w.extendDeadline()
	w.memory.Send(func() { err = http.NewResponseController(w.ResponseWriter).Flush() })
	return err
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
