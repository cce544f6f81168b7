package catalog

// Recovered is the value of Partition.Moved for partitions that were never reassigned according to a catalog
// rebuilt from one of its replicas. They may have been reassigned by changes that were lost, so they must not
// be created empty in that shard. No reassignment has this number, because the first commands create the
// cluster.
const Recovered = 1

// Doubt marks the partitions of a rebuilt catalog; see Recovered. Deleted topics stop expiring, because a lost change may have
// restored them.
func Doubt(i *Image) *Image {
	next := *i
	for id, was := range i.Deleted.All {
		d := *was
		d.Until = NoExpiry
		next.Deleted = next.Deleted.Set(id, &d)
	}
	e := edit{image: &next}
	for t := range i.StoredTopics {
		for index := range t.Partitions {
			if p := t.Partitions[index]; p.Moved == 0 && !p.Unborn {
				e.partition(PartitionID{t.ID, int32(index)}).Moved = Recovered
			}
		}
	}
	e.done()
	return &next
}
