package recordapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/semaphore"

	"millrace/internal/client/admin"
	"millrace/internal/format/registry"
	"millrace/internal/format/schema"
	"millrace/internal/format/serde"
	"millrace/internal/server/web/endpoint"
	"millrace/internal/server/web/rest"
	"millrace/node/access"
)

const (
	jsonType   = "application/json"
	linesType  = "application/x-ndjson"
	eventsType = "text/event-stream"
	bytesType  = "application/octet-stream"

	// idleProducers is the number of concurrent batches that need no new producer id.
	idleProducers = 512
)

type api struct {
	server    endpoint.Server
	registry  *registry.Service
	clients   clients
	producers admin.Producers
	// pages has an element for each page in memory.
	pages chan struct{}
	// ackClients are kept apart from the readers' clients, whose connections a consumer quota mutes.
	ackClients clients
	// acks has a unit for each of them that is in use.
	acks    *semaphore.Weighted
	members queueMembers
}

// call is one request.
type call struct {
	*api
	*http.Request
	w       http.ResponseWriter
	user    endpoint.User
	topic   string
	query   url.Values
	decoder *serde.Decoder
	// lease covers the largest key or value that the request has decoded.
	lease schema.Lease
}

// New returns the API's routes.
func New(s endpoint.Server, r *registry.Service) endpoint.Group {
	a := &api{server: s, registry: r, producers: make(admin.Producers, idleProducers), pages: make(chan struct{}, maxPages)}
	a.acks = semaphore.NewWeighted(maxAcks)
	a.members.byKey = map[memberKey]*queueMember{}
	return endpoint.Group{
		Name: "records",
		Routes: []endpoint.Route{
			{Pattern: "POST /t/{topic}", Stream: true,
				Handler: a.serve((*call).produce, access.Write, "key", "partition", "tombstone", "schema", "key_schema", "message")},
			{Pattern: "GET /t/{topic}", Stream: true,
				Handler: a.serve((*call).consume, access.Read,
					"from", "partition", "max", "wait", "raw", "isolation", "group", "key_format", "format", "array")},
			{Pattern: "GET /t/{topic}/{partition}/{offset}", Handler: a.serve((*call).getRecord, access.Read, "raw", "isolation", "key_format", "format")},
			{Pattern: "POST /t/{topic}/done", Handler: a.serve((*call).commit, access.Read, "id", "group")},
			{Pattern: "POST /t/{topic}/receive", Stream: true, Consumes: true,
				Handler: a.serveQueue((*queueCall).receive,
					"max", "wait", "raw", "key_format", "format", "array", "lock", "accept")},
			{Pattern: "POST /t/{topic}/accept", Handler: a.serveSettle(ackAccept)},
			{Pattern: "POST /t/{topic}/release", Handler: a.serveSettle(ackRelease, "delay")},
			{Pattern: "POST /t/{topic}/reject", Handler: a.serveSettle(ackReject)},
			{Pattern: "POST /t/{topic}/renew", Handler: a.serveSettle(ackRenew, "lock")},
		},
		Refuse: func(w http.ResponseWriter, _ *http.Request, status int, message string) {
			fail(w, refuse(status, "%s", message))
		},
		Close: func() {
			a.members.close()
			a.clients.close()
			a.ackClients.close()
		},
	}
}

// serve checks the permission on the topic and the names of the parameters. A handler returns an error only before it has responded.
func (a *api) serve(handle func(*call) error, needs access.Operation, parameters ...string) endpoint.Handler {
	return func(w http.ResponseWriter, r *http.Request, u endpoint.User) {
		c := &call{api: a, Request: r, w: w, user: u, topic: r.PathValue("topic"), decoder: a.registry.Decoder(u)}
		defer c.lease.Release()
		w.Header().Set("Cache-Control", "no-store")
		err := rest.Require(u, needs, access.Topic, c.topic)
		if err == nil {
			err = c.parseQuery(parameters)
		}
		if err == nil {
			err = handle(c)
		}
		if err != nil {
			fail(w, err)
		}
	}
}

func (c *call) parseQuery(known []string) (err error) {
	if c.query, err = url.ParseQuery(c.URL.RawQuery); err != nil {
		return invalid("invalid query: %v", err)
	}
	for name, values := range c.query {
		if !slices.Contains(known, name) {
			return invalid("unknown parameter %.100q; this endpoint has %s", name, strings.Join(known, ", "))
		} else if len(values) > 1 {
			return invalid("the parameter %s is given more than once", name)
		}
	}
	return nil
}

