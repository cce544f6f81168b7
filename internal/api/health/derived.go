package health

import "slices"

// ReplicaSet is a partition or the controller quorum, as Kafka's APIs describe it.
type ReplicaSet struct {
	Topic            string
	Partition        int
	Leader           int32
	Replicas, InSync []int32
	MinInSync        int
}

// Derive applies a broker's health checks to what a client can learn from any release. up are the brokers that
// respond and are not fenced.
func Derive(brokers, up []int32, quorum ReplicaSet, partitions []ReplicaSet) Report {
	h := Check{Controller: quorum.Leader, Problems: []Problem{}, Warnings: []Problem{}, Derived: true}
	for _, id := range brokers {
		h.AddBroker(id, BrokerState{Up: slices.Contains(up, id)})
	}
	down := func(id int32) bool { return slices.Contains(brokers, id) && !slices.Contains(up, id) }
	redundancy := func(s ReplicaSet) Redundancy {
		r := Redundancy{Members: len(s.Replicas), Running: slices.DeleteFunc(slices.Clone(s.Replicas), down)}
		if slices.Contains(s.InSync, s.Leader) && !down(s.Leader) {
			r.Led, r.InSync = true, slices.DeleteFunc(slices.Clone(s.InSync), down)
		}
		return r
	}
	h.AddQuorum(redundancy(quorum), false)
	for _, p := range partitions {
		h.AddPartition(TopicPartition{p.Topic, p.Partition}, redundancy(p), len(p.Replicas), p.MinInSync)
	}
	return h.Result()
}
