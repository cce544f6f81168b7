package reassignment

import (
	"slices"
	"strconv"
	"time"

	"millrace/net/wire"
	"millrace/node/balance"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/level"
)

// BalanceStatus is the state of the balancer, in a tagged field of DescribeLogDirs.
type BalanceStatus struct {
	// Off is why balancing is disabled (the feature level, a single broker, balance.enable), or "".
	Off string `json:"off,omitempty"`
	// Leader is the broker that runs the balancer. If it did not respond, Leader is -1 and only Reasons is set.
	Leader  int32        `json:"leader"`
	Brokers []BrokerLoad `json:"brokers"`
	// Moving counts the reassignments in progress, Later those that wait for them. Stuck describes those that are needed but
	// impossible.
	Moving int      `json:"moving"`
	Later  int      `json:"later"`
	Stuck  []string `json:"stuck"`
	// Next is the current plan. Reasons are those of past reassignments, newest first.
	Next    []Relocation `json:"next"`
	Reasons []Reason     `json:"reasons"`
	// Refusal is why the queried broker cannot be drained.
	Refusal string `json:"refusal,omitempty"`
	// Missing is set if this broker should lead the queried partition but does not have it, because recovered metadata lacks its
	// reassignment or deletion. Left is the end offset of the records that this broker has from such a reassignment.
	Missing bool   `json:"missing,omitempty"`
	Left    *int64 `json:"left,omitempty"`
}

// BrokerLoad is the load of a broker. Answers is false if it did not respond.
type BrokerLoad struct {
	Node     int32  `json:"broker"`
	Rack     string `json:"rack,omitempty"`
	Machine  string `json:"machine,omitempty"`
	Answers  bool   `json:"answers"`
	Draining bool   `json:"draining"`
	Total    int64  `json:"diskBytes"`
	Free     int64  `json:"freeBytes"`
	Bytes    int64  `json:"bytes"`
	Traffic  int64  `json:"bytesPerSecond"`
	// Partitions counts its current and incoming replicas, Leads the partitions for which it is the preferred leader.
	Partitions int `json:"partitions"`
	Leads      int `json:"leads"`
}

// Relocation is a change of a partition's replicas or preferred leader.
type Relocation struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Was       []int32 `json:"was"`
	Replicas  []int32 `json:"replicas"`
	Reason    string  `json:"reason,omitempty"`
}

// Reason is the reason for a set of reassignments. Begun is in Unix milliseconds.
type Reason struct {
	Begun      int64  `json:"begun"`
	Reason     string `json:"reason"`
	Partitions int    `json:"partitions"`
	// Moved is the reassignment of the queried partition.
	Moved *Relocation `json:"moved,omitempty"`
	// Moving is set while it is in progress.
	Moving bool `json:"moving,omitempty"`
}

// balanceQuery is a query to the controller's balancer. Drain is a broker whose drain is to be checked, or -1.
type balanceQuery struct {
	Drain int32 `json:"drain"`
	// Now is BalanceNow or BalanceDryRun, from level 6 on; otherwise 0.
	Now int8 `json:"now,omitempty"`
}

// Explain returns the balancer's status or, if exactly one partition is named, the reasons for its reassignments.
func (s *Service) Explain(topics []wire.DescribeLogDirsRequestDescribableLogDirTopic) BalanceStatus {
	b := s.broker
	image := b.Store.Catalog()
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		told := s.queryController(balanceQuery{Drain: -1}, b.Host.Clock.Now().Add(QueryTimeout))
		told.Reasons = listReasons(image, nil)
		return told
	}
	told := BalanceStatus{Leader: -1, Brokers: []BrokerLoad{}}
	if topic, ok := image.Topic(topics[0].Topic); ok {
		id := catalog.PartitionID{Topic: topic.ID, Index: topics[0].Partitions[0]}
		told.Reasons = listReasons(image, &id)
		told.Missing, told.Left = b.Store.InspectRecovered(id)
	}
	return told
}

// QueryTimeout limits the wait for the controller, which may have to query all brokers.
const QueryTimeout = 5 * time.Second

// queryController sends a query to the balancer on the controller.
func (s *Service) queryController(q balanceQuery, deadline host.Instant) BalanceStatus {
	b := s.broker
	image := b.Store.Catalog()
	told := BalanceStatus{Leader: -1, Brokers: []BrokerLoad{}}
	switch leader := b.Store.Controller(); {
	case !Balances(image) || leader == b.Config.NodeID:
		told = s.status(&q)
	case leader >= 0:
		if answer, ok := core.CallPeer[BalanceStatus](b, leader, callBalanced, q, deadline); ok {
			told = answer
		}
	}
	return told
}

// status serves a query on the controller.
func (s *Service) status(q *balanceQuery) BalanceStatus {
	b := s.broker
	image := b.Store.Catalog()
	told := BalanceStatus{
		Leader: b.Config.NodeID, Brokers: []BrokerLoad{}, Stuck: []string{}, Next: []Relocation{}, Reasons: []Reason{}, Moving: image.Moves.Len(),
	}
	switch {
	case image.Level() < level.Four:
		told.Off = level.Refusal(level.Four, image.Level())
	case image.Brokers.Len() < 2:
		told.Off = "there is only one broker"
	case !b.Layers(image).Bool(EnableConfig):
		told.Off = "paused: " + EnableConfig + " is false"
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
	if q.Now == BalanceNow && told.Off == "" {
		s.requested.Store(&balanceRequest{image.Index})
		s.requests.Wake()
	}
	told.Later, told.Stuck = p.Later, append(told.Stuck, p.Stuck...)
	for _, m := range p.Moves {
		if topic, was, ok := image.Partition(m.ID); ok {
			told.Next = append(told.Next, Relocation{image.Label(topic), m.ID.Index, was.Replicas, m.Replicas, m.Reason})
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
func addBrokers(told *BalanceStatus, image *catalog.Image, loads []balance.Load) {
	leads, holds := map[int32]int{}, catalog.Holdings(image)
	for t := range image.StoredTopics {
		for i := range t.Partitions {
			leads[t.Partitions[i].Replicas[0]]++
		}
	}
	for _, r := range image.Brokers.All {
		is := BrokerLoad{Node: r.Node, Rack: r.Rack, Machine: r.Machine, Draining: catalog.Draining(image, r.Node), Leads: leads[r.Node], Partitions: holds[r.Node]}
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
func listReasons(image *catalog.Image, of *catalog.PartitionID) []Reason {
	told := []Reason{}
	for _, r := range image.Reasons.All {
		is := Reason{Begun: r.Begun, Reason: r.Text, Partitions: len(r.Moved)}
		if of != nil {
			i := slices.IndexFunc(r.Moved, func(m catalog.Moved) bool { return m.ID == *of })
			if i < 0 {
				continue
			}
			m, under := image.Moves.Get(*of)
			is.Moving = under && m.Number == r.Number
			t, _ := image.TopicByID(of.Topic)
			is.Moved = &Relocation{Topic: t.Name, Partition: of.Index, Was: r.Moved[i].Was, Replicas: r.Moved[i].Replicas}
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
	case image.Level() < level.Four:
		return wire.ErrUnsupportedVersion, level.Refusal(level.Four, image.Level())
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
