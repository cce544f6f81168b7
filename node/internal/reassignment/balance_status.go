package reassignment

import (
	"slices"
	"strconv"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
	"millrace/node/internal/core"
)

// balanceQuery is a query to the controller's balancer. Drain is a broker whose drain is to be checked, or -1.
type balanceQuery struct {
	Drain int32 `json:"drain"`
	// Now is BalanceNow or BalanceDryRun, or else 0.
	Now int8 `json:"now,omitempty"`
}

// Explain returns the balancer's status or, if exactly one partition is named, the reasons for its reassignments.
func (s *Service) Explain(topics []wire.DescribeLogDirsRequestDescribableLogDirTopic) adminapi.BalanceStatus {
	b := s.broker
	image := b.Store.Catalog()
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		told := s.queryController(balanceQuery{Drain: -1}, b.Host.Clock.Now().Add(QueryTimeout))
		told.Reasons = listReasons(image, nil)
		return told
	}
	told := adminapi.BalanceStatus{Leader: -1, Brokers: []adminapi.BrokerLoad{}}
	if topic, ok := image.Topic(topics[0].Topic); ok {
		id := catalog.PartitionID{Topic: topic.ID, Index: topics[0].Partitions[0]}
		told.Reasons = listReasons(image, &id)
		told.Missing, told.Left = b.Store.Moves.InspectRecovered(id)
	}
	return told
}

// QueryTimeout limits the wait for the controller, which may have to query all brokers.
const QueryTimeout = 5 * time.Second

// queryController sends a query to the balancer on the controller.
func (s *Service) queryController(q balanceQuery, deadline host.Instant) adminapi.BalanceStatus {
	b := s.broker
	image := b.Store.Catalog()
	told := adminapi.BalanceStatus{Leader: -1, Brokers: []adminapi.BrokerLoad{}}
	switch leader := b.Store.Controller(); {
	case !Balances(image) || leader == b.Config.NodeID:
		told = s.status(&q)
	case leader >= 0:
		if answer, ok := core.CallPeer[adminapi.BalanceStatus](b, leader, callBalanced, q, deadline); ok {
			told = answer
		}
	}
	return told
}

// status serves a query on the controller.
func (s *Service) status(q *balanceQuery) adminapi.BalanceStatus {
	b := s.broker
	image := b.Store.Catalog()
	told := adminapi.BalanceStatus{
		Leader: b.Config.NodeID, Brokers: []adminapi.BrokerLoad{}, Stuck: []string{}, Next: []adminapi.Relocation{}, Reasons: []adminapi.MoveReason{}, Moving: image.Moves.Len(),
	}
	switch {
	case image.Brokers.Len() < 2:
		told.Off = "there is only one broker"
	case !b.Layers(image).Bool(adminapi.BalanceConfig):
		told.Off = "paused: " + adminapi.BalanceConfig + " is false"
	}
	if !Balances(image) {
		return told
	}
	loads := s.survey.Load().loads
	returned := func(l balance.Load) bool { return l.Silent > 0 && b.Store.Alive(l.Node) }
	if len(loads) < image.Brokers.Len() || slices.ContainsFunc(loads, returned) { // new controller, or a broker has just returned
		loads = s.loads(image)
	}
	if q.Drain >= 0 {
		if err := balance.Drainable(image, loads, q.Drain); err != nil {
			told.Refusal = err.Error()
		}
		return told
	}
	addBrokers(&told, image, loads)
	options := s.options(image)
	if q.Now != 0 {
		options.Released = image.Index
	}
	p := options.Plan(image, loads, b.Host.Clock.Wall().UnixMilli())
	if q.Now == adminapi.BalanceNow && told.Off == "" {
		s.requested.Store(&balanceRequest{image.Index})
		s.requests.Wake()
	}
	told.Later, told.Stuck = p.Later, append(told.Stuck, p.Stuck...)
	for _, m := range p.Moves {
		if topic, was, ok := image.Partition(m.ID); ok {
			told.Next = append(told.Next, adminapi.Relocation{
				Topic: image.Label(topic), Partition: m.ID.Index,
				Was: was.Replicas, Replicas: m.Replicas, Reason: m.Reason,
			})
		}
	}
	return told
}

