package trial

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// settle waits until every partition is in the state that its present brokers allow. It needs the controller quorum.
func (x *outages) settle() {
	for _, id := range filter(x.ids, x.present) {
		x.await(checks.P1, func() error { return differs(fmt.Sprint("broker ", id, " is up"), x.brokers[id].up(), true) })
	}
	// A claim or a fence that an outage has delayed may still take effect after the first pass.
	for range 2 {
		since := x.t.world.Now()
		for _, p := range x.partitions {
			x.settlePartition(p, since)
		}
	}
	x.returned = nil
	for _, id := range filter(x.ids, x.present) {
		x.brokers[id].settledAt = x.t.world.Now()
	}
	x.await(checks.P1, func() error {
		voters, _, err := client.Quorum(x.c, x.anyAddr())
		x.voters = nil
		for _, v := range voters {
			x.voters = append(x.voters, v.ReplicaId)
		}
		return cmp.Or(err, differs("the number of voters is odd", len(voters)%2 == 1, true))
	})
}

func (x *outages) settlePartition(p *outagePartition, since time.Duration) {
	if x.writable(p, p.replicas) && (p.target == nil || x.writable(p, p.target)) {
		x.await(checks.P1, p.servedSince(since))
	}
	if p.target != nil {
		return
	}
	for _, id := range filter(x.ids, x.present) {
		x.await(checks.P2, func() error { return x.compareMetadata(p, id) })
	}
	absent := filter(p.replicas, x.absent)
	switch {
	case len(absent) == 0:
		p.stale = 0
		x.await(checks.P2, func() error { return x.reassigned(p) })
	case len(p.replicas) == 2 && x.mustLead(p, p.replicas):
		p.stale = absent[0]
	}
}

// mustLead reports whether a partition with the given replicas must have a leader.
func (x *outages) mustLead(p *outagePartition, replicas []int32) bool {
	present := filter(replicas, x.present)
	if p.rescued && slices.ContainsFunc(p.survivors, x.absent) {
		return false // it depends on whether and when it was rescued
	}
	return 2*len(present) >= len(replicas) && !slices.Equal(present, []int32{p.stale}) && !x.awaitsPeer(replicas)
}

func (x *outages) writable(p *outagePartition, replicas []int32) bool {
	return x.mustLead(p, replicas) && len(filter(replicas, x.present)) >= p.minInSync
}

// servedSince returns an attempt that succeeds once a record that was sent after a time is acknowledged.
func (p *outagePartition) servedSince(since time.Duration) func() error {
	return func() error {
		if p.served <= since {
			return fmt.Errorf("%v accepts no records", p)
		}
		return nil
	}
}

// compareMetadata returns an error unless a broker shows a partition's requested replicas, and which of them are absent.
func (x *outages) compareMetadata(p *outagePartition, at int32) error {
	got, err := p.describe(x.c, x.brokers[at].addr())
	if err != nil {
		return err
	}
	present, absent := filter(p.replicas, x.present), filter(p.replicas, x.absent)
	compare := func(what string, got, want any) {
		err = cmp.Or(err, differs(fmt.Sprintf("%v at broker %d: %s", p, at, what), fmt.Sprint(got), fmt.Sprint(want)))
	}
	compare("replicas", got.ReplicaNodes, p.replicas)
	compare("offline replicas", got.OfflineReplicas, absent)
	switch {
	case x.mustLead(p, p.replicas):
		compare("a present replica leads", slices.Contains(present, got.LeaderId) && len(got.IsrNodes) > 0, true)
		compare("ISR", got.IsrNodes, present)
	case !p.rescued && !x.awaitsPeer(p.replicas):
		compare("ISR", got.IsrNodes, []int32{}) // a broker may be named as a stand-in for the leader
	}
	return err
}

// reassigned returns an error while a reassignment of the partition is listed.
func (x *outages) reassigned(p *outagePartition) error {
	ongoing, err := client.Reassignments(x.c, x.anyAddr())
	for _, r := range ongoing {
		if r.Topic == p.topic {
			return fmt.Errorf("%v is still being reassigned to %v", p, r.Target())
		}
	}
	return err
}

// pairsOf returns the partitions that have two replicas in sync, of which one is on the given broker.
func (x *outages) pairsOf(id int32) []*outagePartition {
	return filter(x.partitions, func(p *outagePartition) bool {
		return len(p.replicas) == 2 && p.on(id) && all(p.replicas, x.present) && p.target == nil
	})
}

// expectTakeover checks that partitions which have just lost one of two replicas accept records in time (P1).
func (x *outages) expectTakeover(pairs []*outagePartition, limit time.Duration) {
	since := x.t.world.Now()
	for _, p := range pairs {
		if p.minInSync == 1 {
			x.within(limit, checks.P1, p.servedSince(since))
		}
	}
}

// expectNoTakeover checks that such partitions accept no records for a time (P5).
func (x *outages) expectNoTakeover(pairs []*outagePartition, d time.Duration, why string) {
	since := x.t.world.Now()
	x.sleep(d)
	for _, p := range pairs {
		if p.served > since {
			x.violate(checks.P5, "%v has continued on one replica %s", p, why)
		}
	}
}

const takeoverMessage = "continuing without the other of two replicas"

// takeovers counts how often brokers have logged a takeover.
func (x *outages) takeovers() (n int) {
	for _, id := range x.ids {
		n += x.brokers[id].node.Said(takeoverMessage)
	}
	return n
}
