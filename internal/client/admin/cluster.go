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

	"millrace/internal/base/human"
)

// Cluster describes a cluster's brokers, partitions and controller quorum.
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
	// Version is the broker's release, and Peer its inter-broker address. Both are empty if unknown.
	Version  string `json:"version,omitempty"`
	Peer     string `json:"peerAddress,omitempty"`
	Draining bool   `json:"draining"`
	// heardNow is set if the quorum has not noticed any silence.
	heardNow bool
}

// Quorum is the state of the controller quorum.
type Quorum struct {
	Leader    int32   `json:"leader"`
	Epoch     int32   `json:"epoch"`
	Committed int64   `json:"committed"`
	Voters    []Voter `json:"voters"`
	// received is when the response arrived. Probing the brokers afterwards may take seconds, which are no silence of the voters.
	received time.Time
}

// Voter is one member of the controller quorum. Times are Unix milliseconds, or -1 if unknown.
type Voter struct {
	Node         int32 `json:"node"`
	End          int64 `json:"end"`
	LastHeard    int64 `json:"lastHeard"`
	LastCaughtUp int64 `json:"lastCaughtUp"`
}

// DescribeCluster returns the brokers with their reachability and partition counts, the feature level and the controller quorum.
func (k Client) DescribeCluster(ctx context.Context) (*Cluster, error) {
	broker := k.responsive(ctx)
	d, err := requestBrokers(ctx, broker)
	if err != nil {
		return nil, err
	}
	if err := d.countPartitions(ctx, broker); err != nil {
		return nil, err
	}
	if err := d.addQuorum(ctx, broker); err != nil {
		return nil, err
	}
	d.probe(ctx)
	d.addReports(ctx, k)
	return d, ctx.Err()
}

// listBrokers returns the brokers, without partition counts.
func (k Client) listBrokers(ctx context.Context) (*Cluster, error) {
	return requestBrokers(ctx, k.responsive(ctx))
}

func requestBrokers(ctx context.Context, of requestor) (*Cluster, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeFencedBrokers = true
	cluster, err := q.RequestWith(ctx, of)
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
func (d *Cluster) countPartitions(ctx context.Context, of requestor) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = nil
	topics, err := q.RequestWith(ctx, of)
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

// addQuorum adds the state of the controller quorum, if the cluster reports it.
func (d *Cluster) addQuorum(ctx context.Context, of requestor) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic, t.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	q.Topics = append(q.Topics, t)
	quorum, err := q.RequestWith(ctx, of)
	if err != nil || len(quorum.Topics) == 0 || len(quorum.Topics[0].Partitions) == 0 {
		return ctx.Err()
	}
	p := quorum.Topics[0].Partitions[0]
	if kerr.ErrorForCode(quorum.ErrorCode) != nil || (kerr.ErrorForCode(p.ErrorCode) != nil && len(p.CurrentVoters) == 0) {
		return nil
	}
	d.Quorum = &Quorum{Leader: p.LeaderID, Epoch: p.LeaderEpoch, Committed: p.HighWatermark, Voters: []Voter{}, received: time.Now()}
	for _, v := range p.CurrentVoters {
		// While nothing is written, the leader counts even a dead voter as caught up.
		caughtUp := min(v.LastCaughtUpTimestamp, v.LastFetchTimestamp)
		d.Quorum.Voters = append(d.Quorum.Voters, Voter{v.ReplicaID, v.LogEndOffset, v.LastFetchTimestamp, caughtUp})
	}
	return nil
}

// LacksQuorum reports whether the cluster says that its controller quorum has no leader. It waits for at most probeTimeout.
func (k Client) LacksQuorum(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	lacks := make(chan bool, 1)
	go func() {
		var d Cluster
		lacks <- d.addQuorum(ctx, k.Kafka) == nil && d.Quorum != nil && d.Quorum.Leader < 0
	}()
	select {
	case answer := <-lacks:
		return answer
	case <-ctx.Done():
		return false
	}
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
			d.Brokers[i].LastHeard, d.Brokers[i].heardNow = max(v.LastHeard, 0), d.Quorum.current(v.LastHeard)
		}
	}
}

// probeTimeout is how long a broker gets to accept a connection or respond to a probe.
const probeTimeout = time.Second

// Down reports whether the broker is fenced or unreachable.
func (b *Broker) Down() bool { return b.Fenced || b.Error != "" }

// State describes the broker as alive, unreachable or fenced, and says if it is draining.
func (b *Broker) State() string {
	state := "alive"
	switch {
	case b.Fenced:
		state = "fenced"
	case b.Error != "":
		state = "unreachable"
	}
	if b.Down() && b.LastHeard > 0 && !b.heardNow {
		state += ", last seen " + human.Ago(b.LastHeard)
	}
	if b.Error != "" {
		state += " (" + b.Error + ")"
	}
	switch {
	case b.Draining && b.Replicas == 0:
		state += " (drained)"
	case b.Draining:
		state += " (draining)"
	}
	return state
}

// VoterTime formats the time of a voter's last contact or catch-up. The quorum reports the current time for a broker until it
// notices the failure, so that time says nothing about a broker that is down.
func (d *Cluster) VoterTime(node int32, ms int64) string {
	switch {
	case !d.Quorum.current(ms):
		return human.Ago(ms)
	case slices.ContainsFunc(d.Brokers, func(b Broker) bool { return b.ID == node && b.Down() }):
		return "unknown"
	}
	return "now"
}

// current reports whether a time in Unix milliseconds is that of the quorum's response.
func (q *Quorum) current(ms int64) bool { return q.received.Sub(time.UnixMilli(ms)) < time.Second }
