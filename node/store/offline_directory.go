package store

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/wal"
)

// offlineDirectory is the opened data directory of a node that is not running.
type offlineDirectory struct {
	identity Identity
	lock     io.Closer
	pair     *walPair
	log      *wal.Log
	// catalog is the recovered state of shard 0, and shards that of all other shards.
	catalog wal.RecoveredShard
	shards  []wal.RecoveredShard
}

// openOffline locks a data directory and reads its write-ahead log.
func openOffline(h host.Host, o wal.Options) (*offlineDirectory, error) {
	names, lock, err := lockOffline(h)
	if err != nil {
		return nil, err
	}
	d := &offlineDirectory{lock: lock, pair: newWALPair(h, "")}
	if err := d.open(h, o, names); err != nil {
		return nil, errors.Join(err, d.close())
	}
	return d, nil
}

func (d *offlineDirectory) open(h host.Host, o wal.Options, names []string) (err error) {
	d.identity, err = readMeta(h.Disk)
	switch {
	case errors.Is(err, host.ErrNotExist):
		return errors.Join(checkEmpty(h, d.pair.dataDir, names), errors.New("the data directory is empty"))
	case err != nil:
		return err
	case !d.identity.formed() || !d.identity.Used:
		return errors.New("the data directory has no cluster data yet")
	case d.identity.Level > level.Newest:
		return fmt.Errorf("the data directory is at feature level %d, but this release supports levels up to %d only",
			d.identity.Level, level.Newest)
	}
	if err := d.pair.check(&d.identity); err != nil {
		return err
	}
	if o, err = fitLog(h, o); err != nil {
		return err
	}
	recovered, err := d.pair.openLog(&d.identity, o)
	if err != nil {
		return err
	}
	d.log = d.pair.log
	d.catalog, d.shards, err = splitRecovered(&d.identity, recovered)
	return err
}

// metadataWith returns the cluster metadata of the last checkpoint, after applying the commands that were logged since.
func (d *offlineDirectory) metadataWith(h host.Host, commands []shard.LoggedCommand) (*metadata, error) {
	m, err := newMetadata(h.Tasks, d.catalog.State, level.Newest)
	if err != nil {
		return nil, err
	}
	for _, c := range commands {
		if _, err := m.Apply(c.Index, c.Wall, c.Data); err != nil {
			return nil, fmt.Errorf("apply entry %d: %w", c.Index, err)
		}
	}
	return m, nil
}

// write makes an append durable.
func (d *offlineDirectory) write(h host.Host, a wal.Append) error {
	done := host.NewFuture[error](h.Tasks)
	a.Done = func(err error) { done.Set(err) }
	if !d.log.Submit(a) {
		return wal.ErrClosed
	}
	return done.Get()
}

func (d *offlineDirectory) close() error {
	return errors.Join(d.pair.closeLog(), d.pair.release(), d.lock.Close())
}

// OfflinePartition describes a partition in the data directory of a stopped node.
type OfflinePartition struct {
	Topic catalog.ID
	// Name is the topic's name in the node's last checkpoint; empty if the topic is newer, or was deleted.
	Name       string
	Index      int32
	Start, End int64
	// Epochs are the partition's leader epochs with their start offsets, ascending.
	Epochs []partition.EpochStart
}

// ReadOfflinePartitions lists the partitions in the data directory of a stopped node. Their offset ranges include records that were
// never acknowledged.
func ReadOfflinePartitions(h host.Host, o wal.Options) (node int32, all []OfflinePartition, err error) {
	d, err := openOffline(h, o)
	if err != nil {
		return -1, nil, err
	}
	defer func() { err = errors.Join(err, d.close()) }()
	m, err := newMetadata(h.Tasks, d.catalog.State, level.Newest)
	if err != nil {
		return -1, nil, err
	}
	for _, s := range shard.SurveyOf(d.shards) {
		if s.Passage.Stage == shard.Incoming {
			continue
		}
		p := OfflinePartition{
			Topic: s.Partition.Topic, Index: s.Partition.Index, Start: s.Start, End: s.End, Epochs: slices.Clone(s.Epochs),
		}
		if t, ok := m.image.StoredTopic(s.Partition.Topic); ok {
			p.Name = t.Name
		}
		for _, b := range s.Batches {
			epoch := int32(int64(s.EpochBase) + int64(b.Term))
			if n := len(p.Epochs); n == 0 || p.Epochs[n-1].Epoch < epoch {
				p.Epochs = append(p.Epochs, partition.EpochStart{Epoch: epoch, Start: b.Base})
			}
			p.End = max(p.End, b.Base+int64(b.Count))
		}
		i := slices.IndexFunc(all, func(o OfflinePartition) bool { return o.Topic == p.Topic && o.Index == p.Index })
		switch { // a moving partition may be in two shards: keep the copy with the higher end
		case i < 0:
			all = append(all, p)
		case all[i].End < p.End:
			all[i] = p
		}
	}
	return d.identity.Node, all, nil
}

// Parted returns the offset at which the partition diverges from the cluster's; later records exist only in this
// directory. epoch and end are the cluster's OffsetForLeaderEpoch response for the newest local epoch, -1 if it has
// none that old.
func (p *OfflinePartition) Parted(epoch int32, end int64) int64 {
	own := p.End
	for i := len(p.Epochs) - 1; i >= 0 && p.Epochs[i].Epoch > epoch; i-- {
		own = p.Epochs[i].Start
	}
	return max(min(own, end), p.Start)
}
