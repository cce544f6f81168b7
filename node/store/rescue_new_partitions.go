package store

import "millrace/node/catalog"

// relocateNewPartitions places the partitions that the given shards have not created yet in other shards on the same
// brokers, and reports whether there were any. Placement avoids such shards only once the holder's broker is fenced.
func (r *rescuer) relocateNewPartitions(image *catalog.Image, shards map[uint64]bool) bool {
	c := catalog.MovePartitions{
		Begun: r.set.host.Clock.Wall().UnixMilli(), Reason: "its shard has no eligible replica",
		Origin: catalog.OriginRescue,
	}
	for t := range image.StoredTopics {
		for index, p := range t.Partitions {
			if !p.Unborn || !shards[p.Shard] {
				continue
			}
			if len(c.Moves) < rescueAtOnce && succeeded(image.CheckReplicas(p.Replicas)) {
				id := catalog.PartitionID{Topic: t.ID, Index: int32(index)}
				c.Moves = append(c.Moves, catalog.Reassignment{ID: id, Replicas: p.Replicas})
			}
		}
	}
	r.reassign(c)
	return len(c.Moves) > 0
}
