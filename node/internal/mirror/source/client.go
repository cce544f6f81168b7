package source

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/host"
)

const (
	// maxResponse limits a response. It is above the largest request that Kafka accepts by default.
	maxResponse = 128 << 20
	dialTimeout = 5 * time.Second
)

// versions returns the versions of an API that the client can use.
func versions(key int16) (low, high int16) {
	switch key {
	case wire.KeyProduce:
		return 7, 9
	case wire.KeyFindCoordinator:
		return 1, 3
	case wire.KeyDescribeProducers, wire.KeyConsumerGroupDescribe, wire.KeyStreamsGroupDescribe:
		return 0, 0
	case wire.KeyShareGroupDescribe:
		return 1, 1
	case wire.KeyMetadata:
		return 7, 12
	case wire.KeyFetch:
		return 10, 13
	case wire.KeyListOffsets:
		return 4, 7
	case wire.KeyOffsetForLeaderEpoch, wire.KeyDescribeConfigs:
		return 2, 4
	case wire.KeyOffsetFetch:
		return 5, 8
	case wire.KeyDescribeAcls, wire.KeyCreateAcls, wire.KeyDeleteAcls:
		return 1, 3
	case wire.KeyDescribeLogDirs:
		return 1, 4
	case wire.KeyDescribeShareGroupOffsets:
		return 0, 1
	}
	return 0, 4 // ListGroups and DescribeGroups
}

// Error is an error code of the source. It does not unwrap to the code, which would read as an error of this cluster.
type Error struct {
	Code wire.ErrorCode
	// Needs is the permission that the request needs.
	Needs string
}

func (e Error) Error() string {
	switch {
	case e.Denied():
		return "the source denies access: the mirror's user needs " + e.Needs
	case IsAbsent(e):
		return "it does not exist at the source"
	}
	return fmt.Sprintf("the source responds with %v", e.Code)
}

// Denied reports whether an ACL is the cause.
func (e Error) Denied() bool {
	return e.Code == wire.ErrTopicAuthorizationFailed || e.Code == wire.ErrGroupAuthorizationFailed || e.Code == wire.ErrClusterAuthorizationFailed
}

// IsAbsent reports whether an error says that the source has no such topic.
func IsAbsent(err error) bool {
	e, ok := errors.AsType[Error](err)
	return ok && (e.Code == wire.ErrUnknownTopicOrPartition || e.Code == wire.ErrUnknownTopicId)
}

// IsDenied reports whether an ACL of the source is the cause of an error.
func IsDenied(err error) bool {
	e, ok := errors.AsType[Error](err)
	return ok && e.Denied()
}

// Check returns the Error of a code, or nil.
func Check(code wire.ErrorCode, needs string) error {
	if code == wire.ErrNone {
		return nil
	}
	return Error{code, needs}
}

// Address says how to reach a source.
type Address = adminapi.MirrorSource

// Client belongs to one task. Its connections are closed by Close, or when its group stops.
type Client struct {
	// Timeout limits a silence of the source.
	Timeout time.Duration

	// id replaces the client id of a mirror, unless it is empty.
	id      string
	host    host.Host
	group   *tasks.Group
	dial    host.Dialer
	address Address
	conns   []*conn
	// known are the brokers to ask for metadata, the last one that responded first.
	known []string
	// dials counts the connections, and dialed is when the last one was made.
	dials  uint64
	dialed host.Instant
}

// New returns a client. Without a dialer it uses the host's transport.
func New(h host.Host, g *tasks.Group, dial host.Dialer, a Address) *Client {
	if dial == nil {
		dial = func(configFile, addr string, deadline host.Instant) (host.Conn, error) {
			if configFile != "" {
				return nil, errors.New("this broker was started without support for TLS and SASL to a source")
			}
			return h.Transport.Dial(addr, deadline)
		}
	}
	return &Client{Timeout: 15 * time.Second, host: h, group: g, dial: dial, address: a, known: slices.Clone(a.Brokers)}
}

// Close closes the connections. The client stays usable.
func (c *Client) Close() {
	for _, k := range c.conns {
		k.closing.Set(struct{}{})
	}
	c.conns = nil
}

