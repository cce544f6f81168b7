package recordapi

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/logread"
	"millrace/internal/server/web/endpoint"
)

const (
	maxIdleClients = 64
	clientIdleTime = time.Minute
	// maxBatchBytes limits one decompressed batch.
	maxBatchBytes = 32 << 20
)

// clients keeps the Kafka clients of finished reads. A read has its client to itself: a broker answers the requests of a connection
// in order, so a waiting fetch would delay those of others.
type clients struct {
	mu     sync.Mutex
	idle   []*idleClient // the oldest first
	closed bool
}

type idleClient struct {
	identity string // access.Who.Key
	kafka    *kgo.Client
	expiry   *time.Timer
}

// take returns a client that acts as the user, and the function that gives it back.
func (all *clients) take(u endpoint.User) (k *kgo.Client, giveBack func(), err error) {
	who := u.Who().Key()
	if k = all.remove(func(c *idleClient) bool { return c.identity == who }); k == nil {
		k, err = u.NewKafka(logread.MaxBatchBytes(maxBatchBytes))
	}
	return k, func() { all.add(&idleClient{identity: who, kafka: k}) }, err
}

// remove returns the newest idle client that matches, or nil.
func (all *clients) remove(matches func(*idleClient) bool) *kgo.Client {
	all.mu.Lock()
	defer all.mu.Unlock()
	for i, c := range slices.Backward(all.idle) {
		if matches(c) {
			c.expiry.Stop()
			all.idle = slices.Delete(all.idle, i, i+1)
			return c.kafka
		}
	}
	return nil
}

func (all *clients) add(c *idleClient) {
	var evicted *idleClient
	all.mu.Lock()
	c.expiry = time.AfterFunc(clientIdleTime, func() {
		if k := all.remove(func(other *idleClient) bool { return other == c }); k != nil {
			k.Close()
		}
	})
	if all.idle = append(all.idle, c); all.closed || len(all.idle) > maxIdleClients {
		evicted = all.idle[0]
		all.idle = slices.Delete(all.idle, 0, 1)
	}
	all.mu.Unlock()
	if evicted != nil {
		evicted.close()
	}
}

func (c *idleClient) close() {
	c.expiry.Stop()
	c.kafka.Close()
}

func (all *clients) close() {
	all.mu.Lock()
	idle := all.idle
	all.idle, all.closed = nil, true
	all.mu.Unlock()
	for _, c := range idle {
		c.close()
	}
}
