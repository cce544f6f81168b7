package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func (s *session) clusterCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "cluster",
		Short: "Describe a cluster, check its health, and finalize upgrades",
	}
	family(c)
	s.addClientCommands(c, s.clusterDescribeCommand(), s.clusterHealthCommand(), s.clusterUpgradeCommand())
	return c
}

// describedCluster is what cluster describe prints.
type describedCluster struct {
	ID         string            `json:"cluster"`
	Controller int32             `json:"controller"`
	Brokers    []describedBroker `json:"brokers"`
	Quorum     *describedQuorum  `json:"quorum,omitempty"`
	Partitions int               `json:"partitions"`
	// Leaderless are partitions that nobody leads, UnderReplicated those with replicas that are not in sync.
	Leaderless      int `json:"leaderlessPartitions"`
	UnderReplicated int `json:"underReplicatedPartitions"`
	// Level is missing when the brokers are of a release without levels.
	Level *clusterLevel `json:"level,omitempty"`
}

// describedBroker is one broker of it.
type describedBroker struct {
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

// describedQuorum is the replication of the cluster's metadata.
type describedQuorum struct {
	Leader    int32            `json:"leader"`
	Epoch     int32            `json:"epoch"`
	Committed int64            `json:"committed"`
	Voters    []describedVoter `json:"voters"`
}

// describedVoter is one replica of it. Times are in milliseconds since 1970, -1 when unknown.
type describedVoter struct {
	Node         int32 `json:"node"`
	End          int64 `json:"end"`
	LastHeard    int64 `json:"lastHeard"`
	LastCaughtUp int64 `json:"lastCaughtUp"`
}

func (s *session) clusterDescribeCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "describe",
		Short: "Show brokers, racks, partition leadership and the metadata quorum",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return s.cluster(c.Context(), func(_ context.Context, _ groupClient, d *describedCluster) error {
				return s.print(d, func() error { return s.printCluster(d) })
			})
		},
	}
}

// cluster is ask with the cluster as it is.
func (s *session) cluster(ctx context.Context, fn func(context.Context, groupClient, *describedCluster) error) error {
	return s.ask(ctx, func(ctx context.Context, k groupClient) error {
		d, err := k.describeCluster(ctx)
		if err != nil {
			return err
		}
		return fn(ctx, k, d)
	})
}

func (k groupClient) describeCluster(ctx context.Context) (*describedCluster, error) {
	d, err := k.listBrokers(ctx)
	if err != nil {
		return nil, err
	}
	if err := d.countPartitions(ctx, k); err != nil {
		return nil, err
	}
	if d.Level, err = k.askLevel(ctx, d.Brokers); err != nil {
		return nil, err
	}
	if err := d.askQuorum(ctx, k); err != nil {
		return nil, err
	}
	d.reach(ctx)
	return d, nil
}

// listBrokers describes a cluster without what the brokers have.
func (k groupClient) listBrokers(ctx context.Context) (*describedCluster, error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.IncludeFencedBrokers = true
	cluster, err := q.RequestWith(ctx, k.client)
	if err == nil {
		err = kerr.ErrorForCode(cluster.ErrorCode)
	}
	if err != nil {
		return nil, fmt.Errorf("listing brokers: %w", err)
	}
	d := &describedCluster{ID: cluster.ClusterID, Controller: cluster.ControllerID, Brokers: []describedBroker{}}
	for _, b := range cluster.Brokers {
		rack := ""
		if b.Rack != nil {
			rack = *b.Rack
		}
		d.Brokers = append(d.Brokers, describedBroker{ID: b.NodeID, Host: b.Host, Port: b.Port, Rack: rack, Fenced: b.IsFenced})
	}
	slices.SortFunc(d.Brokers, func(a, b describedBroker) int { return int(a.ID) - int(b.ID) })
	return d, nil
}