type conn struct {
	host.Conn
	client      *Client
	addr        string
	closing     *host.Future[struct{}]
	served      []wire.ApiVersionsResponseApiVersion
	correlation int32
	number      uint64
	// lacksHistories is set once the broker has refused a request for them.
	lacksHistories bool
	// mutedUntil is the end of the throttle time of the last fetch. The broker reads no request before then.
	mutedUntil host.Instant
	// renewAt is the middle of the SASL session. The broker drops a request that it reads after the end.
	renewAt host.Instant
}

// expiring is implemented by a connection whose SASL session has a limited lifetime.
type expiring interface{ SessionLifetime() time.Duration }

// deadline returns when a silence of the broker becomes an error.
func (k *conn) deadline() host.Instant {
	return max(k.client.host.Clock.Now(), k.mutedUntil).Add(k.client.Timeout)
}

// Read extends the deadline with each piece, so that a slow link can carry a large response.
func (k *conn) Read(p []byte) (int, error) {
	k.SetReadDeadline(k.deadline())
	return k.Conn.Read(p)
}

// Connect makes a connection to a broker, unless there is one.
func (c *Client) Connect(addr string) error {
	if _, _, err := c.connect(addr); err != nil {
		return fmt.Errorf("cannot reach the source at %s: %w", addr, err)
	}
	return nil
}

// Connection identifies the present connection to a broker, or is 0. Responses on one connection come from one process.
func (c *Client) Connection(addr string) uint64 {
	if k := c.connected(addr); k != nil {
		return k.number
	}
	return 0
}

// Dialed returns when the newest connection was made.
func (c *Client) Dialed() host.Instant { return c.dialed }

func (c *Client) connected(addr string) *conn {
	if i := slices.IndexFunc(c.conns, func(k *conn) bool { return k.addr == addr }); i >= 0 {
		return c.conns[i]
	}
	return nil
}

func (c *Client) connect(addr string) (k *conn, fresh bool, err error) {
	if k := c.connected(addr); k != nil {
		return k, false, nil
	}
	if c.group.Stopped() {
		return nil, true, tasks.ErrStopped
	}
	raw, err := c.dial(c.address.ConfigFile, addr, c.host.Clock.Now().Add(min(c.Timeout, dialTimeout)))
	if err != nil {
		return nil, true, err
	}
	closing := host.NewFuture[struct{}](c.host.Tasks)
	watched := c.group.Go("mirror.connection", func() {
		tasks.Await(c.group, closing, math.MaxInt64)
		raw.Close()
	})
	if !watched {
		raw.Close()
	}
	c.dials++
	k = &conn{Conn: raw, client: c, addr: addr, closing: closing, number: c.dials, renewAt: host.Never}
	if session, expires := raw.(expiring); expires {
		k.renewAt = c.host.Clock.Now().Add(session.SessionLifetime() / 2)
	}
	c.conns = append(c.conns, k)
	a, frame, err := k.exchange(wire.NewApiVersionsRequest(), 0)
	if err != nil {
		return nil, true, err
	}
	frame.Release()
	k.served = a.(*wire.ApiVersionsResponse).ApiKeys
	if err := k.checkCluster(); err != nil {
		k.close()
		return nil, true, err
	}
	c.dialed = c.host.Clock.Now()
	return k, true, nil
}

// checkCluster fails if the broker does not belong to the source. Another cluster may have got its address since the
// last Metadata response, and have topics of the same names.
func (k *conn) checkCluster() error {
	wanted := k.client.address.ClusterID
	if wanted == "" {
		return nil
	}
	q := wire.NewMetadataRequest()
	q.AllowAutoTopicCreation, q.Topics = false, []wire.MetadataRequestTopic{}
	version, err := k.version(q.APIKey())
	if err != nil {
		return err
	}
	a, frame, err := k.exchange(q, version)
	if err != nil {
		return err
	}
	defer frame.Release()
	if found := text(a.(*wire.MetadataResponse).ClusterId); found != wanted {
		return OtherClusterError{k.addr, found, wanted}
	}
	return nil
}

