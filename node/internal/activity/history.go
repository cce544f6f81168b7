package activity

import (
	"cmp"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/groups"
	"millrace/node/internal/records"
	"millrace/node/internal/telemetry"
)

const (
	// keepFor is the length of the history. Samples that queries add are finestInterval apart, and are kept for keepFinerFor.
	keepFor        = time.Hour + adminapi.ActivityInterval
	keepFinerFor   = 5 * time.Minute
	finestInterval = time.Second
	// sampledGroups limits the groups whose lag a sample keeps, and sampledName the length of their names.
	sampledGroups, sampledName = 100, 255
	// lastBucket is the bucket of the latency histogram that Sample.Latency ends with (34 s).
	lastBucket = 35
)

// storedSample is a Sample in the history.
type storedSample struct {
	Sample
	// lagging are the groups with the most lag; omitted is set if others have lag too.
	lagging []groups.GroupLag
	omitted bool
	// coordinated are the partitions of the offsets topic whose groups were measured.
	coordinated []int32
}

// history is immutable.
type history struct {
	samples []*storedSample
	// faults has the time of the first sample that saw each current fault.
	faults map[string]int64
	// shardFaults has the same for each shard.
	shardFaults map[shardFault]int64
	// lag is the newest measurement that was recorded, or nil.
	lag *groups.LagReport
}

// newestLag returns the measurement for the next sample. A periodic one can be older than one that a query has made,
// and would put an earlier lag, or 0 for a new group, between two current ones.
func (h *history) newestLag(offered *groups.LagReport) *groups.LagReport {
	if h.lag != nil && h.lag.Began > offered.Began {
		return h.lag
	}
	return offered
}

// Service keeps the history and serves queries.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker    *core.Broker
	records   *records.Service
	groups    *groups.Service
	telemetry *telemetry.Service
	history   *host.Snapshot[history]
	meter     *host.Snapshot[meter]
	// writers elects the one task that may store a snapshot.
	writers *host.Counter
	// startedAt and topicsAtStart do not change after the start.
	startedAt     host.Instant
	topicsAtStart map[catalog.ID]bool
	// stopping and stopped are nil without KeepHistory.
	stopping, stopped *host.Future[struct{}]
}

// New returns the feature for a broker.
func New(b *core.Broker, r *records.Service, g *groups.Service, t *telemetry.Service) *Service {
	s := &Service{broker: b, records: r, groups: g, telemetry: t}
	describe := core.Needs(access.Cluster, access.Describe).And(access.Topic, access.Describe).And(access.Group, access.Describe)
	s.Feature = core.Feature{
		Name: "activity", Start: s.start, Stop: s.stop,
		AdminCalls: []core.AdminCall{
			core.AdminPerResource(adminapi.CallActivity, describe, s.report),
			core.AdminPerResource(adminapi.CallReaders, describe, s.readers),
			core.AdminPerResource(adminapi.CallClients, describe, s.clients),
		},
	}
	return s
}

func (s *Service) start() {
	s.noteStart()
	tasks := s.broker.Host.Tasks
	s.history, s.meter, s.writers = host.NewSnapshot(tasks, &history{}), host.NewSnapshot(tasks, &meter{}), host.NewCounter(tasks)
}

func (s *Service) stop() {
	if s.stopping != nil {
		s.stopping.Set(struct{}{})
		s.stopped.Get()
	}
}

// KeepHistory starts sampling. Call it at most once, before the broker can be stopped.
func (s *Service) KeepHistory() {
	h := s.broker.Host
	s.stopping, s.stopped = host.NewFuture[struct{}](h.Tasks), host.NewFuture[struct{}](h.Tasks)
	h.Tasks.Go("node.metrics-history", func() {
		defer s.stopped.Set(struct{}{})
		for stop := false; !stop; _, stop = s.stopping.GetUntil(h.Clock.Now().Add(adminapi.ActivityInterval)) {
			s.record(s.groups.LastLag())
			s.releaseMeter()
		}
	})
}

// write runs store unless another task is storing. Skipping is harmless, since that task has values that are as recent.
func (s *Service) write(store func()) {
	defer s.writers.Add(-1)
	if s.writers.Add(1) == 1 {
		store()
	}
}

// record adds a sample, and drops those that are no longer needed.
func (s *Service) record(lag *groups.LagReport) {
	s.write(func() {
		old, now := s.history.Load(), s.broker.Host.Clock.Wall().UnixMilli()
		next := &history{lag: old.newestLag(lag)}
		faults, ofShards := s.faults()
		next.faults, next.shardFaults = firstSeen(faults, old.faults, now), firstSeen(ofShards, old.shardFaults, now)
		next.samples = thin(old.samples, now)
		if n := len(next.samples); n == 0 || now-next.samples[n-1].At >= finestInterval.Milliseconds() {
			next.samples = append(next.samples, s.sample(now, next.lag))
		}
		s.history.Store(next)
	})
}

