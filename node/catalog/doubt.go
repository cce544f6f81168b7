package catalog

// Recovered is the Moved of partitions that were born where they live, as far as a catalog knows that was made anew from one of its
// replicas. They may have moved since, in changes that are lost. So nobody makes them there as empty ones. No move has this number: the
// first commands make the cluster.
const Recovered = 1

// Doubt marks all partitions of a catalog that is made anew.
func Doubt(i *Image) *Image {
	next := *i
	e := edit{image: &next}
	for _, t := range i.Topics.All {
		for index := range t.Partitions {
			if p := t.Partitions[index]; p.Moved == 0 && !p.Unborn {
				e.partition(PartitionID{t.ID, int32(index)}).Moved = Recovered
			}
		}
	}
	e.done()
	return &next
}
