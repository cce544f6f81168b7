package reassignment

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
)

const (
	// surveyEvery is how often the controller collects the load of all brokers.
	surveyEvery = 30 * time.Second
	// planEvery is the minimum time between plans while reassignments complete and others are waiting.
	planEvery = time.Second
	// surveyTime limits the wait for one broker.
	surveyTime = 2 * time.Second
	// surveyWidth is how many brokers are asked at once.
	surveyWidth = 16
	// emptyFor is how long a shard without partitions is kept.
	emptyFor = 10 * time.Minute
	// maxMovesPerPlanCommand limits the reassignments in one command of the balancer.
	maxMovesPerPlanCommand = 1000
)

// survey is the load that the brokers reported.
type survey struct {
	loads []balance.Load
	at    host.Instant
}

// surveySchedule repeats an incomplete survey early, because a broker that returns before it is fenced causes no
// metadata change that would wake the balancer. The back-off limits the cost of a broker that stays slow.
type surveySchedule struct{ backoff time.Duration }

// next returns the time from the start of a survey to the next one.
func (s *surveySchedule) next(complete bool) time.Duration {
	if complete {
		s.backoff = 0
		return surveyEvery
	}
	s.backoff = min(max(2*s.backoff, surveyTime), surveyEvery)
	return s.backoff
}

func (s *Service) stopped() bool { return s.tasks.Stopped() }

// run is the balancer task. It plans only while this broker is the controller. A single broker only spreads its
// partitions over its lanes.
func (s *Service) run() {
	b := s.broker
	w := b.Host.Tasks.NewWaiter()
	s.tasks.Stopping().Watch(w)
	b.Store.WatchCatalog(w)
	defer b.Store.UnwatchCatalog(w)
	s.requests.Add(w)
	defer s.requests.Remove(w)
	var surveyAt, planAt host.Instant
	var joins joinDelay
	var ended bool
	var surveys surveySchedule
	seen, served := b.Store.Catalog(), s.requested.Load()
	for !s.stopped() {
		now, image := b.Host.Clock.Now(), b.Store.Catalog()
		if !Balances(image) {
			w.WaitUntil(s.spreadOwnLanes(image))
			continue
		}
		if image.Brokers != seen.Brokers || image.Resources != seen.Resources { // a broker was added, or is to be drained
			surveyAt = min(surveyAt, now.Add(planEvery))
		}
		if image.Topics.Len() > seen.Topics.Len() && len(s.options(image).LeaderRacks) > 0 { // placement ignores the preferred racks
			surveyAt = min(surveyAt, now.Add(planEvery))
		}
		if routeChanged(seen, image) {
			surveyAt = min(surveyAt, now.Add(planEvery))
		}
		joins.observe(now, seen.Brokers.Len(), image.Brokers.Len())
		surveyAt, planAt = max(surveyAt, joins.until), max(planAt, joins.until)
		if request := s.requested.Load(); request != served {
			served, surveyAt = request, now
		}
		seen = image
		fresh := now >= surveyAt
		if fresh {
			surveyAt = now.Add(surveyEvery)
			s.sampleCopying(image)
			if s.broker.IsController() {
				complete := s.surveyBrokers(image)
				surveyAt = now.Add(surveys.next(complete))
				s.sweep(image, now)
			} else {
				s.reset()
			}
		}
		// Others may be able to start. The flag stays set, since all reassignments may have ended before planAt.
		ended = s.more && (ended || image.Moves != s.planned)
		if len(s.lastSeen) > 0 && (fresh || (ended && now >= planAt)) {
			s.plan()
			planAt, ended = b.Host.Clock.Now().Add(planEvery), false
		} else if ended {
			w.WaitUntil(min(planAt, surveyAt))
			continue
		}
		w.WaitUntil(surveyAt)
	}
}

// Balances reports whether the cluster can be balanced.
func Balances(image *catalog.Image) bool {
	return image.Brokers.Len() > 1
}

// reset discards the balancer's state when this broker is not the controller.
func (s *Service) reset() {
	if len(s.lastSeen) == 0 {
		return
	}
	clear(s.lastSeen)
	clear(s.meters)
	clear(s.empty)
	s.more = false
	s.survey.Store(&survey{})
}

