package holds

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/store"
)

const (
	callDisk       = store.FirstCall + 184
	callHolders    = store.FirstCall + 185
	callNamespaces = store.FirstCall + 186
)

const (
	// callTime limits the wait for one broker.
	callTime = 2 * time.Second
	// callWidth is how many brokers a survey asks at once.
	callWidth = 16
	// reportLasts is for how long a report on a low disk applies. It covers a restart of its broker.
	reportLasts = 30 * time.Second
)

// Service watches the holds on this broker's disk, and keeps core.Broker.SpaceReports.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker *core.Broker
	tasks  *core.OnDemand
	// reporting serializes the writers of the broker's SpaceReports.
	reporting tasks.Lock
	// searched is the last image in which reconciled has looked for a hold, or nil.
	searched *catalog.Image
}

// New returns the feature for a broker.
func New(b *core.Broker) *Service {
	s := &Service{broker: b}
	s.Feature = core.Feature{
		Name: "holds",
		AdminCalls: []core.AdminCall{
			core.AdminPerResource(adminapi.CallRetentionHolders, core.Needs(access.Topic, access.Describe), s.preview),
		},
		PeerCalls: []core.PeerCall{
			core.JSONCall(callDisk, s.receiveDisk), core.JSONCall(callNamespaces, s.receiveNamespaces),
			s.holdersCall().PeerCall(),
		},
		Init: s.init, Reconciled: s.reconciled, OwnProblems: s.problems,
	}
	return s
}

func (s *Service) init() error {
	s.tasks, s.reporting = core.NewOnDemand(s.broker), tasks.NewLock(s.broker.Host.Tasks)
	return nil
}

// reconciled starts to watch the disk once a share group has a hold.
func (s *Service) reconciled(image *catalog.Image) {
	if s.searched != nil && s.searched.Resources == image.Resources {
		return
	}
	s.searched = &catalog.Image{Resources: image.Resources}
	if core.HasHold(image) {
		s.tasks.Start("holds.watch", (&watch{Service: s}).run)
	}
}

// diskReport is what a broker tells the others about its disk. One without Holders withdraws the last.
type diskReport struct {
	Broker  int32
	Full    bool
	Holders adminapi.Holders
	Refused []core.RefusedTopic
}

func (s *Service) receiveDisk(received host.Instant, r *diskReport) (none struct{}) {
	disk := core.LowDisk{
		Broker: r.Broker, Full: r.Full, Holders: r.Holders, Expires: received.Add(reportLasts),
		Refused: make(map[catalog.ID]core.RefusedTopic, len(r.Refused)),
	}
	for _, t := range r.Refused {
		disk.Refused[t.ID] = t
	}
	refuses := len(r.Refused) > 0
	s.changeReports(func(reports *core.SpaceReports) {
		reports.Disks = slices.DeleteFunc(slices.Clone(reports.Disks), func(d core.LowDisk) bool {
			refuses = refuses || len(d.Refused) > 0
			return d.Broker == r.Broker || d.Expires <= received
		})
		if len(r.Holders) > 0 {
			reports.Disks = append(reports.Disks, disk)
		}
		slices.SortFunc(reports.Disks, func(a, b core.LowDisk) int { return cmp.Compare(a.Broker, b.Broker) })
	})
	if refuses { // only the leaders can delete what the workers have finished
		s.broker.Store.Retention.RunSoon()
	}
	return none
}

func (s *Service) receiveNamespaces(_ host.Instant, holders *map[string]adminapi.Holders) (none struct{}) {
	s.changeReports(func(reports *core.SpaceReports) { reports.Namespaces = *holders })
	return none
}

func (s *Service) changeReports(change func(*core.SpaceReports)) {
	s.reporting.Do(func() {
		reports := *s.broker.SpaceReports.Load()
		change(&reports)
		s.broker.SpaceReports.Store(&reports)
	})
}

// send makes a call to each other broker that is running, without waiting. Its caller repeats it, so it may fail.
func (s *Service) send(call uint8, q any) {
	b := s.broker
	deadline := b.Host.Clock.Now().Add(callTime)
	for _, id := range b.RunningBrokers(b.Store.Catalog()) {
		if id != b.Config.NodeID {
			s.tasks.Tasks().Go("holds.report", func() { core.CallPeer[struct{}](b, id, call, q, deadline) })
		}
	}
}

// Announce gives all brokers the holders of the namespaces that lack space, by prefix. It does not wait.
func (s *Service) Announce(holders map[string]adminapi.Holders) {
	s.receiveNamespaces(s.broker.Host.Clock.Now(), &holders)
	s.send(callNamespaces, holders)
}

func (s *Service) holdersCall() core.LeaderCall[struct{}, adminapi.Holders] {
	b := s.broker
	return core.NewLeaderCall(b, callHolders, func(*struct{}) adminapi.Holders {
		return b.LocalHolders(b.Store.Catalog())
	})
}

// Survey begins to ask the brokers for their holders. The function that it returns waits for the sums of those that
// respond.
func (s *Service) Survey(image *catalog.Image) (await func() adminapi.Holders) {
	brokers, g := s.broker.RunningBrokers(image), s.tasks.Tasks()
	sums := host.NewFuture[adminapi.Holders](s.broker.Host.Tasks)
	started := g.Go("holds.survey", func() {
		found := make([]adminapi.Holders, len(brokers))
		_ = g.Each("holds.survey", len(brokers), callWidth, func(i int) error { // it fails at a stop only
			found[i], _ = s.holdersCall().To(brokers[i], &struct{}{}, callTime)
			return nil
		})
		sums.Set(adminapi.SumHolders(found...))
	})
	if !started {
		sums.Set(nil)
	}
	return sums.Get
}

// problems reports the partitions that are refused for this broker's disk.
func (s *Service) problems(*catalog.Image) []health.Problem {
	id := s.broker.Config.NodeID
	for _, disk := range s.broker.SpaceReports.Load().Disks {
		if disk.Broker != id || len(disk.Refused) == 0 {
			continue
		}
		p := health.DiskHeld.Problem(health.OnBroker(id), fmt.Sprintf("disk space is low on broker %d, so the "+
			"producers of %s are refused", id, human.Count(len(disk.Refused), "topic")))
		p.Holders = disk.Holders
		return []health.Problem{p}
	}
	return nil
}
