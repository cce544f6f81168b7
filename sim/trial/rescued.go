package trial

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
)

// A partition of two replicas that loses one goes on with the other, and gets company again when all brokers are there. The cluster
// chooses which: nobody has asked for its replicas then.

// rescue notes the partitions that are in a shard without a majority, or have left one.
func (o *homes) rescue() {
	for _, t := range o.image.Topics.All {
		for i := range t.Partitions {
			if p := t.Partitions[i]; p.Wants > 0 || o.image.Fence(p.Shard) != nil {
				o.rescued[partitionKey{wire.UUID(t.ID), int32(i)}] = true
			}
		}
	}
}

// goesOn says that a partition which has left such a shard may have these replicas: some of those that it had, and perhaps others in
// the place of the rest.
func (o *homes) goesOn(x *place, replicas []int32) bool {
	o.newest()
	return o.rescued[x.key] && slices.ContainsFunc(x.shown, func(had []int32) bool {
		return len(replicas) <= len(had) && slices.ContainsFunc(replicas, func(id int32) bool { return slices.Contains(had, id) })
	})
}

// lonely says that a partition still lacks replicas that it is to get again.
func (o *homes) lonely(topic wire.UUID, partition int32) bool {
	_, p, ok := o.newest().Partition(catalog.PartitionID{Topic: catalog.ID(topic), Index: partition})
	return ok && int(p.Wants) > len(p.Replicas) && len(o.trial.whole()) == len(o.trial.brokers)
}
