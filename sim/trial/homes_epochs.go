package trial

import "millrace/node/catalog"

// departure is a partition as the catalog had it before a move, and after it.
type departure struct {
	topic   string
	index   int
	was, is *catalog.Partition
}

// noteDepartures notes the partitions that have moved since an earlier image.
func (o *homes) noteDepartures(before *catalog.Image) {
	if before == nil {
		return
	}
	for _, t := range o.image.Topics.All {
		for i := range t.Partitions {
			is := t.Partitions[i]
			if _, was, ok := before.Partition(catalog.PartitionID{Topic: t.ID, Index: int32(i)}); ok && !was.Unborn && is.Moved > was.Moved {
				o.left[was.Shard] = append(o.left[was.Shard], departure{t.Name, i, was, is})
			}
		}
	}
}

// checkEpochs holds the terms of a node against the partitions that have left its shards (M6). A broker that is cut off from the catalog
// goes on telling their leader epochs by those terms, and a client keeps the highest epoch that it has heard of.
func (o *homes) checkEpochs(n *survivors) {
	for _, s := range n.surveys {
		for _, d := range o.left[s.Shard] {
			if stale, least := d.was.LeaderEpoch(s.HardState.Term), d.is.LeaderEpoch(1); stale >= least {
				o.trial.failf("%s-%d: term %d of shard %d, which it has left, is leader epoch %d in stale metadata; those of shard %d begin with %d",
					d.topic, d.index, s.HardState.Term, s.Shard, stale, d.is.Shard, least)
			}
		}
	}
}
