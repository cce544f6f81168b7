package core

import (
	"cmp"
	"slices"

	"millrace/internal/base/level"
	"millrace/net/wire"
)

// Route binds a Kafka API to its handler, its supported versions and the permissions that it requires.
type Route struct {
	API wire.API
	// Min and Max are the versions that the handler supports. The codec may have more.
	Min, Max int16
	Requires Requirements
	// NewRequest returns an empty request message of the API.
	NewRequest func() wire.Message
	// since is the first feature level at which the API is served; 0 is always.
	since level.Level
	// advertised selects the clients to which ApiVersions lists the API; nil is all.
	advertised func(*Client) bool
	// begin is set for staged routes, handle for all others.
	begin  func(c *Request, q wire.Message) SecondStage
	handle func(c *Request, q wire.Message) wire.Message
	// metrics is set when the route is installed.
	metrics *apiMetrics
}

// pointer is the pointer to a request type, which implements wire.Message.
type pointer[T any] interface {
	*T
	wire.Message
}

func newRoute[Q any, P pointer[Q]](r Requirements, first, last int16) Route {
	api, _ := wire.Lookup(P(new(Q)).APIKey())
	return Route{API: api, Min: first, Max: last, Requires: r, NewRequest: func() wire.Message { return P(new(Q)) }}
}

// NewRoute returns the route of an API for the versions first to last. The handler runs in the connection's write task.
func NewRoute[Q any, P pointer[Q]](r Requirements, handler func(*Request, P) wire.Message, first, last int16) Route {
	route := newRoute[Q, P](r, first, last)
	route.handle = func(c *Request, q wire.Message) wire.Message { return handler(c, q.(P)) }
	return route
}

// SecondStage completes a request of a staged route, in the write task.
type SecondStage interface {
	// Ready reports whether Finish would return without waiting. False is always safe.
	Ready() bool
	// Finish returns the response, or nil for none.
	Finish() wire.Message
}

// FinishFunc is a SecondStage that is never known to be ready.
type FinishFunc func() wire.Message

// Ready implements SecondStage.
func (FinishFunc) Ready() bool { return false }

// Finish implements SecondStage.
func (f FinishFunc) Finish() wire.Message { return f() }

// NewStagedRoute is NewRoute for an API with two stages. The handler runs in the read task, in the order of arrival, and
// returns the second stage, which runs in the write task.
func NewStagedRoute[Q any, P pointer[Q]](r Requirements, handler func(*Request, P) SecondStage, first, last int16) Route {
	route := newRoute[Q, P](r, first, last)
	route.begin = func(c *Request, q wire.Message) SecondStage { return handler(c, q.(P)) }
	return route
}

// Since restricts the route to clusters at or above a feature level, because brokers of older releases do not support it.
func (r Route) Since(l level.Level) Route {
	r.since = l
	return r
}

// AdvertisedTo makes ApiVersions list the API only to the clients that f selects. It is served to all.
func (r Route) AdvertisedTo(f func(*Client) bool) Route {
	r.advertised = f
	return r
}

// Advertised returns the APIs that ApiVersions lists to a client.
func (b *Broker) Advertised(k *Client) []wire.ApiVersionsResponseApiVersion {
	return slices.DeleteFunc(b.Served().ApiKeys(), func(api wire.ApiVersionsResponseApiVersion) bool {
		advertised := b.registry.route(api.ApiKey).advertised
		return advertised != nil && !advertised(k)
	})
}

// Routes returns the routes of the features, sorted by API key.
func Routes(features []Feature) []Route {
	var all []Route
	for _, f := range features {
		all = append(all, f.Routes...)
	}
	slices.SortFunc(all, func(a, b Route) int { return cmp.Compare(a.API.Key, b.API.Key) })
	return all
}
