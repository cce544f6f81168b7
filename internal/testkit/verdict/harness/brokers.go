package harness

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"millrace/internal/testkit/testcluster"
	"millrace/internal/testkit/verdict"
)

// clusterTimeout limits an operation on the cluster.
const clusterTimeout = time.Minute

// target returns a partition that the program uses. The topic is empty if none is known.
func (r *run) target(s step) (topic string, partition int32) {
	if topic = cmp.Or(r.Expect.To, r.Expect.From); topic != "" {
		return topic, s.pick % r.Partitions
	}
	p := r.seen.status().partition
	return p.Topic, p.Index
}

// move transfers a leader or a coordinator. A transfer that the cluster refuses is a missed fault.
func (r *run) move(ctx context.Context, f *verdict.Fault, s step) {
	ctx, cancel := context.WithTimeout(ctx, aimTimeout)
	defer cancel()
	var to int32
	var err error
	topic, partition := r.target(s)
	switch seen := r.seen.status(); {
	case s.kind == moveLeader && topic != "":
		f.Text = fmt.Sprintf("the leader of %s-%d moved", topic, partition)
		to, err = r.cluster.MoveLeader(ctx, topic, partition, 0)
	case s.kind == moveLeader:
		f.Text = "a leader moved"
	case seen.transactionalID != "" && (seen.group == "" || s.pick%2 == 0):
		f.Text = "the transaction coordinator moved"
		to, err = r.cluster.MoveCoordinator(ctx, testcluster.Transaction, seen.transactionalID, 0)
	case seen.group != "":
		f.Text = "the group coordinator moved"
		to, err = r.cluster.MoveCoordinator(ctx, testcluster.Group, seen.group, 0)
	default:
		f.Text = "a coordinator moved"
	}
	if f.Missed = err != nil || to == 0; !f.Missed {
		f.Text += fmt.Sprintf(" to broker %d", to)
	}
}

// breakBroker disturbs the leader of one of the program's partitions, and then waits until the cluster is healthy.
func (r *run) breakBroker(ctx context.Context, f *verdict.Fault, s step) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	id := 1 + s.pick%int32(r.Nodes)
	if topic, partition := r.target(s); topic != "" {
		// The program may have deleted its topic; any broker will do then.
		lookup, cancel := context.WithTimeout(ctx, aimTimeout)
		defer cancel()
		if leader, err := r.cluster.Leader(lookup, topic, partition); err == nil {
			id = leader
		}
	}
	fault := map[kind]struct {
		text string
		do   func(int32) error
	}{
		killBroker:       {"was killed", r.cluster.Kill},
		powerOffBroker:   {"lost power", func(id int32) error { return r.cluster.PowerOff(id) }},
		stopBroker:       {"was restarted gracefully", r.cluster.Stop},
		pauseBroker:      {"was paused", r.cluster.Pause},
		isolateBroker:    {"was cut off from the network", r.cluster.Isolate},
		cutLeader:        {"was cut off from the other brokers, but not from its clients", func(id int32) error { return r.cluster.Partition([]int32{id}) }},
		resetConnections: {"reset its client connections", r.cluster.Disconnect},
	}[s.kind]
	f.Text = fmt.Sprintf("broker %d %s", id, fault.text)
	r.feeder.burst(smallBurst)
	if err := fault.do(id); err != nil {
		return err
	}
	r.await(ctx, s.length, func() bool { return s.kind == resetConnections })
	topic, partition := r.target(s)
	if s.kind == cutLeader {
		// What the old leader has accepted is lost only once the others have elected a new one.
		_, err := r.cluster.Leader(ctx, topic, partition)
		f.Missed = err != nil
	}
	return r.cluster.Recover(ctx)
}
