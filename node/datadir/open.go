package datadir

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"millrace/internal/base/level"
	"millrace/node/catalog"
	"millrace/node/host"
)

// Options is the configuration that a data directory must agree with.
type Options struct {
	// DataDir names the directory in messages.
	DataDir string
	Node    int32
	// ClusterID is the expected cluster, or "" for any. With Pinned, an empty directory does not create it.
	ClusterID string
	Pinned    bool
	// Knows is the highest feature level that this release supports.
	Knows level.Level
	// Alone is set if an empty directory creates a cluster at once, without asking or awaiting peers.
	Alone bool
	// CheckPeers returns an error if the configured peers contradict the identity.
	CheckPeers func(*Identity) error
	// AwaitMigration returns once a directory below level.Oldest may be raised to that. The directory is locked and
	// unchanged meanwhile. If it is nil, such a directory is refused.
	AwaitMigration func(Identity) error
}

// Open locks the data directory and reads its identity; an empty one is given a new identity.
func Open(h host.Host, o Options, pair *Pair) (Identity, io.Closer, error) {
	if o.AwaitMigration == nil {
		if err := refuseOld(h.Disk, errNeedsMigration); err != nil {
			return Identity{}, nil, err
		}
	}
	names, lock, err := lockForStart(h)
	if err != nil {
		return Identity{}, nil, err
	}
	identity, err := identify(h, o, names, pair)
	if err != nil {
		lock.Close()
		return Identity{}, nil, err
	}
	return identity, lock, nil
}

// lockDirectory locks the data directory, and returns its entries as they were before the lock file was created.
func lockDirectory(h host.Host) ([]string, io.Closer, error) {
	names, err := h.Disk.List("")
	if err != nil {
		return nil, nil, fmt.Errorf("list the data directory: %w", err)
	}
	lock, err := h.Disk.Lock(LockName)
	if errors.Is(err, host.ErrLocked) {
		return nil, nil, inUse(err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("lock the data directory: %w", err)
	}
	return names, lock, nil
}

func inUse(err error) error {
	return fmt.Errorf("the data directory is in use by another process: stop that process, or use a different directory (%w)",
		err)
}

// CheckEmpty returns an error if a directory without a meta file contains anything but the volume's own entries and
// the leftovers of an interrupted first start, or if its WAL directory is not empty.
func CheckEmpty(h host.Host, dataDir string, names []string) error {
	for _, name := range names {
		if name != metaTemporary && name != host.WALName+"/" && !isLeftover(name) {
			return fmt.Errorf("the data directory has no file %q but contains %q, so it is not a Millrace data directory: "+
				"use an empty directory", MetaName, name)
		}
	}
	return checkNewWAL(h, dataDir, names)
}

// identify reads or creates the identity, validates it against the options, and durably increments the boot count.
func identify(h host.Host, o Options, names []string, pair *Pair) (Identity, error) {
	identity, err := ReadMeta(h.Disk)
	if errors.Is(err, host.ErrNotExist) {
		if err := CheckEmpty(h, o.DataDir, names); err != nil {
			return Identity{}, err
		}
		identity = Identity{Node: o.Node, Level: level.One}
		identity.Directory, err = NewID(h)
	}
	if identity.Node < 0 { // an earlier join ended before the cluster assigned a node id
		identity.Node = o.Node
	}
	switch {
	case err != nil:
		return Identity{}, err
	case identity.Level > o.Knows:
		return Identity{}, fmt.Errorf("the data directory is at feature level %d, but this release supports levels up to %d only: "+
			"use the release that wrote it, or a newer one", identity.Level, o.Knows)
	case identity.Node != o.Node:
		return Identity{}, fmt.Errorf("%w node %d, but this is node %d: "+
			"use the right directory or the right node id", ErrOtherOwner, identity.Node, o.Node)
	case o.ClusterID != "" && identity.Formed() && identity.ClusterID != o.ClusterID:
		return Identity{}, fmt.Errorf("%w cluster %s, not to %s: use the right directory",
			ErrOtherOwner, identity.ClusterID, o.ClusterID)
	case slices.Contains(names, RefusedCopyName):
		return Identity{}, errRefusedCopy(o.Node)
	case slices.Contains(names, RefusedRecoveryName):
		return Identity{}, RefusedRecoveryError(o.Node)
	case slices.Contains(names, SecondClusterName) && !o.Pinned:
		return Identity{}, SecondClusterError(identity.ClusterID)
	}
	if err := o.CheckPeers(&identity); err != nil {
		return Identity{}, err
	}
	// Check before the count rises, or refused starts would let an old copy catch up with the count that peers know.
	if err := pair.Check(&identity); err != nil {
		return Identity{}, err
	}
	if identity.NeedsMigration() {
		if err := o.migrate(h.Disk, &identity); err != nil {
			return Identity{}, err
		}
	}
	if err := useReserve(h.Disk, ReserveName, h.Log); err != nil {
		return Identity{}, err
	}
	if identity.Incarnation, err = NewID(h); err != nil {
		return Identity{}, err
	}
	if o.Alone && !identity.Formed() {
		if o.Pinned {
			return Identity{}, errEmptyDirectory(o.ClusterID)
		}
		if err := identity.CreateCluster(h, o.ClusterID, []catalog.Member{{Node: o.Node, Directory: identity.Directory}},
			o.Knows); err != nil {
			return Identity{}, err
		}
	}
	// The count must be durable before any peer sees it. Otherwise a start after a crash would repeat it with another
	// incarnation, and be rejected as a clone.
	identity.Boots++
	return identity, WriteMeta(h.Disk, identity)
}

// OpenGuest locks the directory and reads or creates its identity. The directory id is durable before the join request
// is sent: after a crash the node repeats the same request, and is not admitted twice.
func OpenGuest(h host.Host, node int32) (Identity, io.Closer, error) {
	names, lock, err := lockForStart(h)
	if err != nil {
		return Identity{}, nil, err
	}
	identity, err := ReadMeta(h.Disk)
	if errors.Is(err, host.ErrNotExist) {
		if err = CheckEmpty(h, Unnamed, names); err == nil {
			identity = Identity{Node: node, Level: level.One}
			identity.Directory, err = NewID(h)
		}
	}
	switch {
	case err != nil:
	case identity.Formed() && node >= 0 && identity.Node != node:
		err = fmt.Errorf("%w node %d, but this is node %d: use the right directory or the right node id",
			ErrOtherOwner, identity.Node, node)
	case !identity.Formed():
		identity.Node = node
		identity.Boots++ // so that peers can tell a restarted guest from its previous process
		err = WriteMeta(h.Disk, identity)
	}
	if err != nil {
		return identity, lock, err
	}
	identity.Incarnation, err = NewID(h)
	return identity, lock, err
}

// ErrNoCluster is wrapped by the error of a pinned node that would have to create a cluster.
var ErrNoCluster = errors.New("a pinned broker never creates a cluster")

func errEmptyDirectory(cluster string) error {
	return fmt.Errorf("this broker is pinned to cluster %s, but its data directory is empty, and %w", cluster, ErrNoCluster)
}
