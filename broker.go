package millrace

import (
	"errors"
	"os"
	"sync"

	"millrace/internal/server/web"
	"millrace/internal/server/wiring"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/host"
)

// Errors of Start and CreateTopic. They are wrapped; use errors.Is.
var (
	// ErrConfig means that the options are invalid or contradictory.
	ErrConfig = node.ErrConfig
	// ErrLocked means that another broker uses the data directory.
	ErrLocked = host.ErrLocked
	// ErrTopicExists means that a topic of that name already exists.
	ErrTopicExists error = wire.ErrTopicAlreadyExists
)

// Broker is a running broker. Its methods may be called from any goroutine.
type Broker struct {
	node *node.Broker
	host host.Host
	web  *web.Server // nil without an HTTP address
	// removeMemory ends the effect of the memory limit on the budgets of the process.
	removeMemory func()
	// wait returns when everything that the broker started has ended.
	wait func()
	// temporary is the directory to remove at the end, "" when the data stays.
	temporary string

	end   sync.Once
	ended *host.Future[struct{}]
	err   error // the result of Close or Stop
}

// Addr is the HOST:PORT at which clients reach the broker.
func (b *Broker) Addr() string { return b.node.Addr() }

// HTTPURL is the base URL of the HTTP server, such as http://127.0.0.1:9644, or "" if there is none.
func (b *Broker) HTTPURL() string { return b.web.URL() }

// RegistryURL is the base URL of the Schema Registry: that of APIs.Registry, or else that of the HTTP server. It is "" if neither
// serves the registry.
func (b *Broker) RegistryURL() string { return b.web.RegistryURL() }

// RESTURL is the base URL of the REST proxy and the record endpoints: that of APIs.REST, or else that of the HTTP server. It is "" if
// neither serves them.
func (b *Broker) RESTURL() string { return b.web.RESTURL() }

// ConsoleURL is the URL of the web console, or "" if there is none.
func (b *Broker) ConsoleURL() string { return b.web.ConsoleURL() }

// CreateTopic creates a topic, and returns once clients can use it.
func (b *Broker) CreateTopic(t Topic) error {
	return b.node.CreateTopic(t.Name, t.Partitions, t.Replicas, t.Configs)
}

// Wait blocks until the broker stops. It returns nil after Close or Stop, and otherwise the fatal error, such as a disk
// failure. A failed broker acknowledges nothing more, but must still be closed.
func (b *Broker) Wait() error {
	w := b.host.Tasks.NewWaiter()
	failed := b.node.Failed()
	failed.Watch(w)
	defer failed.Unwatch(w)
	b.ended.Watch(w)
	defer b.ended.Unwatch(w)
	for {
		if err, ok := failed.Try(); ok {
			return err
		}
		if _, ok := b.ended.Try(); ok {
			return nil
		}
		w.Wait()
	}
}

// Close shuts the broker down gracefully: it completes in-flight requests, and writes a checkpoint for a fast restart. It
// returns once all tasks have ended and a temporary data directory has been removed. If the disk is stalled it returns an error
// instead, and the shutdown continues when the disk responds.
func (b *Broker) Close() error { return b.finish((*node.Broker).Close) }

// Stop is Close for one broker of a running cluster, as in a rolling restart: it first transfers leadership and redirects
// clients.
func (b *Broker) Stop() error { return b.finish((*node.Broker).Stop) }

func (b *Broker) finish(how func(*node.Broker) error) error {
	b.end.Do(func() {
		b.web.Stopping()
		b.web.Drain()
		done := make(chan error, 1)
		go func() {
			err := how(b.node)
			wiring.AwaitTasks(b.wait, b.host.Log)
			done <- errors.Join(err, b.removeTemporary())
		}()
		b.err = wiring.AwaitShutdown(b.node, done)
		b.web.Close()
		b.removeMemory()
		b.ended.Set(struct{}{})
	})
	return b.err
}

func (b *Broker) removeTemporary() error {
	if b.temporary == "" {
		return nil
	}
	return os.RemoveAll(b.temporary)
}

// Node returns the underlying broker, which provides metrics and readiness conditions.
func (b *Broker) Node() *node.Broker { return b.node }