func (k *conn) close() {
	k.closing.Set(struct{}{})
	k.client.conns = slices.DeleteFunc(k.client.conns, func(other *conn) bool { return other == k })
}

// exchange sends a request and reads its response, whose records lie in the frame. An error closes the connection.
func (k *conn) exchange(q wire.Message, version int16) (a wire.Message, frame *host.Buffer, err error) {
	if err := k.write(q, version); err != nil {
		return nil, nil, err
	}
	return k.receive(q.APIKey(), version, k.correlation)
}

// write is the first half of exchange.
func (k *conn) write(q wire.Message, version int16) error {
	k.correlation++
	id := cmp.Or(k.client.id, adminapi.MirrorClientID)
	header := wire.RequestHeader{APIVersion: version, CorrelationID: k.correlation, ClientID: &id}
	parts, err := wire.EncodeRequest(nil, header, q)
	k.SetSendDeadline(k.deadline())
	if err == nil {
		_, err = k.Send(parts...)
	}
	if err != nil {
		return k.fail(err)
	}
	return nil
}

// receive is the second half of exchange, for the request with a correlation id.
func (k *conn) receive(key, version int16, wanted int32) (a wire.Message, frame *host.Buffer, err error) {
	var prefix [4]byte
	size, correlation := 0, int32(0)
	_, err = io.ReadFull(k, prefix[:])
	if err == nil {
		size, err = wire.ResponseFrameSize(prefix[:], maxResponse)
	}
	if err == nil {
		frame = k.client.host.Buffers.Get(size)
		if _, err = io.ReadFull(k, frame.Bytes()); err == nil {
			correlation, a, err = wire.DecodeResponse(frame.Bytes(), key, version)
		}
		if err == nil && correlation == wanted {
			return a, frame, nil
		}
		frame.Release()
	}
	return nil, nil, k.fail(cmp.Or(err, errors.New("a response is out of order")))
}

// fail closes the connection after an error, and adds its probable cause.
func (k *conn) fail(err error) error {
	k.close()
	handshake := k.correlation <= 2
	if handshake && !errors.Is(err, host.ErrTimeout) {
		err = fmt.Errorf("%w; if its listener needs TLS or SASL, check --source-config", err)
	}
	return err
}

// version returns the highest version of an API that both sides have.
func (k *conn) version(key int16) (int16, error) {
	low, high := versions(key)
	for _, s := range k.served {
		if v := min(high, s.MaxVersion); s.ApiKey == key && v >= max(low, s.MinVersion) {
			return v, nil
		}
	}
	return 0, fmt.Errorf("%w: it lacks versions %d to %d of %s, so it is not Apache Kafka 2.1 or later", errors.ErrUnsupported, low, high, wire.Name(key))
}

// send makes a request in a version up to a limit. It is repeated once on a new connection, because a broker closes those that are
// idle or whose SASL session has expired.
func (c *Client) send(addr string, q wire.Message, limit int16) (a wire.Message, frame *host.Buffer, err error) {
	for {
		k, fresh, err := c.connect(addr)
		version := int16(0)
		if err == nil {
			version, err = k.version(q.APIKey())
		}
		if err == nil {
			if a, frame, err = k.exchange(q, min(version, limit)); err == nil {
				return a, frame, nil
			} else if !fresh && !errors.Is(err, host.ErrTimeout) {
				continue
			}
		}
		return nil, nil, fmt.Errorf("cannot reach the source at %s: %w", addr, err)
	}
}

// speaks reports whether a connected broker has a version of an API.
func (c *Client) speaks(addr string, key, version int16) bool {
	return slices.ContainsFunc(c.conns, func(k *conn) bool {
		v, err := k.version(key)
		return k.addr == addr && err == nil && v >= version
	})
}

// ask makes a request whose response has no byte fields that the caller needs.
func ask[A wire.Message](c *Client, addr string, q wire.Message) (none A, _ error) {
	a, frame, err := c.send(addr, q, math.MaxInt16)
	if err != nil {
		return none, err
	}
	frame.Release()
	return a.(A), nil
}
