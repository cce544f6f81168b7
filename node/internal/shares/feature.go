package shares

import (
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/node/store"
	"millrace/partition/batch"
)

const (
	callAcknowledge = store.FirstCall + 27  // acknowledgeCall to a partition's leader; returns an error code
	callOrder       = store.FirstCall + 28  // orderCall to the leader of partitions; returns an error code for each
	callPositions   = store.FirstCall + 29  // keys to the leader of partitions; returns a share.Position for each
	callReady       = store.FirstCall + 150 // readyCall to every other broker; returns nothing
	callSettle      = store.FirstCall + 167 // callAcknowledge with chosen times; returns an ackResult
	callOpenAdded   = store.FirstCall + 168 // keys to the leader of partitions; returns an error code for each
	callLocks       = store.FirstCall + 177 // locksCall to the leader of partitions; returns a share.Locks for each
)

// Service serves share groups at the partitions that this broker leads.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker       *core.Broker
	coordinators share.Coordinators
	clients      core.ClientState[clientState]
	coders       *host.Spares[*batch.Coders]
	counters     *counters
	waiting      *host.Snapshot[[]waitState]
	failures     *host.Snapshot[[]jobFailures]
	ageSearches  *host.Snapshot[map[share.Key]ageSearch]
	// added runs the task of added.go. reconciledImage belongs to the task that calls reconciled, which also stores
	// reordered.
	added           *core.OnDemand
	reconciledImage *catalog.Image
	reordered       *host.Snapshot[[]reordering]
	// removedLock orders the shards that replace removed.
	removed     *host.Snapshot[[]removal]
	removedLock tasks.Lock
	// batchesLock guards batches, which the write tasks of all connections use.
	batches     batchCache
	batchesLock tasks.Lock

	// inbox holds the work of the leader task, and waiter is its waiter. started is above 0 once the task runs.
	inbox   *host.Queue[func(*leader)]
	waiter  host.Waiter
	started *host.Counter
	stopped *host.Future[struct{}]
	// stopping is above 0 once the broker has begun to stop.
	stopping *host.Counter
}

// clientState belongs to a connection's write task.
type clientState struct {
	// opened is set once the connection, which has the id connection, has asked for a session.
	opened     bool
	connection int64
}

// New returns the feature for a broker.
func New(b *core.Broker, coordinators share.Coordinators) *Service {
	s := &Service{broker: b, coordinators: coordinators, clients: core.NewClientState[clientState](b)}
	needs := core.Needs(access.Group, access.Read).And(access.Topic, access.Read)
	s.Feature = core.Feature{
		Name: "shares",
		Routes: []core.Route{
			core.NewRoute(needs, s.shareFetch, 1, 2),
			core.NewRoute(needs, s.shareAcknowledge, 1, 2),
		},
		PeerCalls: []core.PeerCall{
			core.JSONCall(callAcknowledge, s.serveAcknowledge),
			core.JSONCall(callSettle, s.serveSettle),
			core.JSONCall(callOpenAdded, s.serveOpenAdded),
			core.JSONCall(callLocks, s.serveLocks),
			core.JSONCall(callOrder, s.serveOrder),
			core.JSONCall(callPositions, s.servePositions),
			core.JSONCall(callReady, s.serveReady),
		},
		Init:         s.init,
		Reconciled:   s.reconciled,
		Drain:        s.drain,
		Stop:         s.stop,
		Transfer:     s.transfer,
		Metrics:      s.metrics,
		OwnProblems:  s.reorderingProblems,
		QueueTrimmed: s.queueTrimmed,
		ClientClosed: s.clientClosed,
	}
	return s
}

func (s *Service) init() error {
	s.added = core.NewOnDemand(s.broker)
	s.reordered = host.NewSnapshot(s.broker.Host.Tasks, new([]reordering))
	s.removedLock = tasks.NewLock(s.broker.Host.Tasks)
	s.batchesLock = tasks.NewLock(s.broker.Host.Tasks)
	tasks := s.broker.Host.Tasks
	s.waiter = tasks.NewWaiter()
	s.inbox = host.NewQueue[func(*leader)](tasks, 1, s.waiter)
	s.started, s.stopping, s.stopped = host.NewCounter(tasks), host.NewCounter(tasks), host.NewFuture[struct{}](tasks)
	s.coders = batch.NewSpareCoders(tasks, 2)
	s.counters = newCounters(tasks)
	s.failures = host.NewSnapshot(tasks, new([]jobFailures))
	s.ageSearches = host.NewSnapshot(tasks, new(map[share.Key]ageSearch))
	s.waiting, s.removed = host.NewSnapshot(tasks, new([]waitState)), host.NewSnapshot(tasks, new([]removal))
	return nil
}

// inUse reports whether the leader task runs. It does not yield, so that an unused feature leaves simulated schedules alone.
func (s *Service) inUse() bool { return s.started.Peek() > 0 }

// post has the leader task run f. It returns false after the service has stopped. Callers limit what they post: each waits for
// its result, or posts once for a request.
func (s *Service) post(f func(*leader)) bool {
	if !s.inbox.Post(f) {
		return false
	}
	if !s.inUse() && s.started.Add(1) == 1 {
		s.broker.Host.Tasks.Go("shares.leader", newLeader(s).run)
	}
	return true
}

// ask is post, and waits until f has run.
func (s *Service) ask(f func(*leader)) bool {
	done := host.NewFuture[struct{}](s.broker.Host.Tasks)
	posted := s.post(func(l *leader) {
		f(l)
		done.Set(struct{}{})
	})
	if posted {
		done.Get()
	}
	return posted
}

func (s *Service) stop() {
	if s.inUse() && s.post(func(l *leader) { l.closing = true }) {
		s.stopped.Get()
	}
	s.inbox.Close()
}

// clientClosed ends the sessions of a connection. Their locks end too, unless it is the broker that is going away.
func (s *Service) clientClosed(k *core.Client) {
	state := s.clients.Of(k)
	if !state.opened {
		return
	}
	id, release := state.connection, s.stopping.Load() < closingConnections
	s.post(func(l *leader) {
		for _, session := range l.sessions.OfConnection(id) {
			l.endSession(session, release)
		}
	})
}
