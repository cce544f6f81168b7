package mirror

import (
	"reflect"
	"time"

	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/internal/imports"
	"millrace/node/internal/mirror/source"
	"millrace/node/schemas"
	"millrace/node/store"
	"millrace/partition/batch"
)

// The peer calls.
const (
	callStatus  = store.FirstCall + 42 // a mirror's name to any broker; returns a brokerStatus
	callProbe   = store.FirstCall + 43 // probeRequest to any broker, which tries the source
	callOffsets = store.FirstCall + 44 // offsetsRequest to a group coordinator
	callKeep    = store.FirstCall + 45 // keepRequest to the leader of a partition for truncated records
	callFollow  = store.FirstCall + 55 // followRequest to a group coordinator
	callInspect = store.FirstCall + 56 // inspectRequest to any broker
	callFinish  = store.FirstCall + 63 // finishRequest to the leader of a queue's partition
	callQuery   = store.FirstCall + 64 // logQuery to the leader of a partition
	callWaiting = store.FirstCall + 71 // waitingRequest to any broker
)

// Service runs a broker's part of the mirrors.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker   *core.Broker
	imports  *imports.Service
	groups   *groups.Service
	registry Registry
	tasks    *core.OnDemand
	jobs     func() *tasks.Jobs[Report]
	runners  *host.Snapshot[ordered.Map[ordered.String, *runner]]

	status    core.LeaderCall[string, brokerStatus]
	probe     core.LeaderCall[probeRequest, probeResponse]
	offsets   core.LeaderCall[offsetsRequest, offsetsResponse]
	keep      core.LeaderCall[keepRequest, core.Outcome]
	follow    core.LeaderCall[followRequest, followResponse]
	inspector core.LeaderCall[inspectRequest, []inspected]
	finisher  core.LeaderCall[finishRequest, core.Outcome]
	query     core.LeaderCall[logQuery, logAnswer]
	waiting   core.LeaderCall[waitingRequest, []waitingGroup]

	clients core.ClientState[forwardingClient]
	rolling *host.Snapshot[rollingLinks]
	// reconciled is the index of the last metadata with a mirror whose settings the shards have.
	reconciled *host.Snapshot[uint64]
	returns    func() *tasks.Jobs[error]
	// attempts counts the cutovers that this broker runs.
	attempts *host.Counter
	coders   *host.Spares[*batch.Coders]

	// planning admits one planned failover, and following one followRequest for each remainder of a partition's index.
	planning  *tasks.Semaphore
	following [8]*tasks.Semaphore
}

// Registry is the Schema Registry.
type Registry interface {
	Latest(timeout time.Duration) (*schemas.Image, error)
	HighestID(timeout time.Duration) (int32, error)
	SkipIDs(timeout time.Duration) (highest int32, err error)
}

// New returns the feature for a broker.
func New(b *core.Broker, i *imports.Service, g *groups.Service, r Registry) *Service {
	s := &Service{broker: b, imports: i, groups: g, registry: r}
	s.status, s.probe = core.NewLeaderCall(b, callStatus, s.localStatus), core.NewLeaderCall(b, callProbe, s.serveProbe)
	s.offsets, s.keep = core.NewLeaderCall(b, callOffsets, s.serveOffsets), core.NewLeaderCall(b, callKeep, s.serveKeep)
	s.follow, s.inspector = core.NewLeaderCall(b, callFollow, s.serveFollow), core.NewLeaderCall(b, callInspect, s.serveInspect)
	s.finisher = core.NewLeaderCall(b, callFinish, s.serveFinish)
	s.query = core.NewLeaderCall(b, callQuery, s.serveQuery)
	s.waiting = core.NewLeaderCall(b, callWaiting, s.serveWaiting)
	s.clients = core.NewClientState[forwardingClient](b)
	s.Feature = core.Feature{
		Name:       "mirror",
		AdminCalls: s.adminCalls(),
		PeerCalls: []core.PeerCall{
			s.status.PeerCall(), s.probe.PeerCall(), s.offsets.PeerCall(), s.keep.PeerCall(),
			s.follow.PeerCall(), s.inspector.PeerCall(), s.finisher.PeerCall(), s.query.PeerCall(),
			s.waiting.PeerCall(),
		},
		Init: func() error {
			s.tasks, s.runners = core.NewOnDemand(b), host.NewSnapshot(b.Host.Tasks, &ordered.Map[ordered.String, *runner]{})
			s.jobs = core.OnDemandJobs[Report](s.tasks)
			s.rolling = host.NewSnapshot(b.Host.Tasks, &rollingLinks{})
			s.reconciled = host.NewSnapshot(b.Host.Tasks, new(uint64))
			s.returns = core.OnDemandJobs[error](s.tasks)
			s.attempts = host.NewCounter(b.Host.Tasks)
			s.coders = batch.NewSpareCoders(b.Host.Tasks, 2)
			s.planning = tasks.NewSemaphore(b.Host.Tasks, 1)
			for i := range s.following {
				s.following[i] = tasks.NewSemaphore(b.Host.Tasks, 1)
			}
			return nil
		},
		Reconciled: func(image *catalog.Image) {
			if len(linkNames(image)) > 0 {
				s.reconciled.Store(new(image.Index))
				s.tasks.Start("mirror.links", s.followLinks)
			}
		},
		ClientClosed: s.clientClosed,
		Metrics:      s.metrics,
		Problems:     lostRecords,
		OwnProblems:  s.ownProblems,

		SourceCompaction: s.sourceCompaction,
	}
	return s
}

func (s *Service) now() host.Instant { return s.broker.Host.Clock.Now() }

func (s *Service) wall() int64 { return s.broker.Host.Clock.Wall().UnixMilli() }

func (s *Service) client(g *tasks.Group, a source.Address) *source.Client {
	return source.New(s.broker.Host, g, s.broker.Config.DialSource, a)
}

// followLinks is the task that keeps a runner for each mirror. That of one which has ended only watches the source.
func (s *Service) followLinks() {
	b, g := s.broker, s.tasks.Tasks()
	w := b.Host.Tasks.NewWaiter()
	g.Stopping().Watch(w)
	b.Store.WatchCatalog(w)
	for seen := catalog.Empty(); !g.Stopped(); w.Wait() {
		image, runners := b.Store.Catalog(), *s.runners.Load()
		if image.Documents == seen.Documents {
			continue
		}
		seen = image
		for name, r := range runners.All {
			if l, err := linkOf(image, string(name)); err != nil || !reflect.DeepEqual(l.Source, r.link.Load().Source) {
				r.group.Stop()
				runners = runners.Delete(name)
			} else {
				r.link.Store(l)
			}
		}
		for _, name := range linkNames(image) {
			l, _ := linkOf(image, name)
			if _, runs := runners.Get(ordered.String(name)); !runs {
				r := s.startRunner(l)
				g.Go("mirror.link", r.group.Wait)
				runners = runners.Set(ordered.String(name), r)
			}
		}
		s.runners.Store(&runners)
	}
	b.Store.UnwatchCatalog(w)
	for _, r := range s.runners.Load().All {
		r.group.Stop()
	}
}