// countPartitions counts what each broker leads and has, of all topics.
func (d *describedCluster) countPartitions(ctx context.Context, k groupClient) error {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = nil
	topics, err := q.RequestWith(ctx, k.client)
	if err != nil {
		return fmt.Errorf("fetching partition metadata: %w", err)
	}
	on := func(node int32, note func(*describedBroker)) {
		if i := slices.IndexFunc(d.Brokers, func(b describedBroker) bool { return b.ID == node }); i >= 0 {
			note(&d.Brokers[i])
		}
	}
	for _, t := range topics.Topics {
		for _, p := range t.Partitions {
			d.Partitions++
			if p.Leader < 0 || standsIn(p.Leader, p.ISR) {
				d.Leaderless++
			}
			if len(p.ISR) < len(p.Replicas) {
				d.UnderReplicated++
			}
			on(p.Leader, func(b *describedBroker) { b.Leads++ })
			for _, node := range p.Replicas {
				on(node, func(b *describedBroker) { b.Replicas++ })
			}
			for _, node := range p.ISR {
				on(node, func(b *describedBroker) { b.InSync++ })
			}
		}
	}
	return nil
}

// askQuorum asks how far the replicas of the metadata are. A cluster that cannot be asked that is described without.
func (d *describedCluster) askQuorum(ctx context.Context, k groupClient) error {
	q := kmsg.NewPtrDescribeQuorumRequest()
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic, t.Partitions = "__cluster_metadata", []kmsg.DescribeQuorumRequestTopicPartition{kmsg.NewDescribeQuorumRequestTopicPartition()}
	q.Topics = append(q.Topics, t)
	quorum, err := q.RequestWith(ctx, k.client)
	if err != nil || len(quorum.Topics) == 0 || len(quorum.Topics[0].Partitions) == 0 {
		return ctx.Err()
	}
	p := quorum.Topics[0].Partitions[0]
	if kerr.ErrorForCode(quorum.ErrorCode) != nil || kerr.ErrorForCode(p.ErrorCode) != nil && len(p.CurrentVoters) == 0 {
		return nil
	}
	d.Quorum = &describedQuorum{Leader: p.LeaderID, Epoch: p.LeaderEpoch, Committed: p.HighWatermark, Voters: []describedVoter{}}
	for _, v := range p.CurrentVoters {
		d.Quorum.Voters = append(d.Quorum.Voters, describedVoter{v.ReplicaID, v.LogEndOffset, v.LastFetchTimestamp, v.LastCaughtUpTimestamp})
	}
	return nil
}

func (s *session) printCluster(d *describedCluster) error {
	printf(s.out, "cluster %s, %s, controller %d\n", d.ID, count(len(d.Brokers), "broker"), d.Controller)
	w := s.subtable("BROKER", "ADDRESS", "RACK", "STATE", "LEADS", "REPLICAS", "IN SYNC")
	for _, b := range d.Brokers {
		w.row(b.ID, fmt.Sprintf("%s:%d", b.Host, b.Port), b.Rack, b.state(), b.Leads, b.Replicas, b.InSync)
	}
	if err := w.flush(); err != nil {
		return err
	}
	printf(s.out, "%s, %d without a leader, %d under-replicated\n", count(d.Partitions, "partition"), d.Leaderless, d.UnderReplicated)
	printLevel(s.out, d.Level)
	if d.Quorum == nil {
		return nil
	}
	if d.Quorum.Leader < 0 {
		printf(s.out, "metadata quorum has no leader: a majority of its %d voters must be running and connected\n", len(d.Quorum.Voters))
		w := s.subtable("NODE", "LAST HEARD OF")
		for _, v := range d.Quorum.Voters {
			w.row(v.Node, ago(v.LastHeard))
		}
		return w.flush()
	}
	printf(s.out, "metadata quorum: leader %d, epoch %d, committed to %d\n", d.Quorum.Leader, d.Quorum.Epoch, d.Quorum.Committed)
	w = s.subtable("NODE", "END", "BEHIND", "LAST HEARD OF", "LAST CAUGHT UP")
	for _, v := range d.Quorum.Voters {
		w.row(v.Node, v.End, max(d.Quorum.Committed-v.End, 0), ago(v.LastHeard), ago(v.LastCaughtUp))
	}
	return w.flush()
}

// ago words how long ago a time in milliseconds since 1970 is.
func ago(ms int64) string {
	if ms <= 0 {
		return "unknown"
	}
	d := time.Since(time.UnixMilli(ms)).Truncate(time.Millisecond)
	if d < time.Second {
		return "now"
	}
	return d.Truncate(time.Second).String() + " ago"
}
