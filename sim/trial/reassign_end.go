package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
)

// converge waits until all moves have ended, as every broker sees it, and compares where partitions are with what was asked for.
// One to a node that is lost need not end.
func (m *reassigner) converge(fills time.Duration) bool {
	t := m.t
	if x, replicas := t.oracle.places.doubted(t); x != nil {
		t.failf("%v: metadata shows the replicas %v, which neither a client nor the cluster has assigned: %v", x, replicas, x.shown)
		return false
	}
	if len(t.oracle.places.moved) == 0 && len(t.plan.Builds) == 0 && !t.plan.balances() {
		return true
	}
	deadline := t.host.Clock.Now().Add(convergence + fills)
	for _, b := range t.whole() {
		c := t.newClient("list of moves", ActorPlan{First: b.id - 1})
		defer c.Close()
		for why := unmoved(t, c, b); why != "" && b.lost == ""; why = unmoved(t, c, b) {
			if t.host.Clock.Now() > deadline {
				t.failf("liveness: according to %s, %v after the last fault: %s", b.node.Name(), convergence+fills, why)
				return false
			}
			t.host.Clock.Sleep(50 * time.Millisecond)
		}
	}
	return nothingLeft(t, deadline)
}

// nothingLeft waits until no node has anything of a partition that does not live with it. Files go with checkpoints.
func nothingLeft(t *trial, deadline host.Instant) bool {
	for _, b := range t.whole() {
		disk := b.survivors()
		for why := t.oracle.homes.leftOver(b, disk); why != "" && b.lost == ""; why = t.oracle.homes.leftOver(b, disk) {
			if t.host.Clock.Now() > deadline {
				t.failf("liveness: reassignments left data on %s: %s", b.node.Name(), why)
				return false
			}
			t.host.Clock.Sleep(100 * time.Millisecond)
		}
	}
	return true
}

// unmoved says which move has not ended, or has led elsewhere, as a broker sees it; "" when none has.
func unmoved(t *trial, c *client.Client, b *broker) string {
	under, err := client.Reassignments(c, b.addr())
	if err != nil {
		return fmt.Sprintf("list reassignments: %v", err)
	}
	lost := func(id int32) bool { return t.brokers[id-1].lost != "" }
	waits := make(map[string]bool)
	for _, r := range under {
		if !slices.ContainsFunc(r.Target(), lost) {
			return fmt.Sprintf("%s-%d is still being reassigned to %v%s", r.Topic, r.Partition, r.Target(), t.oracle.homes.underway(r.Topic, r.Partition))
		}
		waits[fmt.Sprintf("%s-%d", r.Topic, r.Partition)] = true
	}
	for _, x := range t.oracle.places.moved {
		err := c.Refresh(x.topic)
		var told wire.ErrorCode
		for n := 0; err != nil && !errors.As(err, &told) && n < len(t.brokers); n++ { // it may have asked one that is lost
			err = c.Refresh(x.topic)
		}
		info := c.Topic(x.topic)
		switch {
		case client.IsCode(err, wire.ErrUnknownTopicOrPartition), waits[x.String()]:
		case err != nil || info == nil:
			return fmt.Sprintf("metadata of %s: %v%s", x.topic, err, t.oracle.homes.leaderless(x.topic, b))
		case info.ID != x.key.topic: // another one of the name
		case !x.ends(info.Partitions[x.key.partition].Replicas) && !t.oracle.homes.decided(x, info.Partitions[x.key.partition].Replicas):
			return fmt.Sprintf("%v has the replicas %v, it may have %v", x, info.Partitions[x.key.partition].Replicas, x.may)
		}
	}
	return ""
}
