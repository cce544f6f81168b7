package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/voters"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// canSpare reports whether enough non-draining brokers remain for every partition's replicas without broker id.
func (o *shardTracker) canSpare(id int) bool {
	image := o.newest()
	others := 0
	for _, b := range image.Brokers.All {
		if int(b.Node) != id && !catalog.Draining(image, b.Node) {
			others++
		}
	}
	for _, t := range image.Topics.All {
		for i := range t.Partitions {
			if len(t.Partitions[i].Replicas) > others {
				return false
			}
		}
	}
	for _, m := range image.Moves.All {
		if len(m.Replicas) > others {
			return false
		}
	}
	return true
}

// replicaOnLostDisk describes a partition that still has a replica in a lost data directory of broker id, or returns
// "".
func (o *shardTracker) replicaOnLostDisk(id int) string {
	image := o.newest()
	for _, t := range image.Topics.All {
		for i := range t.Partitions {
			s, _ := image.Shard(t.Partitions[i].Shard)
			for _, m := range s.Members {
				if _, gone := image.Gone.Get(m.Directory); gone && int(m.Node) == id {
					id := catalog.PartitionID{Topic: t.ID, Index: int32(i)}
					text := fmt.Sprintf("%s-%d is in shard %d of %+v", t.Name, i, s.ID, s.Members)
					if move, ok := image.Moves.Get(id); ok {
						text += fmt.Sprintf(" and moves to %+v", move)
					}
					return text
				}
			}
		}
	}
	return ""
}

// converge waits until every broker reflects the membership changes: drained brokers have no replicas, and removed ones
// are neither listed nor replicate the metadata.
func (x *membershipChanges) converge(catchUp time.Duration) bool {
	t := x.t
	deadline := t.host.Clock.Now().Add(convergenceTimeout + catchUp)
	for _, b := range t.liveBrokers() {
		c := t.newClient("look at the brokers", ActorPlan{First: b.id - 1})
		defer c.Close()
		for why := membershipMismatch(t, c, b); why != "" && b.lost == ""; why = membershipMismatch(t, c, b) {
			if t.host.Clock.Now() > deadline {
				t.violate(checks.D17Membership, "liveness: membership according to %s, %v after the last fault: %s",
					b.node.Name(), convergenceTimeout+catchUp, why)
				return false
			}
			t.host.Clock.Sleep(50 * time.Millisecond)
		}
	}
	return true
}

// membershipMismatch returns how b's view of the membership differs from the operator's changes, or "".
func membershipMismatch(t *trial, c *client.Client, b *broker) string {
	image := node.Newest(b.running)
	voting, observers, err := client.Quorum(c, b.addr())
	if err != nil {
		return fmt.Sprintf("describe the quorum: %v", err)
	}
	if why := lostMetadataReplica(b, slices.Concat(voting, observers)); why != "" {
		return why
	}
	listed, err := client.Listed(c, b.addr())
	if err != nil {
		return fmt.Sprintf("the list of brokers: %v", err)
	}
	if chosen, _ := image.Features.Get(ordered.String(voters.ChosenFeature)); chosen == 0 && len(voting)%2 == 0 {
		return fmt.Sprintf("the controller quorum has %d voters", len(voting))
	}
	for _, x := range t.brokers {
		r, registered := image.Broker(int32(x.id))
		switch holds := catalog.Holds(image, int32(x.id)); {
		case x.lost != "" && x.leaves && registered:
			return fmt.Sprintf("broker %d was removed and is registered", x.id)
		case x.lost != "" && x.leaves && slices.Contains(listed, int32(x.id)):
			return fmt.Sprintf("broker %d was removed and is in the metadata", x.id)
		case x.leaves && holds > 0:
			return fmt.Sprintf("broker %d was drained and has replicas of %d partitions", x.id, holds)
		case x.lost == "" && !registered:
			return fmt.Sprintf("broker %d is not registered", x.id)
		case x.lost == "" && r.Fenced:
			return fmt.Sprintf("broker %d is fenced", x.id)
		}
		if at := t.oracle.shards.replicaOnLostDisk(x.id); at != "" {
			return fmt.Sprintf("on a lost disk of broker %d: %s", x.id, at)
		}
	}
	return ""
}
