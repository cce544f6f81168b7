package clientusage

import (
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/host"
)

const (
	// maxHeld limits the handshake requests that wait for a connection's identity.
	maxHeld = 8
	// keptTopics limits the memory that a connection keeps for the topics of its next request.
	keptTopics = 16
)

// Connection is the state of one client connection. It belongs to the write task. A handler describes its request with
// Produced, Fetched and Failed, and Count then adds it to the table.
type Connection struct {
	table *Table
	// remote is the client's address with its port.
	remote   string
	identity adminapi.ClientIdentity
	// row is the identity's row for as long as that has this serial. It is nil before the first use.
	row    *row
	serial uint64
	// counted is set once the table has the connection. Until then, held has its handshake: a client shows its user and
	// library only after some requests.
	counted bool
	held    struct{ requests, bytesIn, bytesOut int64 }
	// opened and last are the times of the first and the latest request.
	opened, last host.Instant

	// topics, failed and old describe the current request.
	topics []adminapi.TopicUsage
	failed wire.ErrorCode
	old    oldRecords
	history
}

// Request is a request whose response is complete.
type Request struct {
	// Identity has the whole client ID.
	Identity adminapi.ClientIdentity
	API      int16
	At       host.Instant
	// Message is nil if the request's version is not supported, and Response if there is none.
	Message, Response wire.Message
	BytesIn, BytesOut int64
	// Error is the response's first error code.
	Error wire.ErrorCode
	// Throttle is the response's throttle time, and Busy the time that the handler has worked.
	Throttle, Busy time.Duration
}

// Open prepares the state of a connection from "host:port".
func (k *Connection) Open(t *Table, remote string) {
	k.table, k.remote = t, remote
}

// Produced notes an accepted batch of the current request.
func (k *Connection) Produced(topic string, bytes, records int64) {
	t := k.topic(topic)
	t.Batches++
	t.ProducedBytes += bytes
	t.ProducedRecords += records
}

// Fetched notes batches in the current response.
func (k *Connection) Fetched(topic string, bytes int64) { k.topic(topic).FetchedBytes += bytes }

// Failed notes an error of the current request, which may get no response.
func (k *Connection) Failed(code wire.ErrorCode) { k.failed = code }

// topic relies on the partitions of a topic being adjacent. If they are not, the topic merely has several entries.
func (k *Connection) topic(name string) *adminapi.TopicUsage {
	if n := len(k.topics); n == 0 || k.topics[n-1].Topic != name {
		k.topics = append(k.topics, adminapi.TopicUsage{Topic: name})
	}
	return &k.topics[len(k.topics)-1]
}

// Count adds a request to the table.
func (k *Connection) Count(r *Request) {
	k.identify(&r.Identity)
	k.last = r.At
	if k.requests++; k.requests == 1 {
		k.opened = r.At
	}
	if r.Error == wire.ErrNone {
		r.Error = k.failed
	}
	if isExpected(r) {
		r.Error = wire.ErrNone
	}
	if !k.counted && isHandshake(r.API) && r.Error == wire.ErrNone && k.held.requests < maxHeld {
		k.held.requests++
		k.held.bytesIn += r.BytesIn
		k.held.bytesOut += r.BytesOut
		return
	}
	counts := k.countsOf(r)
	var found findings
	k.examine(r, &counts, &found)
	k.add(r.At, &counts, &found)
	k.topics, k.failed, k.old = k.topics[:0], wire.ErrNone, oldRecords{}
	if cap(k.topics) > keptTopics {
		k.topics = nil
	}
}

// Close counts the end of the connection.
func (k *Connection) Close(now host.Instant) {
	var found findings
	k.examineEnd(&found)
	if k.held.requests > 0 || found.n > 0 {
		k.add(now, &adminapi.ClientCounts{}, &found)
	}
	k.detach()
}

func isHandshake(api int16) bool {
	return api == wire.KeyApiVersions || api == wire.KeySaslHandshake || api == wire.KeySaslAuthenticate
}

// isExpected reports whether an error code is a regular step of the protocol.
func isExpected(r *Request) bool {
	if r.API != wire.KeyApiVersions {
		return r.Error == wire.ErrMemberIdRequired
	}
	// Millrace's commands test an established connection with an empty request, and accept any response.
	probes := r.Error == wire.ErrInvalidRequest && r.Identity.Library != ""
	return probes || r.Error == wire.ErrUnsupportedVersion
}

// identify leaves the connection's row if the request is from another client.
func (k *Connection) identify(identity *adminapi.ClientIdentity) {
	if len(identity.ClientID) > maxName {
		end := maxName
		for end > 0 && identity.ClientID[end]&0xc0 == 0x80 { // within a character
			end--
		}
		identity.ClientID, identity.Prefix = identity.ClientID[:end], true
	}
	if *identity == k.identity {
		return
	}
	k.detach()
	k.identity = *identity
	if identity.Prefix {
		k.identity.ClientID = strings.Clone(identity.ClientID) // to release the rest
	}
}

func (k *Connection) countsOf(r *Request) adminapi.ClientCounts {
	c := adminapi.ClientCounts{Requests: 1, BytesIn: r.BytesIn, BytesOut: r.BytesOut, BusyNanos: int64(r.Busy)}
	switch {
	case r.API == wire.KeyProduce:
		c.Produces = 1
	case r.API == wire.KeyFetch || r.API == wire.KeyShareFetch:
		c.Fetches = 1
	case r.API == wire.KeyInitProducerId && r.Error == wire.ErrNone:
		c.ProducerIDs = 1
	}
	if r.Error != wire.ErrNone {
		c.Errors = 1
	}
	if r.Throttle > 0 {
		c.Throttled, c.ThrottleNanos = 1, int64(r.Throttle)
	}
	for i := range k.topics {
		c.RecordCounts.Add(&k.topics[i].RecordCounts)
	}
	return c
}

// add adds counts, findings and the current request's topics to the identity's row.
func (k *Connection) add(now host.Instant, counts *adminapi.ClientCounts, found *findings) {
	if !k.counted {
		counts.Connects = 1
		counts.Requests += k.held.requests
		counts.BytesIn += k.held.bytesIn
		counts.BytesOut += k.held.bytesOut
		k.counted, k.held.requests = true, 0
	}
	period, added := k.table.period(now), false
	addToRow := func() {
		r := k.row
		if r.serial != k.serial {
			return
		}
		slot := r.advance(period)
		r.add(slot, counts)
		r.noteThrottle(counts)
		for i := range k.topics {
			r.addTopic(slot, k.topics[i].Topic, &k.topics[i].RecordCounts)
		}
		for i := range found.n {
			r.addSymptom(slot, found.list[i].Kind, found.list[i].Count, &found.list[i].Evidence)
		}
		added = true
	}
	if k.row != nil {
		k.row.lock.Do(addToRow)
	}
	if added {
		return
	}
	k.table.lock.Do(func() {
		k.row = k.table.clients.row(k.identity, period)
		k.serial = k.row.serial
		k.row.lock.Do(func() {
			k.row.connections++
			addToRow()
		})
	})
}

func (k *Connection) detach() {
	r := k.row
	if r == nil {
		return
	}
	k.row = nil
	r.lock.Do(func() {
		if r.serial == k.serial {
			r.connections--
		}
	})
}
