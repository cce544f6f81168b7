package core

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/address"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
)

// Delegated connections.
//
// The HTTP server authenticates a client and then speaks the Kafka protocol on its behalf. Such a connection carries the client's
// principal and address, and needs no client listener: it is a pipe to this broker, or a client stream (net/peer) to another.
//
// A client stream begins with a streamHeader from the dialler, and the reply: a text that is empty unless the stream is rejected.
// Each is JSON, after its size in four bytes, little-endian. Then follows the Kafka protocol, or HTTP/1.1.

const (
	// HTTPListenerConfig names the listener whose SASL settings apply to HTTP clients.
	HTTPListenerConfig = "millrace.http.listener.name"
	// HTTPClientID is the client id under which HTTP clients appear in quotas and in the audit log.
	HTTPClientID = adminapi.HTTPClientID

	streamHeaderTimeout = 5 * time.Second
	maxStreamHeader     = 256 << 10
)

// gateway is the broker's state for delegated connections.
type gateway struct {
	listener Listener
	// serving is 1 once Broker.Server is set.
	serving *host.Counter
	// relayed takes over the streams that carry HTTP; nil without an HTTP server.
	relayed *host.Snapshot[func(host.Conn)]
}

func newGateway(tasks host.Tasks) gateway {
	return gateway{Listener{Name: "HTTP"}, host.NewCounter(tasks), host.NewSnapshot[func(host.Conn)](tasks, nil)}
}

// streamHeader says what a client stream carries: HTTP, or the Kafka protocol for a client.
type streamHeader struct {
	HTTP bool `json:"http,omitempty"`
	// Principals are bytes, because JSON would replace invalid UTF-8.
	Principals [][]byte `json:"principals,omitempty"`
	Host       string   `json:"host,omitempty"`
	Token      string   `json:"token,omitempty"`
}

// delegatedConn is a connection on behalf of a client.
type delegatedConn struct {
	host.Conn
	who *access.Who
}

// RemoteAddr has no port, because the connection serves all of the client's HTTP connections.
func (c *delegatedConn) RemoteAddr() string {
	if strings.Contains(c.who.Host, ":") {
		return "[" + c.who.Host + "]:0"
	}
	return c.who.Host + ":0"
}

// Secured reports whether a listener requires authentication, or there is an authorizer.
func (b *Broker) Secured() bool {
	return b.Rules != nil || config.AsksClients(b.Config.Properties) ||
		slices.ContainsFunc(b.Config.Listeners, func(l Listener) bool { return l.Protocol.Login() })
}

// ServeAs serves the Kafka protocol on a connection for an authenticated client. It takes over the connection.
func (b *Broker) ServeAs(c host.Conn, who *access.Who) error {
	return b.Server.Adopt(&delegatedConn{c, who})
}

// OnRelayed sets the function that takes over the streams which other brokers open with DialHTTP.
func (b *Broker) OnRelayed(serve func(host.Conn)) { b.gateway.relayed.Store(&serve) }

// DialAs returns a connection on which another broker serves the Kafka protocol for an authenticated client.
func (b *Broker) DialAs(node int32, who *access.Who) (host.Conn, error) {
	h := streamHeader{Host: who.Host, Token: who.Token}
	for _, p := range who.Principals {
		h.Principals = append(h.Principals, []byte(p))
	}
	return b.openClientStream(node, h)
}

// DialHTTP returns a connection to the HTTP server of another broker.
func (b *Broker) DialHTTP(node int32) (host.Conn, error) {
	return b.openClientStream(node, streamHeader{HTTP: true})
}

func (b *Broker) openClientStream(node int32, h streamHeader) (host.Conn, error) {
	links := b.Store.Links()
	if links == nil {
		return nil, fmt.Errorf("the cluster has no broker %d", node)
	}
	c, err := links.Open(node)
	if err != nil {
		return nil, err
	}
	setDeadlines(c, b.Host.Clock.Now().Add(streamHeaderTimeout))
	var refusal string
	if err = sendJSON(c, h); err == nil {
		err = receiveJSON(c, &refusal)
	}
	if err == nil && refusal != "" {
		err = errors.New(refusal)
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("broker %d: %w", node, err)
	}
	setDeadlines(c, host.Never)
	return c, nil
}

