package admin

import (
	"slices"

	"millrace/node/store"
)

// ReplicaSet is a partition or the controller quorum, as Kafka's APIs describe it.
type ReplicaSet struct {
	Topic            string
	Partition        int
	Leader           int32
	Replicas, InSync []int32
	MinInSync        int
}

// DeriveHealth applies a broker's health checks to what a client can learn from any release. up are the brokers that
// respond and are not fenced.
func DeriveHealth(brokers, up []int32, quorum ReplicaSet, partitions []ReplicaSet) Health {
	h := healthCheck{Health: Health{Controller: quorum.Leader, Problems: []Problem{}, Warnings: []Problem{}, Derived: true}}
	for _, id := range brokers {
		h.addBroker(id, store.BrokerState{Up: slices.Contains(up, id)})
	}
	down := func(id int32) bool { return slices.Contains(brokers, id) && !slices.Contains(up, id) }
	redundancy := func(s ReplicaSet) store.Redundancy {
		r := store.Redundancy{Members: len(s.Replicas), Running: slices.DeleteFunc(slices.Clone(s.Replicas), down)}
		if slices.Contains(s.InSync, s.Leader) && !down(s.Leader) {
			r.Led, r.InSync = true, slices.DeleteFunc(slices.Clone(s.InSync), down)
		}
		return r
	}
	h.addQuorum(redundancy(quorum), false)
	for _, p := range partitions {
		h.addPartition(topicPartition{p.Topic, p.Partition}, redundancy(p), len(p.Replicas), p.MinInSync)
	}
	return h.result()
}
