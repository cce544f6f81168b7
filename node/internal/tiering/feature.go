package tiering

import (
	"cmp"

	"millrace/internal/api/health"
	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/remote"
)

// Peer call numbers.
const (
	// callLocalStart asks a replica from which offset on it holds a partition whose remote list is frozen.
	callLocalStart = store.FirstCall + 40
	// callUploads asks a partition's leader for all uploads that it knows.
	callUploads = store.FirstCall + 47
	// callRetired asks a broker for the deletions that it has yet to record.
	callRetired = store.FirstCall + 140
)

// maxWorkers limits the partitions that use the object store at a time.
const maxWorkers = 8

// Service is the tiered storage of a broker.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature
	// CheckBackups returns what is wrong with the objects of all backups, and Warnings the problems of backups and
	// restores. The backup feature sets them.
	CheckBackups func(read bool) ([]Damage, error)
	Warnings     func(*catalog.Image) []health.Problem
	// BeforeTakeover precedes the takeover of buckets from their owners, and returns warnings. The backup feature sets it.
	BeforeTakeover func([]*buckets.Bucket, []buckets.Owner) []string

	broker  *core.Broker
	buckets *buckets.Service
	// bucket and client are nil without remote.storage.url.
	bucket *buckets.Bucket
	client *remote.Client
	turns  *tasks.Semaphore
	checks *tasks.Jobs[Report]
	// routeTests runs the tests of a broker whose only bucket is that of replication.route.url. Otherwise it is nil.
	routeTests *tasks.Jobs[Report]
	// unreadable counts the listed extents that were found missing or corrupt.
	unreadable *host.Counter
	// damaged are those that are still known to be. It is stored under lock.
	damaged *host.Snapshot[[]damagedExtent]
	// orphanBytes is the result of this broker's last search for orphans, or nil.
	orphanBytes *host.Snapshot[int64]

	// lock guards the rest, and the fields of a worker that say so.
	lock    tasks.Lock
	workers ordered.Map[partition.ID, *worker]
	// described are the topics as this broker last described them in the bucket.
	described ordered.Map[catalog.ID, *Topic]
}

// New returns the feature for a broker.
func New(b *core.Broker, stores *buckets.Service) *Service {
	s := &Service{broker: b, buckets: stores}
	s.Feature = core.Feature{
		Name: "tiering", PeerCalls: []core.PeerCall{
			core.JSONCall(callLocalStart, s.localStart), s.uploadsCall().PeerCall(), s.retiredCall().PeerCall(),
		},
		Init: s.init, Start: s.start, Metrics: s.metrics, OwnProblems: s.ownProblems, AdminCalls: s.adminCalls(),
	}
	return s
}

func (s *Service) init() error {
	if s.buckets.Tasks == nil {
		if route := s.buckets.Route; route != nil {
			s.routeTests = tasks.NewJobs[Report](route.Tasks)
		}
		return nil
	}
	b, static, t := s.broker, config.Layers{Static: s.broker.Static}, s.broker.Host.Tasks
	s.lock, s.turns, s.unreadable = tasks.NewLock(t), tasks.NewSemaphore(t, maxWorkers), host.NewCounter(t)
	s.checks, s.orphanBytes = tasks.NewJobs[Report](s.buckets.Tasks), host.NewSnapshot[int64](t, nil)
	if s.buckets.Tier == nil {
		return nil
	}
	s.damaged = host.NewSnapshot(t, new([]damagedExtent))
	s.bucket, s.client = s.buckets.Tier, s.buckets.Tier.Client
	budget := static.Int("remote.cache.bytes")
	if !static.Set("remote.cache.bytes") {
		budget = cmp.Or(b.Budgets.RemoteCache, budget)
	}
	b.RemoteCache = remote.NewCache(s.client, budget)
	b.RemoteCache.Failed = s.readFailed
	return nil
}

func (s *Service) start() {
	if s.client != nil {
		s.client.Tasks.Go("tiering.scheduler", s.schedule)
		s.client.Tasks.Go("tiering.record-deletions", s.retireForever)
	}
	if s.buckets.Tasks != nil {
		s.buckets.Tasks.Go("tiering.orphans", s.watchOrphans)
	}
}

func (s *Service) now() host.Instant { return s.broker.Host.Clock.Now() }

// CountUnreadable counts a missing or corrupt object for the metric and its alert.
func (s *Service) CountUnreadable() { s.unreadable.Add(1) }

func (s *Service) readFailed(dir string, upload remote.Upload, err error) {
	if remote.Unreadable(err) {
		s.CountUnreadable()
		s.setDamaged(extentName{dir, upload}, err)
	}
	s.buckets.Warn(err)
}
