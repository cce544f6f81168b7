package admin

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/human"
)

// Cluster describes a cluster's brokers, partitions and metadata quorum.
type Cluster struct {
	ID         string   `json:"cluster"`
	Controller int32    `json:"controller"`
	Brokers    []Broker `json:"brokers"`
	Quorum     *Quorum  `json:"quorum,omitempty"`
	Partitions int      `json:"partitions"`
	// Leaderless and UnderReplicated count partitions without a leader, and with out-of-sync replicas.
	Leaderless      int `json:"leaderlessPartitions"`
	UnderReplicated int `json:"underReplicatedPartitions"`
	// Level is nil if the brokers run a release without feature levels.
	Level *FeatureLevel `json:"level,omitempty"`
}

// Broker describes one broker.
type Broker struct {
	ID     int32  `json:"broker"`
	Host   string `json:"host"`
	Port   int32  `json:"port"`
	Rack   string `json:"rack,omitempty"`
	Fenced bool   `json:"fenced"`
	// Error is the reason why the broker's address is unreachable, or empty.
	Error string `json:"error,omitempty"`
	// LastHeard is the last contact with the quorum leader in Unix milliseconds, or 0 if unknown.
	LastHeard int64 `json:"lastHeard,omitempty"`
	Leads     int   `json:"leads"`
	Replicas  int   `json:"replicas"`
	InSync    int   `json:"inSync"`
}

// Quorum is the state of the metadata quorum.
type Quorum struct {
	Leader    int32   `json:"leader"`
	Epoch     int32   `json:"epoch"`
	Committed int64   `json:"committed"`
	Voters    []Voter `json:"voters"`
}

// Voter is one member of the metadata quorum. Times are Unix milliseconds, or -1 if unknown.
type Voter struct {
	Node         int32 `json:"node"`
	End          int64 `json:"end"`
	LastHeard    int64 `json:"lastHeard"`
	LastCaughtUp int64 `json:"lastCaughtUp"`
}

// DescribeCluster returns the brokers with their reachability and partition counts, the feature level and the metadata quorum.
func (k Client) DescribeCluster(ctx context.Context) (*Cluster, error) {
	d, err := k.listBrokers(ctx)
	if err != nil {
		return nil, err
	}
	if err := d.countPartitions(ctx, k); err != nil {
		return nil, err
	}
	if d.Level, err = k.featureLevel(ctx, d.Brokers); err != nil {
		return nil, err
	}
	if err := d.addQuorum(ctx, k); err != nil {
		return nil, err
	}
	d.probe(ctx)
	return d, nil
}

// listBrokers returns the brokers, without partition counts.
func (k Client) listBrokers(ctx context.Context) (*Cluster, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeFencedBrokers = true
	cluster, err := q.RequestWith(ctx, k.Kafka)
	if err == nil {
		err = kerr.ErrorForCode(cluster.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("listing brokers: %w", err)
	}
	d := &Cluster{ID: cluster.ClusterID, Controller: cluster.ControllerID, Brokers: []Broker{}}
	for _, b := range cluster.Brokers {
		rack := ""
		if b.Rack != nil {
			rack = *b.Rack
		}
		d.Brokers = append(d.Brokers, Broker{ID: b.NodeID, Host: b.Host, Port: b.Port, Rack: rack, Fenced: b.IsFenced})
	}
	slices.SortFunc(d.Brokers, func(a, b Broker) int { return int(a.ID) - int(b.ID) })
	return d, nil
}

// countPartitions counts each broker's leaders and replicas over all topics.
func (d *Cluster) countPartitions(ctx context.Context, k Client) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = nil
	topics, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return fmt.Errorf("fetching partition metadata: %w", err)
	}
	on := func(node int32, note func(*Broker)) {
		if i := slices.IndexFunc(d.Brokers, func(b Broker) bool { return b.ID == node }); i >= 0 {
			note(&d.Brokers[i])
		}
	}
	for _, t := range topics.Topics {
		for _, p := range t.Partitions {
			d.Partitions++
			if p.Leader < 0 || readOnlyLeader(p.Leader, p.ISR) {
				d.Leaderless++
			}
			if len(p.ISR) < len(p.Replicas) {
				d.UnderReplicated++
			}
			on(p.Leader, func(b *Broker) { b.Leads++ })
			for _, node := range p.Replicas {
				on(node, func(b *Broker) { b.Replicas++ })
			}
			for _, node := range p.ISR {
				on(node, func(b *Broker) { b.InSync++ })
			}
		}
	}
	return nil
}

// addQuorum adds the state of the metadata quorum, if the cluster reports it.
func (d *Cluster) addQuorum(ctx context.Context, k Client) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic, t.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	q.Topics = append(q.Topics, t)
	quorum, err := q.RequestWith(ctx, k.Kafka)
	if err != nil || len(quorum.Topics) == 0 || len(quorum.Topics[0].Partitions) == 0 {
		return ctx.Err()
	}
	p := quorum.Topics[0].Partitions[0]
	if kerr.ErrorForCode(quorum.ErrorCode) != nil || kerr.ErrorForCode(p.ErrorCode) != nil && len(p.CurrentVoters) == 0 {
		return nil
	}
	d.Quorum = &Quorum{Leader: p.LeaderID, Epoch: p.LeaderEpoch, Committed: p.HighWatermark, Voters: []Voter{}}
	for _, v := range p.CurrentVoters {
		d.Quorum.Voters = append(d.Quorum.Voters, Voter{v.ReplicaID, v.LogEndOffset, v.LastFetchTimestamp, v.LastCaughtUpTimestamp})
	}
	return nil
}

// probe connects to every broker. The cluster considers a broker alive until its session expires, and indefinitely while there
// is no quorum to fence it.
func (d *Cluster) probe(ctx context.Context) {
	var wait sync.WaitGroup
	for i := range d.Brokers {
		b := &d.Brokers[i]
		wait.Go(func() {
			dialer := net.Dialer{Timeout: probeTimeout}
			c, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
			if err != nil {
				b.Error = human.RootCause(err).Error()
				return
			}
			c.Close()
		})
	}
	wait.Wait()
	if d.Quorum == nil {
		return
	}
	for _, v := range d.Quorum.Voters {
		if i := slices.IndexFunc(d.Brokers, func(b Broker) bool { return b.ID == v.Node }); i >= 0 {
			d.Brokers[i].LastHeard = max(v.LastHeard, 0)
		}
	}
}

// probeTimeout is how long a broker gets to accept a connection or respond to a probe.
const probeTimeout = time.Second

// State describes the broker as alive, unreachable or fenced.
func (b *Broker) State() string {
	state := "unreachable"
	switch {
	case b.Fenced:
		state = "fenced"
	case b.Error == "":
		return "alive"
	}
	if b.LastHeard > 0 {
		state += ", last seen " + human.Ago(b.LastHeard)
	}
	if b.Error != "" {
		state += " (" + b.Error + ")"
	}
	return state
}
