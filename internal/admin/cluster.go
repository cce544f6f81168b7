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

// Cluster is what cluster describe prints.
type Cluster struct {
	ID         string   `json:"cluster"`
	Controller int32    `json:"controller"`
	Brokers    []Broker `json:"brokers"`
	Quorum     *Quorum  `json:"quorum,omitempty"`
	Partitions int      `json:"partitions"`
	// Leaderless are partitions that nobody leads, UnderReplicated those with replicas that are not in sync.
	Leaderless      int `json:"leaderlessPartitions"`
	UnderReplicated int `json:"underReplicatedPartitions"`
	// Level is missing when the brokers are of a release without levels.
	Level *FeatureLevel `json:"level,omitempty"`
}

// Broker is one broker of it.
type Broker struct {
	ID     int32  `json:"broker"`
	Host   string `json:"host"`
	Port   int32  `json:"port"`
	Rack   string `json:"rack,omitempty"`
	Fenced bool   `json:"fenced"`
	// Error says why nobody answers at the broker's address; empty when it does.
	Error string `json:"error,omitempty"`
	// LastHeard is when the other brokers heard of it last, in milliseconds since 1970; 0 when nobody tells.
	LastHeard int64 `json:"lastHeard,omitempty"`
	Leads     int   `json:"leads"`
	Replicas  int   `json:"replicas"`
	InSync    int   `json:"inSync"`
}

// Quorum is the replication of the cluster's metadata.
type Quorum struct {
	Leader    int32   `json:"leader"`
	Epoch     int32   `json:"epoch"`
	Committed int64   `json:"committed"`
	Voters    []Voter `json:"voters"`
}

// Voter is one replica of it. Times are in milliseconds since 1970, -1 when unknown.
type Voter struct {
	Node         int32 `json:"node"`
	End          int64 `json:"end"`
	LastHeard    int64 `json:"lastHeard"`
	LastCaughtUp int64 `json:"lastCaughtUp"`
}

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

// listBrokers describes a cluster without what the brokers have.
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

// countPartitions counts what each broker leads and has, of all topics.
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

// addQuorum asks how far the replicas of the metadata are. A cluster that cannot be asked that is described without.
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

// probe finds out which brokers answer: the cluster takes one for alive until its session has timed out, and for as long as
// there is no majority that could say otherwise.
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

// State is how a broker is, in words.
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