// surveyBrokers collects the load of all brokers, and reports whether each has responded or is fenced.
func (s *Service) surveyBrokers(image *catalog.Image) (complete bool) {
	b := s.broker
	brokers := brokersOf(image)
	reports, err := collectLoads(s.tasks, b.Host.Clock, brokers, s.loadOf)
	if err != nil { // the broker is stopping
		return false
	}
	complete = true
	var loads []balance.Load
	for i, r := range brokers {
		l, now := reports[i].load, reports[i].at
		if _, known := s.lastSeen[r.Node]; !known || (b.Store.Alive(r.Node) && !r.Fenced) {
			s.lastSeen[r.Node] = now
		}
		if !reports[i].ok {
			complete = complete && r.Fenced
			l = balance.Load{Node: r.Node, Silent: max(now.Sub(s.lastSeen[r.Node]), 1)}
		} else {
			m := s.meters[r.Node]
			if m == nil {
				m = &balance.Meters{}
				s.meters[r.Node] = m
			}
			m.Rate(&l, time.Duration(now))
		}
		loads = append(loads, l)
	}
	s.survey.Store(&survey{loads, b.Host.Clock.Now()})
	return complete
}

func brokersOf(image *catalog.Image) (brokers []*catalog.Broker) {
	for _, r := range image.Brokers.All {
		brokers = append(brokers, r)
	}
	return brokers
}

// Loads returns the load of each broker that responds, with counters instead of rates, and with the space that the
// partitions' files take as their sizes. It leaves the balancer's state alone, so any task of a started broker may
// call it.
func (s *Service) Loads(image *catalog.Image) (loads []balance.Load) {
	onDisk := func(r *catalog.Broker) (balance.Load, bool) { return s.requestLoad(r, true) }
	reports, _ := collectLoads(s.tasks, s.broker.Host.Clock, brokersOf(image), onDisk) // it fails at a stop only
	for _, r := range reports {
		if r.ok {
			loads = append(loads, r.load)
		}
	}
	return loads
}

// loadReport is the result of asking one broker for its load.
type loadReport struct {
	load balance.Load
	ok   bool
	at   host.Instant
}

// collectLoads asks brokers concurrently, so that the waits for slow ones overlap.
func collectLoads(g *tasks.Group, clock host.Clock, brokers []*catalog.Broker, ask func(*catalog.Broker) (balance.Load, bool)) ([]loadReport, error) {
	reports := make([]loadReport, len(brokers))
	err := g.Each("node.balancer.broker-status", len(brokers), surveyWidth, func(i int) error {
		load, ok := ask(brokers[i])
		reports[i] = loadReport{load, ok, clock.Now()}
		return nil
	})
	return reports, err
}

// sweep removes shards that have been empty for emptyFor. Until then a new topic can reuse them.
func (s *Service) sweep(image *catalog.Image, now host.Instant) {
	still := map[uint64]host.Instant{}
	var c catalog.RemoveShards
	for _, shard := range image.Shards.All {
		if shard.Partitions > 0 {
			continue
		}
		since, ok := s.empty[shard.ID]
		if !ok {
			since = now
		}
		still[shard.ID] = since
		if now.Sub(since) >= emptyFor {
			c.Shards = append(c.Shards, shard.ID)
		}
	}
	s.empty = still
	if len(c.Shards) == 0 {
		return
	}
	result := s.broker.Store.Change(c, s.broker.Host.Clock.Now().Add(surveyTime))
	if result.Error != wire.ErrNone {
		s.broker.Host.Log.Warn("failed to remove empty shards", "shards", len(c.Shards), "error", result.Message)
	}
}

// loadOf returns the load of one broker, or false if it does not respond.
func (s *Service) loadOf(r *catalog.Broker) (balance.Load, bool) { return s.requestLoad(r, false) }

