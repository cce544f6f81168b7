package faultapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"millrace"
	"millrace/internal/server/web/rest"
	"millrace/internal/testkit/faultapi/faultwire"
	"millrace/internal/testkit/faultrule"
	"millrace/internal/testkit/testcluster"
	"millrace/net/wire"
)

const (
	maxBodyBytes = 64 << 10
	readTimeout  = 30 * time.Second
)

// CheckLoopback returns an error unless only this machine can reach HOST:PORT.
func CheckLoopback(addr string) error {
	name, _, err := net.SplitHostPort(addr)
	if err == nil && !isLoopback(name) {
		err = errors.New("not a loopback address such as 127.0.0.1")
	}
	return err
}

func isLoopback(name string) bool {
	ip, err := netip.ParseAddr(name)
	return strings.EqualFold(name, "localhost") || (err == nil && ip.Unmap().IsLoopback())
}

// Listen opens the API's socket. It refuses an address that is not loopback.
func Listen(addr string) (net.Listener, error) {
	if err := CheckLoopback(addr); err != nil {
		return nil, err
	}
	return net.Listen("tcp", addr)
}

// NewServer returns the API of a cluster whose connections the injector wraps. It is to serve a listener from Listen.
func NewServer(c *testcluster.Cluster, i *faultrule.Injector) *http.Server {
	a := &api{cluster: c, rules: i}
	mux := http.NewServeMux()
	for path, methods := range a.routes() {
		mux.Handle(path, methods)
	}
	return &http.Server{Handler: guard(mux), ReadTimeout: readTimeout, IdleTimeout: time.Hour, MaxHeaderBytes: maxBodyBytes}
}

func guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		site := r.Header.Get("Sec-Fetch-Site") // "none" is an address that the user has typed
		switch {
		case !isLoopback((&url.URL{Host: r.Host}).Hostname()):
			fail(w, rest.Errorf(http.StatusForbidden, "the Host header %.200q is neither localhost nor a loopback address", r.Host))
		case r.Header["Origin"] != nil || (site != "" && site != "none"):
			fail(w, rest.Errorf(http.StatusForbidden, "cross-origin request rejected: web pages may not call the fault API"))
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// endpoint is one method of a route.
type endpoint struct {
	handle func(r *http.Request, body []byte) (response any, err error)
	// query are the parameters that it accepts.
	query []string
}

// withBody returns an endpoint whose body is a T. An empty body is the zero value.
func withBody[T any](handle func(*http.Request, T) (any, error)) endpoint {
	return endpoint{handle: func(r *http.Request, body []byte) (any, error) {
		var v T
		if err := rest.Read(bytes.NewReader(body), &v, http.StatusBadRequest); err != nil {
			return nil, err
		}
		return handle(r, v)
	}}
}

// withoutBody returns an endpoint that accepts no fields.
func withoutBody(handle func(*http.Request) (any, error), query ...string) endpoint {
	e := withBody(func(r *http.Request, _ struct{}) (any, error) { return handle(r) })
	e.query = query
	return e
}

// route has the endpoints of a path by their methods. That of "" handles all others.
type route map[string]endpoint

func (methods route) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, err := methods.serve(w, r)
	if err != nil {
		fail(w, err)
		return
	}
	rest.Write(w, "application/json", http.StatusOK, response)
}

func (methods route) serve(w http.ResponseWriter, r *http.Request) (any, error) {
	if e, ok := methods[""]; ok {
		return e.handle(r, nil)
	}
	e, ok := methods[r.Method]
	if !ok {
		allowed := strings.Join(slices.Sorted(maps.Keys(methods)), ", ")
		w.Header().Set("Allow", allowed)
		return nil, rest.Errorf(http.StatusMethodNotAllowed, "%.200s accepts %s, not %.20s", r.URL.Path, allowed, r.Method)
	}
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, rest.Errorf(http.StatusBadRequest, "the query is not valid: %v", err)
	}
	for name := range query {
		if !slices.Contains(e.query, name) {
			return nil, rest.Errorf(http.StatusBadRequest, "unknown query parameter %.200q for %s %.200s", name, r.Method, r.URL.Path)
		}
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return nil, rest.Errorf(http.StatusRequestEntityTooLarge, "the body is larger than %d bytes", maxBodyBytes)
	} else if err != nil {
		return nil, rest.Errorf(http.StatusBadRequest, "read the body: %v", err)
	}
	return e.handle(r, body)
}

func fail(w http.ResponseWriter, err error) {
	rest.Write(w, "application/json", statusCode(err), faultwire.Failure{Error: err.Error()})
}

func statusCode(err error) int {
	if e, ok := errors.AsType[*rest.Error](err); ok {
		return e.Status()
	}
	switch {
	case errors.Is(err, wire.ErrUnknownTopicOrPartition):
		return http.StatusNotFound
	case errors.Is(err, millrace.ErrTopicExists):
		return http.StatusConflict
	case errors.Is(err, testcluster.ErrNoQuorum), errors.Is(err, testcluster.ErrClosed):
		return http.StatusServiceUnavailable
	case errors.Is(err, context.DeadlineExceeded):
		return http.StatusGatewayTimeout
	}
	return http.StatusUnprocessableEntity
}
