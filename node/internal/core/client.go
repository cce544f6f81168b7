package core

import (
	"strings"

	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/clientusage"
	"millrace/node/internal/zones"
)

// Client is the broker's state of a client connection.
type Client struct {
	// Principal and SASL belong to the read task. SASL is nil on listeners without SASL.
	Principal *access.Who
	SASL      SASLSession
	// decoder belongs to the read task.
	decoder wire.Reader
	// path follows from the address, and never changes.
	path zones.Path

	// The following fields belong to the write task.
	SoftwareName, SoftwareVersion string
	Redirection                   Redirection
	Usage                         clientusage.Connection
	throttledFetches              int // consecutive fetches that the fetch quota rejected
	encoder                       wire.ResponseEncoder

	// states holds one value for each ClientState.
	states []any
}

// IsLibrdkafka reports whether the client has named itself as librdkafka or as one of its bindings.
func (k *Client) IsLibrdkafka() bool {
	return strings.Contains(k.SoftwareName, "rdkafka") || strings.HasPrefix(k.SoftwareName, "confluent-kafka-")
}

// newClient attaches an anonymous client to a connection.
func (b *Broker) newClient(c *server.Connection) *Client {
	k := &Client{Principal: access.Unknown(c.RemoteAddr), states: make([]any, len(b.registry.clientStates))}
	k.path = b.pathToAddress(c.RemoteAddr)
	k.Usage.Open(b.ClientUsage, c.RemoteAddr)
	for i, create := range b.registry.clientStates {
		k.states[i] = create()
	}
	c.State = k
	return k
}

// ClientState gives a feature a T of its own in every Client. The T exists from the first request on, so the read task and
// the write task can each own some of its fields.
type ClientState[T any] struct{ index int }

// NewClientState registers a ClientState. Call it from the feature's constructor.
func NewClientState[T any](b *Broker) ClientState[T] {
	b.registry.clientStates = append(b.registry.clientStates, func() any { return new(T) })
	return ClientState[T]{len(b.registry.clientStates) - 1}
}

// Of returns the feature's state for a client.
func (s ClientState[T]) Of(k *Client) *T { return k.states[s.index].(*T) }