// thin returns the samples to keep: the recent ones, and the first of each interval. If the clock was set back, later ones are dropped.
func thin(samples []*storedSample, now int64) []*storedSample {
	kept, slot := make([]*storedSample, 0, len(samples)+1), int64(-1)
	for _, s := range samples {
		age := time.Duration(now-s.At) * time.Millisecond
		if age >= 0 && age <= keepFor && (age <= keepFinerFor || s.At/adminapi.ActivityInterval.Milliseconds() != slot) {
			kept, slot = append(kept, s), s.At/adminapi.ActivityInterval.Milliseconds()
		}
	}
	return kept
}

func (s *Service) sample(now int64, lag *groups.LagReport) *storedSample {
	out := &storedSample{At: now, Latency: make([]int64, lastBucket-adminapi.ActivityFirstBucket+1)}
	out.Brokers = len(s.broker.Cluster.LiveBrokers(s.broker.Store.Catalog()))
	out.Coordinators, out.Coordinated, out.coordinated = s.groups.Partitions(), len(lag.Coordinated), lag.Coordinated
	out.Produced, out.Fetched = s.records.Traffic()
	for i, n := range s.broker.Latency(wire.KeyProduce).Buckets {
		out.Latency[min(max(i, adminapi.ActivityFirstBucket), lastBucket)-adminapi.ActivityFirstBucket] += n
	}
	if usage, err := s.broker.Store.DiskUsage(); err == nil {
		out.DiskBytes, out.FreeBytes = usage.Total, usage.Free
	}
	for _, g := range lag.Lagging {
		out.LagRecords, out.LagSeconds = out.LagRecords+g.Records, max(out.LagSeconds, g.Seconds)
		if len(out.lagging) < sampledGroups && len(g.Group) <= sampledName {
			out.lagging = append(out.lagging, g)
		} else {
			out.omitted = true
		}
	}
	out.omitted = out.omitted || lag.Incomplete()
	if out.LagRecords == 0 && (len(lag.Lagging) > 0 || lag.Incomplete()) {
		out.LagRecords, out.LagSeconds = -1, -1
	}
	return out
}

// shardFault is a kind of problem of one shard.
type shardFault struct {
	kind  string
	shard uint64
	// inSync is set for health.UnderMinISR, whose threshold differs by topic: it began with the last change of this.
	inSync int
}

// firstSeen returns since when each of the current faults has been seen.
func firstSeen[K comparable](current []K, before map[K]int64, now int64) map[K]int64 {
	since := map[K]int64{}
	for _, fault := range current {
		since[fault] = cmp.Or(before[fault], now)
	}
	return since
}

// spread returns adminapi.ActivityReport.Spread.
func (h *history) spread() map[string]int64 {
	latest := map[string]int64{}
	for fault, since := range h.shardFaults {
		latest[fault.kind] = max(latest[fault.kind], since)
	}
	return latest
}

// faults names what is wrong now, by the kinds of health problems.
func (s *Service) faults() (found []string, ofShards []shardFault) {
	set := s.broker.Store
	image := set.Catalog()
	for _, b := range image.Brokers.All {
		switch state := set.BrokerState(b); {
		case state.Disk.Stalled:
			found = append(found, health.FaultKey(health.DiskStalled.Name, health.OnBroker(b.Node)))
		case !state.Up:
			found = append(found, health.FaultKey(health.BrokerDown.Name, health.OnBroker(b.Node)))
		case state.Stopping:
			found = append(found, health.FaultKey(health.BrokerStopping.Name, health.OnBroker(b.Node)))
		case state.Full:
			found = append(found, health.FaultKey(health.DiskFull.Name, health.OnBroker(b.Node)))
		case state.Disk.Slow:
			found = append(found, health.FaultKey(health.DiskSlow.Name, health.OnBroker(b.Node)))
		}
	}
	if r := set.ShardRedundancy(image, 0); !r.Led || len(r.InSync) < r.Members {
		found = append(found, health.MetadataQuorum.Name)
	}
	for _, shard := range image.Shards.All {
		switch r := set.ShardRedundancy(image, shard.ID); {
		case shard.Partitions == 0:
		case !r.Led:
			found = append(found, health.Offline.Name)
			ofShards = append(ofShards, shardFault{kind: health.Offline.Name, shard: shard.ID})
		case len(r.InSync) < r.Members:
			found = append(found, health.UnderReplicated.Name)
			ofShards = append(ofShards, shardFault{kind: health.UnderReplicated.Name, shard: shard.ID},
				shardFault{health.UnderMinISR.Name, shard.ID, len(r.InSync)})
		}
	}
	return found, ofShards
}
