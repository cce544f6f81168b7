package core

import (
	"encoding/json"
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/partition"
)

// PeerCall is an RPC that a feature serves to other brokers.
type PeerCall struct {
	// Number identifies the call on the wire, from store.FirstCall on. Numbers are never reused, since brokers of different
	// releases run together during an upgrade.
	Number uint8
	// Serve returns the response to a request that was received at the given time.
	Serve func(received host.Instant, request []byte) ([]byte, error)
}

// JSONCall returns a peer call whose request and response are JSON. CallPeer is its client side.
func JSONCall[Q, A any](number uint8, serve func(received host.Instant, q *Q) A) PeerCall {
	return PeerCall{Number: number, Serve: func(received host.Instant, request []byte) ([]byte, error) {
		var q Q
		if err := json.Unmarshal(request, &q); err != nil {
			return nil, err
		}
		return json.Marshal(serve(received, &q))
	}}
}

// largeCall is the size above which a request would delay the votes on the control stream.
const largeCall = 256 << 10

// CallPeer makes a JSONCall to another broker. It returns false if there is no valid response by the deadline.
func CallPeer[A any](b *Broker, node int32, number uint8, q any, deadline host.Instant) (a A, ok bool) {
	request, err := json.Marshal(q)
	if err != nil {
		return a, false
	}
	call := b.Store.Links().Call
	if len(request) > largeCall {
		call = b.Store.Links().CallBulk
	}
	response, err := call(node, number, request, deadline)
	if err != nil {
		return a, false
	}
	defer response.Release()
	return a, json.Unmarshal(response.Bytes(), &a) == nil
}

// servePeerCall dispatches a call from another broker.
func (b *Broker) servePeerCall(number uint8, request []byte) ([]byte, error) {
	if _, ok := b.started.Try(); !ok {
		if number == callProblems {
			return json.Marshal(ownProblems{Starting: true})
		}
		return nil, store.ErrUnknownCall
	}
	now := b.Host.Clock.Now()
	if call, ok := b.registry.peerCalls[number]; ok {
		return call.Serve(now, request)
	}
	return nil, store.ErrUnknownCall
}

// LeaderCall is a JSONCall that may also be made to this broker, and whose request or response may be large.
type LeaderCall[Q, A any] struct {
	Broker *Broker
	Number uint8
	Serve  func(*Q) A
}

// NewLeaderCall returns the call with a number.
func NewLeaderCall[Q, A any](b *Broker, number uint8, serve func(*Q) A) LeaderCall[Q, A] {
	return LeaderCall[Q, A]{b, number, serve}
}

// PeerCall is its server side.
func (c LeaderCall[Q, A]) PeerCall() PeerCall {
	return JSONCall(c.Number, func(_ host.Instant, q *Q) A { return c.Serve(q) })
}

// To calls a broker.
func (c LeaderCall[Q, A]) To(node int32, q *Q, timeout time.Duration) (a A, err error) {
	if node == c.Broker.Config.NodeID {
		return c.Serve(q), nil
	}
	request, err := json.Marshal(q)
	if err != nil {
		return a, err
	}
	response, err := c.Broker.Store.Links().CallBulk(node, c.Number, request, c.Broker.Host.Clock.Now().Add(timeout))
	if err != nil {
		return a, fmt.Errorf("broker %d does not respond: %w", node, err)
	}
	defer response.Release()
	return a, json.Unmarshal(response.Bytes(), &a)
}

// ToLeader calls the leader of a partition, whose topic may be hidden.
func (c LeaderCall[Q, A]) ToLeader(id partition.ID, q *Q) (a A, err error) {
	t, _, ok := c.Broker.Store.Catalog().Partition(catalog.PartitionID{Topic: id.Topic, Index: id.Index})
	if !ok {
		return a, wire.ErrUnknownTopicId
	}
	node, _, _, ok := c.Broker.Store.PartitionLeader(t, int(id.Index))
	if !ok {
		return a, adminapi.Errorf(wire.ErrLeaderNotAvailable, "%s-%d has no leader", t.Name, id.Index)
	}
	return c.To(node, q, 5*time.Second)
}
