package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// converge waits until every broker reports all reassignments as finished, with the requested replicas. A reassignment
// to a lost broker need not finish.
func (m *reassigner) converge(catchUp time.Duration) bool {
	t := m.t
	if x, replicas := t.oracle.assignments.findUnexplained(t); x != nil {
		t.violate(checks.M5, "%v: metadata shows the replicas %v, which neither a client nor the cluster has assigned: %v",
			x, replicas, x.allowed)
		return false
	}
	deadline := t.host.Clock.Now().Add(convergenceTimeout + catchUp)
	for _, b := range t.liveBrokers() {
		c := t.newClient("list of moves", ActorPlan{First: b.id - 1})
		defer c.Close()
		for err := reassignmentMismatch(t, c, b); err != nil && b.lost == ""; err = reassignmentMismatch(t, c, b) {
			if t.host.Clock.Now() > deadline {
				t.violate(checks.D17Reassignment, "liveness: according to %s, %v after the last fault: %w",
					b.node.Name(), convergenceTimeout+catchUp, err)
				return false
			}
			t.host.Clock.Sleep(50 * time.Millisecond)
		}
	}
	return awaitCleanup(t, deadline)
}

// awaitCleanup waits until no broker has data of a partition that is not assigned to it (M2). Files are deleted only
// after a checkpoint.
func awaitCleanup(t *trial, deadline host.Instant) bool {
	for _, b := range t.liveBrokers() {
		disk, shards := b.newDiskInspector(), t.oracle.shards
		for why := shards.findOrphan(b, disk); why != "" && b.lost == ""; why = shards.findOrphan(b, disk) {
			if t.host.Clock.Now() > deadline {
				t.violate(checks.M2, "liveness: reassignments left data on %s: %s", b.node.Name(), why)
				return false
			}
			t.host.Clock.Sleep(100 * time.Millisecond)
		}
	}
	return true
}

// reassignmentMismatch describes a reassignment that, according to b, is unfinished or ended with unexpected replicas.
// It returns nil if there is none.
func reassignmentMismatch(t *trial, c *client.Client, b *broker) error {
	ongoing, err := client.Reassignments(c, b.addr())
	if err != nil {
		return fmt.Errorf("list reassignments: %w", err)
	}
	lost := func(id int32) bool { return t.brokers[id-1].lost != "" }
	waits := make(map[string]bool)
	for _, r := range ongoing {
		if !t.exempt(checks.ExemptMoveToLostBroker, slices.ContainsFunc(r.Target(), lost)) {
			return fmt.Errorf("%s-%d is still being reassigned to %v%s",
				r.Topic, r.Partition, r.Target(), t.oracle.shards.describeReassignment(r.Topic, r.Partition))
		}
		waits[fmt.Sprintf("%s-%d", r.Topic, r.Partition)] = true
	}
	for _, x := range t.oracle.assignments.requested {
		err := c.Refresh(x.topic)
		var code wire.ErrorCode
		// Retry transport errors: the client may have tried a lost broker.
		for n := 0; err != nil && !errors.As(err, &code) && n < len(t.brokers); n++ {
			err = c.Refresh(x.topic)
		}
		info := c.Topic(x.topic)
		switch {
		case client.IsCode(err, wire.ErrUnknownTopicOrPartition), waits[x.String()]:
		case err != nil || info == nil:
			return fmt.Errorf("metadata of %s: %v%s", x.topic, err, t.oracle.shards.describeLeaders(x.topic, b))
		case info.ID != x.key.topic: // the topic was recreated under the same name
		case !t.oracle.shards.isValidResult(x, info.Partitions[x.key.partition].Replicas):
			return checks.M5.Errorf("%v has the replicas %v, but the requests allow only %+v",
				x, info.Partitions[x.key.partition].Replicas, x.possible)
		}
	}
	return nil
}
