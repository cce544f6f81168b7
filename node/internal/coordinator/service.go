package coordinator

import (
	"strconv"

	"millrace/internal/base/loglimit"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store"
)

// Cluster is the coordinators' view of the node: the metadata, and the partitions that it leads.
type Cluster interface {
	Catalog() *catalog.Image
	WatchCatalog(w host.Waiter)
	UnwatchCatalog(w host.Waiter)
	// Lookup finds a partition that this node leads.
	Lookup(topic [16]byte, index int32) (store.Partition, wire.ErrorCode)
	// Watch wakes w when the set of partitions that this node leads may have changed.
	Watch(w host.Waiter)
	Unwatch(w host.Waiter)
}

// Service runs the coordinators of one internal topic, as long as the topic exists.
type Service[Q, A any] struct {
	host    host.Host
	limited *loglimit.Log
	cluster Cluster
	kind    Kind[Q, A]
	// current are those of the topic that exists. Only the service's task stores it, and wakes the watchers then.
	current  *host.Snapshot[Partitions[Q, A]]
	watchers *host.Watchers
	stopping *host.Future[struct{}]
	ended    *host.Future[struct{}]
}

// Start starts a service.
func Start[Q, A any](h host.Host, cluster Cluster, kind Kind[Q, A]) *Service[Q, A] {
	s := &Service[Q, A]{
		host: h, cluster: cluster, kind: kind, limited: loglimit.New(h),
		current:  host.NewSnapshot(h.Tasks, &Partitions[Q, A]{}),
		watchers: host.NewWatchers(h.Tasks),
		stopping: host.NewFuture[struct{}](h.Tasks),
		ended:    host.NewFuture[struct{}](h.Tasks),
	}
	h.Tasks.Go("node."+kind.Name+"s", s.run)
	return s
}

// Stop stops the coordinators permanently.
func (s *Service[Q, A]) Stop() {
	s.stopping.Set(struct{}{})
	s.ended.Get()
}

// Current returns the coordinators of the existing topic. It has no partitions if the topic does not exist.
func (s *Service[Q, A]) Current() *Partitions[Q, A] { return s.current.Load() }

// Watch wakes w when Current changes, until Unwatch.
func (s *Service[Q, A]) Watch(w host.Waiter) { s.watchers.Add(w) }

// Unwatch ends a Watch.
func (s *Service[Q, A]) Unwatch(w host.Waiter) { s.watchers.Remove(w) }

// run follows the topic.
func (s *Service[Q, A]) run() {
	defer s.ended.Set(struct{}{})
	w := s.host.Tasks.NewWaiter()
	s.stopping.Watch(w)
	s.cluster.WatchCatalog(w)
	defer s.cluster.UnwatchCatalog(w)
	s.cluster.Watch(w)
	defer s.cluster.Unwatch(w)
	for {
		_, stop := s.stopping.Try()
		topic, ok := s.cluster.Catalog().Topic(s.kind.Topic)
		if now := s.current.Load(); now.Len() > 0 && (stop || !ok || topic.ID != now.topic) {
			s.current.Store(&Partitions[Q, A]{})
			now.end()
		}
		if stop {
			return
		}
		if ok && topic.ID != s.current.Load().topic {
			s.start(topic)
		}
		s.wakeLeaders()
		w.Wait()
	}
}

// wakeLeaders wakes the tasks whose partitions have come to be led here. One task looks for all of them, since there are
// many of them and much else changes on a node.
func (s *Service[Q, A]) wakeLeaders() {
	now := s.current.Load()
	for i, p := range now.list {
		_, code := s.cluster.Lookup(now.topic, int32(i))
		if was := p.led; code == wire.ErrNone && !was {
			p.waiter.Wake()
		}
		p.led = code == wire.ErrNone
	}
}

func (s *Service[Q, A]) start(topic *catalog.Topic) {
	all := &Partitions[Q, A]{topic: topic.ID, tasks: s.host.Tasks, refusal: s.kind.Refusal, list: make([]*partition[Q, A], len(topic.Partitions))}
	for i := range all.list {
		t := newTask(s, topic.ID, int32(i))
		all.list[i] = t.partition
		t.partition.task = t
		s.host.Tasks.Go("node."+s.kind.Name+"."+strconv.Itoa(i), t.run)
	}
	s.current.Store(all)
	s.watchers.Wake()
}
