package rehearsal

import (
	"encoding/json"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim"
	"millrace/sim/client"
)

// pollInterval is the resolution of the times that are measured by polling the cluster.
const pollInterval = 100 * time.Millisecond

// health is the state of the cluster at the last poll.
type health struct {
	// These count partitions. One without a leader counts for both.
	underReplicated, notOnPreferred int
	brokersDown                     int
}

// await polls the cluster's health, at least once, until done returns true.
func (r *run) await(what string, done func() bool) {
	r.waitingFor = what
	for {
		r.health = r.pollHealth()
		r.meter.underReplicated(r.world.Now(), r.health.underReplicated)
		if done() {
			return
		}
		r.host.Clock.Sleep(pollInterval)
	}
}

func (r *run) wait(d time.Duration) {
	end := r.world.Now() + d
	r.await("the load to run", func() bool { return r.world.Now() >= end })
}

// awaitTask runs work on a machine, and keeps polling until it returns.
func (r *run) awaitTask(on *sim.Node, what string, work func() error) (err error) {
	done := false
	on.Go(what, func() {
		err = work()
		done = true
	})
	r.await(what, func() bool { return done })
	return err
}

func (r *run) awaitRedundancy() {
	r.await("all brokers to start", func() bool { return r.health.brokersDown == 0 })
	r.await("full redundancy", func() bool { return r.health.underReplicated == 0 })
}

// awaitSettled waits until the cluster has nothing left to do, so that a scenario includes all work that it causes.
func (r *run) awaitSettled() {
	r.awaitRedundancy()
	r.await("reassignments to end", r.balanced)
	r.await("the preferred leaders, with full redundancy", func() bool { return r.health == health{} })
}

// balanced reports whether the balancer knows all brokers, and neither runs nor plans a reassignment.
func (r *run) balanced() bool {
	text, err := client.Explained(r.admin, r.admin.Any(), adminapi.AskBalance)
	var status adminapi.BalanceStatus
	if err != nil || json.Unmarshal(text, &status) != nil {
		return false
	}
	pending := func(b adminapi.BrokerLoad) bool { return !b.Answers || (b.Draining && b.Partitions > 0) }
	if len(status.Brokers) != len(r.brokers) || slices.ContainsFunc(status.Brokers, pending) {
		return false
	}
	return status.Moving+status.Later+len(status.Next) == 0
}

// pollHealth takes each partition's state from its leader, because other brokers learn of an ISR late.
func (r *run) pollHealth() (h health) {
	redundant, preferred := map[catalog.PartitionID]bool{}, map[catalog.PartitionID]bool{}
	request := &wire.MetadataRequest{Topics: []wire.MetadataRequestTopic{}}
	partitions := 0
	for _, t := range r.topics {
		request.Topics = append(request.Topics, wire.MetadataRequestTopic{Name: &t.name})
		partitions += len(t.ends)
	}
	for _, b := range r.brokers {
		if b.running == nil {
			h.brokersDown++
			continue
		}
		image := node.Newest(b.running)
		response, err := r.admin.Do(clientAddress(b.id), request)
		if err != nil {
			h.brokersDown++
			continue
		}
		for _, t := range response.(*wire.MetadataResponse).Topics {
			for _, p := range t.Partitions {
				if p.LeaderId != b.id {
					continue
				}
				id := catalog.PartitionID{Topic: catalog.ID(t.TopicId), Index: p.PartitionIndex}
				if r.copies(image, id, p.IsrNodes) >= replicationFactor {
					redundant[id] = true
				}
				if slices.Index(p.ReplicaNodes, b.id) == 0 {
					preferred[id] = true
				}
			}
		}
	}
	h.underReplicated = partitions - len(redundant)
	h.notOnPreferred = partitions - len(preferred)
	return h
}

// copies counts the replicas in the ISR whose broker is running and whose disk was not declared lost.
func (r *run) copies(image *catalog.Image, id catalog.PartitionID, isr []int32) (n int) {
	_, partition, ok := image.Partition(id)
	if !ok {
		return 0
	}
	shard, _ := image.Shard(partition.Shard)
	for _, m := range shard.Members {
		_, lost := image.Gone.Get(m.Directory)
		if !lost && slices.Contains(isr, m.Node) && r.brokers[m.Node-1].running != nil {
			n++
		}
	}
	return n
}