// serveClientStream takes over a client stream from another broker.
func (b *Broker) serveClientStream(c host.Conn) {
	setDeadlines(c, b.Host.Clock.Now().Add(streamHeaderTimeout))
	var h streamHeader
	if receiveJSON(c, &h) != nil {
		c.Close()
		return
	}
	who := &access.Who{Host: h.Host, Token: h.Token}
	for _, p := range h.Principals {
		who.Principals = append(who.Principals, string(p))
	}
	refusal, relayed := "", b.gateway.relayed.Load()
	switch {
	case b.gateway.serving.Load() == 0:
		refusal = "it has not started yet"
	case h.HTTP && relayed == nil:
		refusal = "it has no HTTP server"
	case !h.HTTP && (len(who.Principals) == 0 || (who.User() == access.Anonymous && b.Secured())):
		refusal = "it requires authentication, unlike the broker that received the request"
	}
	if sendJSON(c, refusal) != nil || refusal != "" {
		c.Close()
		return
	}
	setDeadlines(c, host.Never)
	if h.HTTP {
		(*relayed)(c)
	} else {
		_ = b.ServeAs(c, who) // as on a listener, a client over a limit sees its connection close
	}
}

func setDeadlines(c host.Conn, t host.Instant) {
	c.SetReadDeadline(t)
	c.SetSendDeadline(t)
}

func sendJSON(c host.Conn, v any) error {
	text, err := json.Marshal(v)
	if err == nil {
		_, err = c.Send(host.Part{Bytes: append(binary.LittleEndian.AppendUint32(nil, uint32(len(text))), text...)})
	}
	return err
}

func receiveJSON(c host.Conn, v any) error {
	var head [4]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return err
	}
	size := binary.LittleEndian.Uint32(head[:])
	if size > maxStreamHeader {
		return fmt.Errorf("a stream header of %d bytes is too large", size)
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(c, text); err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}

// nodeHost begins the host name that stands for a broker id.
const nodeHost = "millrace-node-"

// NodeAddress returns an address that BrokerAt resolves to a broker, whatever it advertises.
func NodeAddress(node int32) string { return fmt.Sprintf("%s%d:1", nodeHost, node) }

// delegatedAddress is a broker's address in responses on delegated connections. It is never dialled, but users see it, so it is the
// advertised one where that identifies the broker.
func (b *Broker) delegatedAddress(of *catalog.Broker) (name string, port int32) {
	if len(of.Listeners) > 0 {
		wanted := strings.TrimSpace(b.Config.Properties[HTTPListenerConfig])
		l := of.Listeners[max(slices.IndexFunc(of.Listeners, func(l catalog.Listener) bool { return strings.EqualFold(l.Name, wanted) }), 0)]
		if node, ok := b.advertiser(l.Host, int32(l.Port)); ok && node == of.Node {
			return l.Host, int32(l.Port)
		}
	}
	return nodeHost + strconv.Itoa(int(of.Node)), 1
}

// BrokerAt resolves an address from a response on a delegated connection.
func (b *Broker) BrokerAt(addr string) (node int32, ok bool) {
	name, port, err := address.Split(addr)
	if err != nil {
		return 0, false
	}
	if id, named := strings.CutPrefix(name, nodeHost); named && port == 1 {
		n, err := strconv.ParseInt(id, 10, 32)
		return int32(n), err == nil
	}
	return b.advertiser(name, port)
}

// advertiser returns the first broker that advertises an address.
func (b *Broker) advertiser(name string, port int32) (node int32, ok bool) {
	for _, other := range b.Store.Catalog().Brokers.All {
		if slices.ContainsFunc(other.Listeners, func(l catalog.Listener) bool { return l.Host == name && int32(l.Port) == port }) {
			return other.Node, true
		}
	}
	return 0, false
}