// without refuses parameters that have no meaning in a kind of request.
func (c *call) without(kind string, names ...string) error {
	if i := slices.IndexFunc(names, c.query.Has); i >= 0 {
		return invalid("the parameter %s does not apply to %s", names[i], kind)
	}
	return nil
}

// flag returns a Boolean parameter, which is true if it has no value.
func (c *call) flag(name string) (bool, error) {
	text := c.query.Get(name)
	if text == "" {
		return c.query.Has(name), nil
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, invalid("%s must be true or false, not %.100q", name, text)
	}
	return on, nil
}

// anyPartition stands for a partition that the request does not name.
const anyPartition = -1

func (c *call) partition() (int32, error) {
	if !c.query.Has("partition") {
		return anyPartition, nil
	}
	n, err := strconv.ParseUint(c.query.Get("partition"), 10, 31)
	if err != nil {
		return 0, invalid("partition must be a number from 0, not %.100q", c.query.Get("partition"))
	}
	return int32(n), nil
}

func checkPartition(t *rest.Topic, partition int32) error {
	if int(partition) >= len(t.Partitions) {
		return refuse(http.StatusNotFound, "topic %s has no partition %d; its last is %d", *t.Topic, partition, len(t.Partitions)-1)
	}
	return nil
}

func (c *call) accepts(mediaType string) bool {
	return strings.Contains(strings.ToLower(strings.Join(c.Header.Values("Accept"), ",")), mediaType)
}

func (c *call) beginStream() (end func(), err error) {
	if end, err = c.server.BeginStream(c.user); err != nil {
		return nil, refuse(http.StatusTooManyRequests, "%v", err)
	}
	return end, nil
}

// setETag publishes a partition's next offset, for If-Match.
func (c *call) setETag(next int64) { c.w.Header().Set("ETag", `"`+strconv.FormatInt(next, 10)+`"`) }

// failure is an error response, or the response line of a record that failed.
type failure struct {
	Status  int    `json:"error_code"`
	Message string `json:"message"`
	// Record is the line of the request, from 1.
	Record     int    `json:"record,omitempty"`
	NextOffset *int64 `json:"next_offset,omitempty"`
	// Finished says for a stale receipt whether its job is finished, if that is known.
	Finished *bool `json:"finished,omitempty"`
	// Accepted is set if a receive has failed after its accept.
	Accepted bool `json:"accepted,omitempty"`
	// Results has the outcome of each receipt in a JSON array.
	Results    []any `json:"results,omitempty"`
	retryAfter int
	stale      bool
	// expires is set for a release whose delay outlasts the retention.
	expires bool
}

func (f *failure) Error() string { return f.Message }

func refuse(status int, format string, args ...any) error {
	return &failure{Status: status, Message: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error { return refuse(http.StatusBadRequest, format, args...) }

// explain converts any error to its response.
func explain(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if conflict, ok := errors.AsType[*admin.OffsetConflict](err); ok {
		return &failure{Status: http.StatusPreconditionFailed, Message: conflict.Error(), NextOffset: &conflict.Actual}
	}
	e := rest.Explain(err)
	f := &failure{Status: e.Status(), Message: e.Message, retryAfter: e.RetryAfter}
	if t, ok := errors.AsType[admin.TopicError](err); ok && t.Detail != "" {
		f.Message = t.Detail
	}
	switch {
	case errors.Is(err, kerr.InvalidRecord), errors.Is(err, kerr.InvalidTimestamp):
		f.Status = http.StatusUnprocessableEntity
	case errors.Is(err, kerr.PolicyViolation):
		f.Status, f.Message = http.StatusConflict, admin.ReadOnlyHint
	case e.Code == 50002 && !errors.Is(err, kerr.UnknownServerError), e.Code == 50003: // connection errors, and retriable codes
		f.Status = http.StatusServiceUnavailable
	}
	return f
}

// ofRecord names the record that an error is about.
func ofRecord(number int, err error) *failure {
	f := *explain(err)
	refusal, _ := errors.AsType[admin.TopicError](err)
	f.Record, f.Message = number, fmt.Sprintf("record %d: %s", number, refusal.WithoutIndex(f.Message))
	return &f
}

func (f *failure) setRetryAfter(h http.Header) {
	if (f.Status == http.StatusTooManyRequests || f.Status == http.StatusServiceUnavailable) && h.Get("Retry-After") == "" {
		h.Set("Retry-After", strconv.Itoa(max(f.retryAfter, 1)))
	}
}

func fail(w http.ResponseWriter, err error) {
	f := explain(err)
	f.setRetryAfter(w.Header())
	rest.Write(w, jsonType, f.Status, f)
}
