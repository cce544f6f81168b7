package bridge

import (
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/node"
	"millrace/node/access"
)

const (
	// Above maxClients, a new client replaces the one that has been unused for longest. An idle client takes about 100 KiB.
	maxClients  = 128
	idleTimeout = time.Minute
	// maxLanes limits a user's clients from AcquireAlone, since their connections count against the brokers' limits.
	maxLanes = 16
)

// Pool creates the clients of one broker's HTTP server.
type Pool struct {
	gateway   node.Gateway
	self      int32
	dials     chan struct{}
	throttles throttles

	mu      sync.Mutex
	clients map[poolKey]*pooled
	sweeper *time.Timer // nil while there are no clients
	closed  bool
	closing sync.WaitGroup
}

type poolKey struct {
	// who is access.Who.Key: two logins of one user may have different groups.
	who string
	// lane is 0 for the shared client, and numbers those of AcquireAlone.
	lane int
}

type pooled struct {
	client *kgo.Client
	// metadata is Gateway.Metadata at the client's creation.
	metadata any
	users    int
	used     time.Time
	retired  bool
}

// NewPool returns an empty pool.
func NewPool(b *node.Broker) *Pool {
	return &Pool{gateway: b.Gateway(), self: b.NodeID(), dials: make(chan struct{}, maxDials), clients: map[poolKey]*pooled{},
		throttles: throttles{until: map[throttleKey]time.Time{}}}
}

// Acquire returns the shared client of a user, which stays open until release is called.
//
// After a change of the cluster metadata it returns a new client. The old one has cached partition counts, topic ids, batch limits
// and authorization errors, and a request must see a change that was acknowledged before it.
func (p *Pool) Acquire(who *access.Who) (client *kgo.Client, release func(), err error) {
	metadata := p.gateway.Metadata()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acquire(who, poolKey{who: who.Key()}, metadata)
}

// AcquireAlone is Acquire for a client that no other request uses meanwhile, unless maxLanes are in use. A broker
// responds in the order of a connection's requests, so one that waits for an offline partition delays all behind it.
func (p *Pool) AcquireAlone(who *access.Who) (client *kgo.Client, release func(), err error) {
	metadata := p.gateway.Metadata()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.acquire(who, p.quietestLane(who.Key()), metadata)
}

// quietestLane returns the first of a user's lanes with the fewest requests.
func (p *Pool) quietestLane(who string) poolKey {
	best := poolKey{who, 1}
	for key := best; key.lane <= maxLanes; key.lane++ {
		c := p.clients[key]
		if c == nil || c.users == 0 {
			return key
		}
		if c.users < p.clients[best].users {
			best = key
		}
	}
	return best
}

// acquire needs p.mu.
func (p *Pool) acquire(who *access.Who, key poolKey, metadata any) (client *kgo.Client, release func(), err error) {
	if p.closed {
		return nil, nil, errors.New("the broker is stopping")
	}
	c := p.clients[key]
	if c != nil && c.metadata != metadata {
		p.retire(key)
		c = nil
	}
	if c == nil {
		c = &pooled{metadata: metadata}
		if c.client, err = p.newClient(who, Shared, nil); err != nil {
			return nil, nil, err
		}
		p.makeRoom()
		p.clients[key] = c
		if p.sweeper == nil {
			p.sweeper = time.AfterFunc(idleTimeout, p.sweep)
		}
	}
	c.users++
	return c.client, func() { p.release(c) }, nil
}

func (p *Pool) release(c *pooled) {
	p.mu.Lock()
	c.users--
	c.used = time.Now()
	last := c.retired && c.users == 0
	p.mu.Unlock()
	if last {
		c.client.Close()
	}
}

// retire removes a client, which closes after its last request.
func (p *Pool) retire(key poolKey) {
	c := p.clients[key]
	delete(p.clients, key)
	c.retired = true
	if c.users == 0 {
		p.closing.Go(c.client.Close)
	}
}

// makeRoom leaves clients that are in use: the limit on requests bounds their number.
func (p *Pool) makeRoom() {
	if len(p.clients) < maxClients {
		return
	}
	var oldest *pooled
	var at poolKey
	for key, c := range p.clients {
		if c.users == 0 && (oldest == nil || c.used.Before(oldest.used)) {
			oldest, at = c, key
		}
	}
	if oldest != nil {
		p.retire(at)
	}
}

func (p *Pool) sweep() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, c := range p.clients {
		if c.users == 0 && time.Since(c.used) >= idleTimeout {
			p.retire(key)
		}
	}
	if len(p.clients) == 0 {
		p.sweeper = nil
	} else {
		p.sweeper.Reset(idleTimeout / 4)
	}
}

// Close closes the shared clients; one that is in use closes when it is released.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	for key := range p.clients {
		p.retire(key)
	}
	if p.sweeper != nil {
		p.sweeper.Stop()
	}
	p.mu.Unlock()
	p.closing.Wait()
}
