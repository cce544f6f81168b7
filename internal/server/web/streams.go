package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/memory"
	"millrace/node/access"
)

const (
	// revalidateInterval is how often a stream checks that its user's credentials still hold.
	revalidateInterval = time.Second
	// lastWriteTimeout is how long a stream that was told to end may take for its last response.
	lastWriteTimeout = 2 * time.Second
)

// The causes with which the server ends a stream's context and body.
var (
	errStopping = errors.New("the broker is stopping")
	errLapsed   = errors.New("the credentials have expired or were revoked")
)

// streams tracks the requests of Stream routes.
type streams struct {
	mu      sync.Mutex
	running map[*stream]struct{}
	// byUser counts those that have called BeginStream.
	byUser  map[string]int
	stopped bool
}

// stream is a request of a Stream route, and its body.
type stream struct {
	x      *exchange
	cancel context.CancelCauseFunc

	// mu guards the following fields, and the connection's deadlines, which must not be touched after the handler has returned.
	mu sync.Mutex
	// begun is set by BeginStream, done when the handler has returned.
	begun, done bool
	// bodyErr ends the body: io.EOF, or why it was cut off. After io.EOF a read deadline would break the connection.
	bodyErr error
	check   *time.Timer
}

func (x *exchange) runStream(t *target) {
	r := x.request
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	st := &stream{x: x, cancel: cancel}
	x.stream, r = st, r.WithContext(ctx)
	if r.ContentLength == 0 {
		st.bodyErr = io.EOF
	} else {
		r.Body = st
	}
	if !x.s.streams.add(st) {
		x.unavailable(errStopping.Error())
		return
	}
	defer x.s.streams.remove(st)
	if x.login != nil {
		st.mu.Lock()
		st.check = time.AfterFunc(revalidateInterval, st.revalidate)
		st.mu.Unlock()
	}
	x.run(t, r)
}

func (all *streams) add(st *stream) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.running == nil {
		all.running, all.byUser = map[*stream]struct{}{}, map[string]int{}
	}
	if !all.stopped {
		all.running[st] = struct{}{}
	}
	return !all.stopped
}

func (all *streams) remove(st *stream) {
	all.mu.Lock()
	delete(all.running, st)
	all.mu.Unlock()
	st.mu.Lock()
	defer st.mu.Unlock()
	st.done = true
	if st.check != nil {
		st.check.Stop()
	}
	if st.bodyErr == nil { // net/http reads on to the end of the body
		st.control().SetReadDeadline(time.Now().Add(readTimeout))
	}
}

// stop ends downloads at once. An upload only loses the rest of its body, so that its client learns the outcome of what was read.
func (all *streams) stop() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.stopped = true
	for st := range all.running {
		st.mu.Lock()
		if st.x.consumes {
			st.end(errStopping)
		} else if st.begun {
			st.cutBody(errStopping)
		}
		st.mu.Unlock()
	}
}

func (st *stream) revalidate() {
	st.mu.Lock()
	defer st.mu.Unlock()
	switch {
	case st.done:
	case st.x.s.Broker().Gateway().Valid(st.x.login):
		st.check.Reset(revalidateInterval)
	default:
		st.end(errLapsed)
	}
}

// end cancels the handler, and wakes it from a read or a write. The caller holds mu, as for cutBody.
func (st *stream) end(cause error) {
	st.cancel(cause)
	st.cutBody(cause)
	st.x.response.ending.Store(true)
	st.control().SetWriteDeadline(time.Now().Add(lastWriteTimeout))
}

func (st *stream) cutBody(cause error) {
	if st.bodyErr == nil {
		st.bodyErr = cause
		st.control().SetReadDeadline(time.Now())
	}
}

func (st *stream) control() *http.ResponseController {
	return http.NewResponseController(st.x.response.ResponseWriter)
}

// Read reads the body. It may pause for any time once the request counts against the limits for streams, unless it
// holds memory that other requests wait for.
func (st *stream) Read(p []byte) (int, error) {
	st.mu.Lock()
	if st.bodyErr != nil || st.done {
		defer st.mu.Unlock()
		return 0, cmp.Or(st.bodyErr, http.ErrBodyReadAfterClose)
	}
	deadline := time.Now().Add(stallTimeout)
	if st.begun {
		deadline = time.Time{}
	}
	st.control().SetReadDeadline(deadline)
	st.mu.Unlock()
	n, err := st.x.request.Body.Read(p)
	if err == nil {
		return n, nil
	}
	if err != io.EOF && st.x.memory.Interrupted() {
		err = memory.ErrSlowClient
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.bodyErr = cmp.Or(st.bodyErr, err)
	return n, st.bodyErr
}

// Close leaves the body to net/http.
func (st *stream) Close() error { return nil }

// BeginStream implements endpoint.Server. Without authentication all clients are one user, who has no limit of their own.
func (s *Server) BeginStream(u endpoint.User) (end func(), err error) {
	all, user := &s.streams, u.Who().User()
	x, ok := u.(*exchange)
	if !ok || x.stream == nil {
		return nil, errors.New("the route is not declared as a stream")
	}
	limit, perUser := s.limits.streams, s.limits.streamsPerUser
	if !x.consumes {
		limit, perUser = withUploads(limit), withUploads(perUser)
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	switch {
	case all.stopped:
		return nil, errStopping
	case int(s.usage.streams.Load()) >= limit:
		return nil, fmt.Errorf("the broker is serving its limit of %d streams", limit)
	case user != access.Anonymous && all.byUser[user] >= perUser:
		return nil, fmt.Errorf("%s has reached the limit of %d streams per user on this broker", user, perUser)
	}
	x.stream.mu.Lock()
	x.stream.begun = true
	x.stream.mu.Unlock()
	s.usage.streams.Add(1)
	all.byUser[user]++
	return sync.OnceFunc(func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		s.usage.streams.Add(-1)
		if all.byUser[user]--; all.byUser[user] == 0 {
			delete(all.byUser, user)
		}
	}), nil
}