// requestLoad is loadOf with a choice of sizes. A request of one byte asks for the space on disk. Release 0.8.0 ignores
// the request, and reports the size of the batches.
func (s *Service) requestLoad(r *catalog.Broker, onDisk bool) (balance.Load, bool) {
	b := s.broker
	if r.Node == b.Config.NodeID {
		return s.load(onDisk), true
	}
	if r.Fenced || !b.Store.Alive(r.Node) {
		return balance.Load{}, false
	}
	var request []byte
	if onDisk {
		request = []byte{1}
	}
	answer, err := b.Store.Links().CallBulk(r.Node, callLoad, request, b.Host.Clock.Now().Add(surveyTime))
	if err != nil {
		return balance.Load{}, false
	}
	defer answer.Release()
	l, err := balance.Decode(answer.Bytes())
	l.Node = r.Node
	return l, err == nil
}

// load returns this broker's load. Traffic is the total since its start.
func (s *Service) load(onDisk bool) balance.Load {
	b := s.broker
	l := balance.Load{Node: b.Config.NodeID}
	if usage, err := b.Store.DiskUsage(); err == nil {
		l.Total, l.Free = usage.Total, usage.Free
	}
	for t := range b.Store.LocalTopics(b.Store.Catalog()).Stored {
		holds := balance.TopicLoad{Topic: t.ID}
		for i := range t.Partitions {
			at, code := b.Store.FollowStored(t.ID, int32(i))
			if code != wire.ErrNone {
				continue
			}
			view := at.Log.View()
			p := balance.PartitionLoad{
				Index: int32(i), Bytes: view.Bytes, Traffic: at.Traffic.BytesIn.Load() + at.Traffic.BytesOut.Load(),
			}
			if onDisk {
				p.Bytes = view.DiskBytes()
			}
			holds.Partitions = append(holds.Partitions, p)
		}
		if len(holds.Partitions) > 0 {
			l.Topics = append(l.Topics, holds)
		}
	}
	return l
}

// plan plans reassignments and proposes them.
func (s *Service) plan() {
	b := s.broker
	s.more = false
	image, code := b.Store.ReadCatalog(b.Host.Clock.Now().Add(surveyTime))
	if code != wire.ErrNone {
		return
	}
	if s.reroute(image) {
		s.more, s.planned = true, image.Moves
		return
	}
	wall, plan := b.Host.Clock.Wall().UnixMilli(), s.options(image).Plan
	if !b.Layers(image).Bool(adminapi.BalanceConfig) {
		plan = balance.Regrow
	}
	p := plan(image, s.survey.Load().loads, wall)
	s.more, s.planned = len(p.Moves)+p.Later+image.Moves.Len() > 0, image.Moves
	if !s.more {
		s.more = s.spreadLanes(image, s.acceptsLaneMoves)
	}
	for _, c := range byReason(p.Moves) {
		if s.stopped() {
			return
		}
		c.Moves = b.Store.Moves.Movable(image, c.Moves)
		if len(c.Moves) == 0 {
			continue
		}
		c.Token, c.Begun = b.Topics.NewID(), wall
		if !s.propose(c, c.Reason, len(c.Moves)) {
			return
		}
	}
}

// propose submits a command that reassigns partitions, logs its result, and reports whether it succeeded.
func (s *Service) propose(c catalog.Command, reason string, partitions int) bool {
	result := s.broker.Store.Change(c, s.broker.Host.Clock.Now().Add(surveyTime))
	if result.Error != wire.ErrNone {
		s.broker.Host.Log.Warn("failed to reassign partitions", "reason", reason, "partitions", partitions, "error", result.Message)
		return false
	}
	s.broker.Host.Log.Info("reassigning partitions", "reason", reason, "partitions", partitions)
	return true
}

// byReason groups reassignments into commands by reason, in order of first appearance, and splits large ones.
func byReason(moves []balance.Move) []catalog.MovePartitions {
	var commands []catalog.MovePartitions
	last := map[string]int{}
	for _, m := range moves {
		i, ok := last[m.Reason]
		if !ok || len(commands[i].Moves) >= maxMovesPerPlanCommand {
			i = len(commands)
			last[m.Reason] = i
			commands = append(commands, catalog.MovePartitions{Reason: m.Reason, Origin: catalog.OriginAutomatic})
		}
		commands[i].Moves = append(commands[i].Moves, m.Reassignment)
	}
	return commands
}
