package offline

import (
	"errors"
	"slices"

	"millrace/internal/base/level"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/wal"
)

// Partition describes a partition in the data directory of a stopped node.
type Partition struct {
	Topic catalog.ID
	// Name is the topic's name in the node's last checkpoint; empty if the topic is newer, or was deleted.
	Name       string
	Index      int32
	Start, End int64
	// Epochs are the partition's leader epochs with their start offsets, ascending.
	Epochs []partition.EpochStart
}

// ReadPartitions lists the partitions in the data directory of a stopped node. Their offset ranges include records that
// were never acknowledged.
func ReadPartitions(h host.Host, o wal.Options) (node int32, all []Partition, err error) {
	d, err := datadir.OpenStopped(h, o)
	if err != nil {
		return -1, nil, err
	}
	defer func() { err = errors.Join(err, d.Close()) }()
	image, err := datadir.RestoreCatalog(d.Catalog.State, level.Newest)
	if err != nil {
		return -1, nil, err
	}
	for _, s := range shard.SurveyOf(d.Shards) {
		if s.Passage.Stage == shard.Incoming {
			continue
		}
		p := Partition{
			Topic: s.Partition.Topic, Index: s.Partition.Index, Start: s.Start, End: s.End, Epochs: slices.Clone(s.Epochs),
		}
		if t, ok := image.StoredTopic(s.Partition.Topic); ok {
			p.Name = t.Name
		}
		for _, b := range s.Batches {
			epoch := int32(int64(s.EpochBase) + int64(b.Term))
			if n := len(p.Epochs); n == 0 || p.Epochs[n-1].Epoch < epoch {
				p.Epochs = append(p.Epochs, partition.EpochStart{Epoch: epoch, Start: b.Base})
			}
			p.End = max(p.End, b.Base+int64(b.Count))
		}
		i := slices.IndexFunc(all, func(o Partition) bool { return o.Topic == p.Topic && o.Index == p.Index })
		switch { // a moving partition may be in two shards: keep the copy with the higher end
		case i < 0:
			all = append(all, p)
		case all[i].End < p.End:
			all[i] = p
		}
	}
	return d.Identity.Node, all, nil
}

// Parted returns the offset at which the partition diverges from the cluster's; later records exist only in this
// directory. epoch and end are the cluster's OffsetForLeaderEpoch response for the newest local epoch, -1 if it has
// none that old.
func (p *Partition) Parted(epoch int32, end int64) int64 {
	own := p.End
	for i := len(p.Epochs) - 1; i >= 0 && p.Epochs[i].Epoch > epoch; i-- {
		own = p.Epochs[i].Start
	}
	return max(min(own, end), p.Start)
}

// WithCopies locks the data directory of a stopped node, and calls use with the node's id and its copies.
// All their offsets count as missing, because the partitions may have lost more since the node compared them.
func WithCopies(h host.Host, use func(node int32, copies []*aside.Copy) error) (err error) {
	_, lock, err := datadir.LockToRecover(h)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	identity, err := datadir.ReadMeta(h.Disk)
	if err != nil {
		return err
	}
	copies, err := aside.List(h.Disk)
	if err != nil {
		return err
	}
	for i, c := range copies {
		if c.Compared {
			copies[i] = recovery.WithoutComparison(c)
		}
	}
	return use(identity.Node, copies)
}
