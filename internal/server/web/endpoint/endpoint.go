package endpoint

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web/memory"
	"millrace/node"
	"millrace/node/access"
)

// Group is one API.
type Group struct {
	// Name appears in metrics and on the index page.
	Name   string
	Routes []Route
	// Refuse writes an error in the API's own format. The server calls it for requests that reach no handler.
	Refuse func(w http.ResponseWriter, r *http.Request, status int, message string)
	// Close, if not nil, releases what the group holds. It runs after the last request and before the broker stops.
	Close func()
}

// Route is one endpoint.
type Route struct {
	// Pattern is an http.ServeMux pattern with a method and without a host. Paths are not cleaned: a wildcard matches any non-empty
	// segment, also "..", and PathValue is unescaped. Extra slashes at the start, and one at the end, are ignored.
	Pattern string
	Handler Handler
	// Stream exempts the route from the limits on the body's size (10 MiB, read before the handler runs) and the request's duration
	// (one minute). The handler charges User.Memory for what it reads, calls Server.BeginStream if it does stream, and
	// ends with the request's context. The server sets the deadlines of reads and writes.
	Stream bool
	// ChargesValues marks a route whose handler charges User.Memory for the entries that it parses from the body,
	// because most of that is the data of records. For other routes the server takes each comma for an entry.
	ChargesValues bool
	// RefusesLargeBody marks a route whose handler responds itself to a body above the limit, as with the form that has
	// sent it. Reading such a body fails at once, with an *http.MaxBytesError.
	RefusesLargeBody bool
	// Consumes marks a route that reads records although its method is not GET. Like a GET, it is subject to the quota
	// for consumers, and as a Stream it ends as soon as the server stops.
	Consumes bool
	// Anonymous routes reveal nothing about the cluster, and are served without authentication. Their User is nil.
	Anonymous bool
}

// Handler serves a request. The request's context ends when the client disconnects or the server stops, and on a Stream route also
// when the user's credentials expire or are revoked.
type Handler func(w http.ResponseWriter, r *http.Request, u User)

// User is the authenticated client of a request. On a cluster without authentication it is User:ANONYMOUS.
type User interface {
	Who() *access.Who
	// Memory is charged before the request holds anything whose size its client chooses. Outside streams it covers the
	// body.
	Memory() *memory.Account
	// Kafka returns an idempotent client with acks=all that acts as the user. It is shared with the user's other requests, valid until
	// the handler returns, and must not be closed or made to consume. A record with a Partition of -1 is partitioned as by the Java
	// client. Produce with context.WithoutCancel: a cancelled record fails those of other requests in its partition. Delivery times
	// out after 30 seconds.
	Kafka() (*kgo.Client, error)
	// KafkaAlone is Kafka with connections that the user's other requests do not share, up to a limit. It is for queries
	// that may wait for a broker or a leader, which would delay whatever follows them on a connection.
	KafkaAlone() (*kgo.Client, error)
	// NewKafka returns a client that acts as the user, and that the caller closes. It may outlive the request.
	NewKafka(options ...kgo.Opt) (*kgo.Client, error)
	// Throttled returns the number of seconds for which the user's quota is exceeded, or 0: for a GET request that of the clients from
	// NewKafka, otherwise that of the client from Kafka. The handler responds 429 with Retry-After.
	Throttled() int
	// LacksSpace returns why a budget or a disk refuses producers of a topic, or "", and whether it refuses all. It is
	// empty for a user who may not write to the topic anyway.
	LacksSpace(topic string) (why string, all bool)

	// Allowed evaluates the ACLs without auditing. Use it to filter a response.
	Allowed(to access.Operation, on access.Resource, name string) bool
	// Denied reports whether a deny ACL applies, as opposed to no ACL.
	Denied(to access.Operation, on access.Resource, name string) bool
	// Authorize is Allowed for a request that is rejected otherwise: it audits a denial.
	Authorize(to access.Operation, on access.Resource, name string) bool
	// AuditChange records a change that was made under a permission.
	AuditChange(to access.Operation, on access.Resource, name, change string)
}

// Server is what a group needs of the HTTP server.
type Server interface {
	// Broker is never nil while a handler runs.
	Broker() *node.Broker
	Log() *slog.Logger
	// BeginStream counts a long-lived response against the limits for streams. If one is reached, it returns an error for a 429.
	BeginStream(u User) (end func(), err error)
	// Relay sends a request to the same route on another broker, as the same user. On a route that is no Stream it sends
	// the whole body, even if that was read. The caller closes the response's body.
	Relay(ctx context.Context, broker int32, r *http.Request, u User) (*http.Response, error)
	// Relayed reports whether another broker has relayed the request.
	Relayed(r *http.Request) bool

	// Secured reports whether users must authenticate.
	Secured() bool
	// LogIn verifies a password, or a bearer token if name is empty, and sets a session cookie that every broker accepts.
	LogIn(w http.ResponseWriter, r *http.Request, name, secret string) error
	// LogOut clears the session cookie, and ends the session on all brokers.
	LogOut(w http.ResponseWriter, r *http.Request) Logout

	// OffersSignOn reports whether single sign-on is configured.
	OffersSignOn() bool
	// BeginSignOn returns the identity provider's page to send the browser to.
	BeginSignOn(w http.ResponseWriter, r *http.Request, next string) (to string, err error)
	// FinishSignOn handles the provider's redirect, and sets the session cookie. The browser has kept next, so the caller checks it again.
	FinishSignOn(w http.ResponseWriter, r *http.Request) (next string, err error)
}

// ErrProviderUnavailable is the error of single sign-on while the identity provider gives no usable response.
var ErrProviderUnavailable = errors.New("the identity provider is not available")

// Logout is the result of Server.LogOut.
type Logout struct {
	// NotRecorded is why a copy of the cookie may stay valid until Expires, or nil.
	NotRecorded error
	Expires     time.Time
	// After single sign-on, ProviderURL is the page that ends the session at the provider, or ProviderRemains is why there is none.
	ProviderURL     string
	ProviderRemains error
}
