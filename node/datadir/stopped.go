package datadir

import (
	"errors"
	"fmt"
	"io"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/wal"
)

// Stopped is the opened data directory of a node that is not running.
type Stopped struct {
	Identity Identity
	lock     io.Closer
	pair     *Pair
	log      *wal.Log
	// Catalog is the recovered state of shard 0, and Shards that of all other shards.
	Catalog wal.RecoveredShard
	Shards  []wal.RecoveredShard
}

// OpenStopped locks a data directory and reads its write-ahead log.
func OpenStopped(h host.Host, o wal.Options) (*Stopped, error) {
	names, lock, err := LockToRecover(h)
	if err != nil {
		return nil, err
	}
	d := &Stopped{lock: lock, pair: NewPair(h, "")}
	if err := d.open(h, o, names); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Stopped) open(h host.Host, o wal.Options, names []string) (err error) {
	d.Identity, err = ReadMeta(h.Disk)
	switch {
	case errors.Is(err, host.ErrNotExist):
		return errors.Join(CheckEmpty(h, d.pair.DataDir, names), errors.New("the data directory is empty"))
	case err != nil:
		return err
	case !d.Identity.Formed() || !d.Identity.Used:
		return errors.New("the data directory has no cluster data yet")
	case d.Identity.Level > level.Newest:
		return fmt.Errorf("the data directory is at feature level %d, but this release supports levels up to %d only",
			d.Identity.Level, level.Newest)
	}
	if err := d.pair.Check(&d.Identity); err != nil {
		return err
	}
	if o, err = FitLog(h, o); err != nil {
		return err
	}
	recovered, err := d.pair.OpenLog(&d.Identity, o)
	if err != nil {
		return err
	}
	d.log = d.pair.Log
	d.Catalog, d.Shards, err = SplitRecovered(&d.Identity, recovered)
	return err
}

// Metadata returns the cluster metadata of the last checkpoint, and the result of applying later commands to it.
func (d *Stopped) Metadata(commands []shard.LoggedCommand) (stored, latest *catalog.Image, err error) {
	stored, err = RestoreCatalog(d.Catalog.State, level.Newest)
	if err != nil {
		return nil, nil, err
	}
	latest = stored
	for _, logged := range commands {
		c, err := catalog.DecodeCommand(logged.Data, level.Newest)
		if err != nil {
			return nil, nil, fmt.Errorf("apply entry %d: %w", logged.Index, err)
		}
		latest, _ = catalog.Apply(latest, logged.Index, c)
	}
	return stored, latest, nil
}

// Write makes an append durable.
func (d *Stopped) Write(h host.Host, a wal.Append) error {
	done := host.NewFuture[error](h.Tasks)
	a.Done = func(err error) { done.Set(err) }
	if !d.log.Submit(a) {
		return wal.ErrClosed
	}
	return done.Get()
}

// Close closes the write-ahead log, and unlocks the directory.
func (d *Stopped) Close() error {
	return errors.Join(d.pair.CloseLog(), d.pair.Release(), d.lock.Close())
}
