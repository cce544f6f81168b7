package source

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/host"
)

const (
	// produceTimeout is how long the source may wait for its replicas. It is below the timeout of a Client.
	produceTimeout = 10 * time.Second
	// A connection that has been idle for probeAfter is tested before its use, and one idle for closeAfter is closed.
	probeAfter = 2 * time.Second
	closeAfter = time.Minute
)

// ErrOutcomeUnknown is in the error of a Produce request that the source may have received.
var ErrOutcomeUnknown = errors.New("the source has not responded to a forwarded write")

// Batch is a record batch for a partition of the source.
type Batch struct {
	Partition
	Bytes []byte
}

// Produced is a Produce response. Partitions are parallel to the batches.
type Produced struct {
	Partitions []wire.ProduceResponsePartitionProduceResponse
	Throttle   time.Duration
}

// Writers is a pool of connections for forwarded writes, each used by one call at a time. Any task may use it.
type Writers struct {
	clock     host.Clock
	newClient func() *Client
	lock      tasks.Lock
	// idle has the most recently used writer first.
	idle []*writer
}

// writer is a client that connects to one broker.
type writer struct {
	*Client
	addr string
	used host.Instant
	// security was read on the connection with the number checked.
	security Security
	checked  uint64
}

// NewWriters returns an empty pool.
func NewWriters(h host.Host, newClient func() *Client) *Writers {
	return &Writers{clock: h.Clock, newClient: newClient, lock: tasks.NewLock(h.Tasks)}
}

// Produce sends requests to the common leader of their partitions with acks=all, unless permit returns an error. They
// are pipelined on one connection, and each has at most one batch of a partition. It never repeats a request: only the
// producer knows whether a duplicate is acceptable.
func (p *Writers) Produce(requests [][]Batch, permit func(Security) error) ([]*Produced, error) {
	w := p.take(requests[0][0].Leader)
	defer p.put(w)
	if err := w.prepare(); err != nil {
		return nil, err
	}
	if err := permit(w.security); err != nil {
		return nil, err
	}
	k := w.connected(w.addr)
	version, err := k.version(wire.KeyProduce)
	if err != nil {
		return nil, err
	}
	all, err := k.produce(requests, version)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	return all, nil
}

func (k *conn) produce(requests [][]Batch, version int16) (all []*Produced, _ error) {
	first := k.correlation + 1
	for _, batches := range requests {
		if err := k.write(produceRequest(batches), version); err != nil {
			return nil, err
		}
	}
	for i, batches := range requests {
		response, frame, err := k.receive(wire.KeyProduce, version, first+int32(i))
		if err != nil {
			return nil, err
		}
		frame.Release()
		produced, err := producedOf(response.(*wire.ProduceResponse), batches)
		if err != nil {
			return nil, k.fail(err)
		}
		k.mutedUntil = k.client.host.Clock.Now().Add(produced.Throttle)
		all = append(all, produced)
	}
	return all, nil
}

// prepare leaves the writer with a connection that has worked recently, and with the security of that connection.
func (w *writer) prepare() (err error) {
	if k := w.connected(w.addr); k != nil && max(w.host.Clock.Now(), k.mutedUntil) >= k.renewAt {
		k.close()
	}
	if w.host.Clock.Now().Sub(w.used) >= probeAfter && w.connected(w.addr) != nil {
		// The broker may have closed it. This request is repeated on a new connection then.
		q := &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{}}
		if _, err := ask[*wire.MetadataResponse](w.Client, w.addr, q); err != nil {
			return err
		}
	}
	if w.checked != 0 && w.checked == w.Connection(w.addr) {
		return nil
	}
	if w.security, err = w.securityAt(w.addr); err != nil {
		return err
	}
	w.checked = w.Connection(w.addr)
	return nil
}

func produceRequest(batches []Batch) *wire.ProduceRequest {
	q := &wire.ProduceRequest{Acks: -1, TimeoutMs: int32(produceTimeout.Milliseconds())}
	places := map[string]int{}
	for _, b := range batches {
		if _, listed := places[b.Topic]; !listed {
			places[b.Topic] = len(q.TopicData)
			q.TopicData = append(q.TopicData, wire.ProduceRequestTopicProduceData{Name: b.Topic})
		}
		t := &q.TopicData[places[b.Topic]]
		one := wire.ProduceRequestPartitionProduceData{Index: b.Index, Records: b.Bytes}
		t.PartitionData = append(t.PartitionData, one)
	}
	return q
}

func producedOf(a *wire.ProduceResponse, batches []Batch) (*Produced, error) {
	found := map[partitionKey]wire.ProduceResponsePartitionProduceResponse{}
	for _, t := range a.Responses {
		for _, p := range t.PartitionResponses {
			found[partitionKey{topic: t.Name, index: p.Index}] = p
		}
	}
	produced := &Produced{Throttle: time.Duration(max(a.ThrottleTimeMs, 0)) * time.Millisecond}
	for _, b := range batches {
		p, ok := found[partitionKey{topic: b.Topic, index: b.Index}]
		if !ok {
			return nil, errOmitted
		}
		produced.Partitions = append(produced.Partitions, p)
	}
	return produced, nil
}

func (p *Writers) take(addr string) (w *writer) {
	p.lock.Do(func() {
		if i := slices.IndexFunc(p.idle, func(w *writer) bool { return w.addr == addr }); i >= 0 {
			w = p.idle[i]
			p.idle = slices.Delete(p.idle, i, i+1)
		}
	})
	if w == nil {
		w = &writer{Client: p.newClient(), addr: addr}
		w.id = adminapi.ForwarderClientID
	}
	return w
}

func (p *Writers) put(w *writer) {
	if w.connected(w.addr) == nil {
		p.closeIf(func(other *writer) bool { return other.addr == w.addr }) // they have probably failed too
		return
	}
	w.used = p.clock.Now()
	p.lock.Do(func() { p.idle = slices.Insert(p.idle, 0, w) })
}

// CloseIdle closes the connections that have not been needed for a while.
func (p *Writers) CloseIdle() {
	p.closeIf(func(w *writer) bool { return p.clock.Now().Sub(w.used) >= closeAfter })
}

func (p *Writers) closeIf(unwanted func(*writer) bool) {
	p.lock.Do(func() {
		p.idle = slices.DeleteFunc(p.idle, func(w *writer) bool {
			closes := unwanted(w)
			if closes {
				w.Close()
			}
			return closes
		})
	})
}