// loads queries all brokers now. Traffic rates are unknown and set to zero.
func (s *Service) loads(image *catalog.Image) []balance.Load {
	var loads []balance.Load
	for _, r := range image.Brokers.All {
		l, ok := s.loadOf(r)
		if !ok {
			l = balance.Load{Node: r.Node, Silent: 1}
		}
		for _, t := range l.Topics {
			for i := range t.Partitions {
				t.Partitions[i].Traffic = 0
			}
		}
		loads = append(loads, l)
	}
	return loads
}

// addBrokers is not a method, because clients use BalanceStatus: a method that names catalog.Image would make the
// compiler instantiate the maps of the image in each of their packages.
func addBrokers(told *adminapi.BalanceStatus, image *catalog.Image, loads []balance.Load) {
	leads, holds := map[int32]int{}, catalog.Holdings(image)
	for t := range image.StoredTopics {
		for i := range t.Partitions {
			leads[t.Partitions[i].Replicas[0]]++
		}
	}
	for _, r := range image.Brokers.All {
		is := adminapi.BrokerLoad{Node: r.Node, Rack: r.Rack, Machine: r.Machine, Draining: catalog.Draining(image, r.Node), Leads: leads[r.Node], Partitions: holds[r.Node]}
		if i := slices.IndexFunc(loads, func(l balance.Load) bool { return l.Node == r.Node }); i >= 0 && loads[i].Silent == 0 {
			is.Answers, is.Total, is.Free = true, loads[i].Total, loads[i].Free
			for _, t := range loads[i].Topics {
				for _, p := range t.Partitions {
					is.Bytes, is.Traffic = is.Bytes+p.Bytes, is.Traffic+p.Traffic
				}
			}
		}
		told.Brokers = append(told.Brokers, is)
	}
}

// listReasons returns the recent reasons, newest first, for one partition or for all.
func listReasons(image *catalog.Image, of *catalog.PartitionID) []adminapi.MoveReason {
	told := []adminapi.MoveReason{}
	for _, r := range image.Reasons.All {
		is := adminapi.MoveReason{Begun: r.Begun, Reason: r.Text, Partitions: len(r.Moved)}
		if of != nil {
			i := slices.IndexFunc(r.Moved, func(m catalog.Moved) bool { return m.ID == *of })
			if i < 0 {
				continue
			}
			m, under := image.Moves.Get(*of)
			is.Moving = under && m.Number == r.Number
			t, _ := image.TopicByID(of.Topic)
			is.Moved = &adminapi.Relocation{Topic: t.Name, Partition: of.Index, Was: r.Moved[i].Was, Replicas: r.Moved[i].Replicas}
		}
		told = append(told, is)
	}
	slices.Reverse(told)
	return told
}

// CheckDrain rejects draining a broker whose partitions cannot all be placed elsewhere.
func (s *Service) CheckDrain(image *catalog.Image, c catalog.SetConfigs, deadline host.Instant) (wire.ErrorCode, string) {
	i := slices.IndexFunc(c.Changes, func(change catalog.ConfigChange) bool { return change.Name == catalog.DrainConfig })
	if c.Type != catalog.ResourceBroker || i < 0 || c.Changes[i].Op != catalog.ConfigSet || c.Changes[i].Value != "true" {
		return wire.ErrNone, ""
	}
	id, err := strconv.ParseInt(c.Name, 10, 32)
	switch {
	case err != nil:
		return wire.ErrInvalidRequest, catalog.DrainConfig + " is set for one broker"
	case image.Brokers.Len() < 2:
		return wire.ErrPolicyViolation, "there is no other broker"
	case catalog.Draining(image, int32(id)):
		return wire.ErrNone, ""
	}
	told := s.queryController(balanceQuery{Drain: int32(id)}, deadline)
	switch {
	case told.Leader < 0:
		return wire.ErrRequestTimedOut, "the controller did not report whether the other brokers have enough disk space"
	case told.Refusal != "":
		return wire.ErrPolicyViolation, told.Refusal
	}
	return wire.ErrNone, ""
}
