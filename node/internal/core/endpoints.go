package core

import (
	"slices"

	"millrace/internal/base/address"
	"millrace/net/server"
	"millrace/net/wire"
	"millrace/node/catalog"
)

// address returns this broker's advertised address for the connection.
func (c *Request) address() (name string, port int32) {
	addr := c.Connection.LocalAddr
	if l := c.Broker.ListenerOf(c.Connection); l.Advertise != "" {
		addr = l.Advertise
	}
	name, port, err := address.Split(addr)
	if err != nil {
		return addr, 0
	}
	return name, port
}

// Endpoint is a broker as clients see it.
type Endpoint struct {
	NodeID int32
	Host   string
	Port   int32
	Rack   string
	Fenced bool
}

// Endpoints lists the brokers that the client can reach, by id.
func (c *Request) Endpoints(image *catalog.Image) []Endpoint {
	var list []Endpoint
	for _, b := range image.Brokers.All {
		if e, ok := c.Endpoint(b); ok {
			list = append(list, e)
		}
	}
	return list
}

// ControllerID returns the broker to which the client should send changes: the controller, or this broker if the controller
// lacks the client's listener. Every broker forwards changes.
func (c *Request) ControllerID(image *catalog.Image) int32 {
	id := c.Broker.Cluster.ControllerID()
	if b, registered := image.Broker(id); registered {
		if _, reachable := c.Endpoint(b); !reachable {
			return c.Broker.Config.NodeID
		}
	}
	return id
}

// Endpoint returns a broker's address on the listener that the client uses, or false if the broker has no listener of that name.
func (c *Request) Endpoint(b *catalog.Broker) (Endpoint, bool) {
	e := Endpoint{NodeID: b.Node, Rack: b.Rack, Fenced: b.Fenced}
	if c.Connection.Listener == server.Adopted {
		e.Host, e.Port = c.Broker.delegatedAddress(b)
		return e, true
	}
	if b.Node == c.Broker.Config.NodeID && c.Broker.Standalone() {
		e.Host, e.Port = c.address()
		return e, true
	}
	name := c.Broker.ListenerOf(c.Connection).Name
	for _, l := range b.Listeners {
		if l.Name == name {
			e.Host, e.Port = l.Host, int32(l.Port)
			return e, true
		}
	}
	return e, false
}

// HideUnreachableLeaders removes leaders that lack the client's listener from a Metadata response, as Kafka does.
func (c *Request) HideUnreachableLeaders(image *catalog.Image, topics []wire.MetadataResponseTopic) {
	var beyond []int32
	for _, b := range image.Brokers.All {
		if _, ok := c.Endpoint(b); !ok {
			beyond = append(beyond, b.Node)
		}
	}
	if beyond == nil {
		return
	}
	code := wire.ErrListenerNotFound
	if c.Version < 6 {
		code = wire.ErrLeaderNotAvailable
	}
	for _, t := range topics {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; slices.Contains(beyond, p.LeaderId) {
				p.LeaderId, p.ErrorCode = -1, code
			}
		}
	}
}

// LeaderEndpoints collects the distinct leaders that a response names (KIP-951).
type LeaderEndpoints []Endpoint

// Add records a leader, and reports whether it has an endpoint for the client.
func (l *LeaderEndpoints) Add(c *Request, image *catalog.Image, node int32) bool {
	if node < 0 {
		return false
	}
	if slices.ContainsFunc(*l, func(e Endpoint) bool { return e.NodeID == node }) {
		return true
	}
	registered, ok := image.Broker(node)
	if !ok {
		return false
	}
	e, ok := c.Endpoint(registered)
	if ok {
		*l = append(*l, e)
	}
	return ok
}
