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
	"millrace/node/store"
)

// BalanceStatus is what DescribeLogDirs tells about the balance of the cluster, beyond Kafka's protocol.
type BalanceStatus struct {
	// Off says why nothing is balanced: the cluster's level, a single broker, balance.enable; "" when it is.
	Off string `json:"off,omitempty"`
	// Leader is the broker that balances, -1 when it did not answer. The rest is then missing, but for the reasons.
	Leader  int32        `json:"leader"`
	Brokers []BrokerLoad `json:"brokers"`
	// Moving counts the partitions under way, Later those that wait for them. Stuck says what should move and cannot.
	Moving int      `json:"moving"`
	Later  int      `json:"later"`
	Stuck  []string `json:"stuck"`
	// Next is what is to be moved at this moment, Reasons why partitions were moved, the last first.
	Next    []Relocation `json:"next"`
	Reasons []Reason     `json:"reasons"`
	// Refusal says why the broker that was asked about cannot be drained.
	Refusal string `json:"refusal,omitempty"`
	// Missing says of the one partition that was asked about that this broker should lead it and has not got it: the metadata was recovered,
	// and lacks that it moved or was deleted. Left is where its records end that this broker has by such a move.
	Missing bool   `json:"missing,omitempty"`
	Left    *int64 `json:"left,omitempty"`
}

// BrokerLoad is what a broker holds. Answers is false when it did not say.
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
	// Partitions are those that have a replica there or are to get one, Leads those that it should lead.
	Partitions int `json:"partitions"`
	Leads      int `json:"leads"`
}

// Relocation is a partition that gets other replicas, or another leader.
type Relocation struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Was       []int32 `json:"was"`
	Replicas  []int32 `json:"replicas"`
	Reason    string  `json:"reason,omitempty"`
}

// Reason says why partitions were moved. Begun is in milliseconds since 1970.
type Reason struct {
	Begun      int64  `json:"begun"`
	Reason     string `json:"reason"`
	Partitions int    `json:"partitions"`
	// Moved is the one that was asked about.
	Moved *Relocation `json:"moved,omitempty"`
	// Moving says that it is still under way.
	Moving bool `json:"moving,omitempty"`
}

// balanceQuery asks the balancing node. Drain is a broker to be drained, if it is not -1.
type balanceQuery struct {
	Drain int32 `json:"drain"`
	// Now is BalanceNow or BalanceDryRun, from level 6 on; otherwise 0.
	Now int8 `json:"now,omitempty"`
}

// explainBalance answers who has asked by AskBalance.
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
		told.Missing, told.Left = store.LeftOf(b.Store, id)
	}
	return told
}

// QueryTimeout bounds how long the node that balances is waited for. It may have to ask all others.
const QueryTimeout = 5 * time.Second

// queryController asks the node that balances.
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

// status answers for the node that balances.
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
	if len(loads) < image.Brokers.Len() || slices.ContainsFunc(loads, returned) { // this node has just begun to lead, or a broker has just come
		loads = s.loads(image)
	}
	if q.Drain >= 0 {
		if err := balance.Drainable(image, loads, q.Drain); err != nil {
			told.Refusal = err.Error()
		}
		return told
	}
	told.addBrokers(image, loads)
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
			told.Next = append(told.Next, Relocation{topic.Name, m.ID.Index, was.Replicas, m.Replicas, m.Reason})
		}
	}
	return told
}

// loads asks all brokers at once. Traffic is not known then.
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

func (told *BalanceStatus) addBrokers(image *catalog.Image, loads []balance.Load) {
	leads := map[int32]int{}
	for _, t := range image.Topics.All {
		for i := range t.Partitions {
			leads[t.Partitions[i].Replicas[0]]++
		}
	}
	for _, r := range image.Brokers.All {
		is := BrokerLoad{Node: r.Node, Rack: r.Rack, Machine: r.Machine, Draining: catalog.Draining(image, r.Node), Leads: leads[r.Node], Partitions: catalog.Holds(image, r.Node)}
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

// listReasons lists the last reasons, the newest first: of one partition, or of all.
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

// CheckDrain refuses to drain a broker that cannot get empty.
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
		return wire.ErrRequestTimedOut, "the leader of the catalog did not say whether the others have room"
	case told.Refusal != "":
		return wire.ErrPolicyViolation, told.Refusal
	}
	return wire.ErrNone, ""
}
