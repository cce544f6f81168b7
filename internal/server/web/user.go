package web

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/server/web/bridge"
	"millrace/internal/server/web/memory"
	"millrace/node/access"
)

// The methods of endpoint.User.

func (x *exchange) Who() *access.Who { return x.who }

func (x *exchange) Memory() *memory.Account { return x.memory }

func (x *exchange) Kafka() (*kgo.Client, error) { return x.borrow(&x.shared, x.s.pool.Acquire) }

func (x *exchange) KafkaAlone() (*kgo.Client, error) {
	return x.borrow(&x.alone, x.s.pool.AcquireAlone)
}

// loan is a client of the pool that a request holds.
type loan struct {
	client  *kgo.Client
	release func()
}

func (x *exchange) borrow(l *loan, acquire func(*access.Who) (*kgo.Client, func(), error)) (_ *kgo.Client, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if l.client == nil {
		l.client, l.release, err = acquire(x.who)
	}
	return l.client, err
}

func (x *exchange) NewKafka(options ...kgo.Opt) (*kgo.Client, error) {
	return x.s.pool.New(x.who, options...)
}

func (x *exchange) Throttled() int {
	kind := bridge.Shared
	if x.consumes {
		kind = bridge.Own
	}
	return int((x.s.pool.Throttled(x.who.User(), kind) + time.Second - 1) / time.Second)
}

func (x *exchange) LacksSpace(topic string) (why string, all bool) {
	gateway := x.s.Broker().Gateway()
	refusal := gateway.SpaceRefusal(x.who, topic)
	why, all = refusal.Message, refusal.Message != "" && refusal.Partitions == nil
	if why == "" {
		why = gateway.FullDiskHolders(x.who, topic)
	}
	if why == "" || !x.Allowed(access.Write, access.Topic, topic) {
		return "", false
	}
	return why, all
}

func (x *exchange) Allowed(to access.Operation, on access.Resource, name string) bool {
	return x.s.Broker().Gateway().Allowed(x.who, to, on, name)
}

func (x *exchange) Denied(to access.Operation, on access.Resource, name string) bool {
	return x.s.Broker().Gateway().Denied(x.who, to, on, name)
}

func (x *exchange) Authorize(to access.Operation, on access.Resource, name string) bool {
	if x.Allowed(to, on, name) {
		return true
	}
	x.s.Broker().Gateway().AuditDenial(x.who, x.request.Pattern, to, on, name)
	return false
}

func (x *exchange) AuditChange(to access.Operation, on access.Resource, name, change string) {
	x.s.Broker().Gateway().AuditChange(x.who, x.request.Pattern, to, on, name, change)
}
