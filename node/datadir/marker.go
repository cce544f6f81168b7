package datadir

import (
	"errors"
	"fmt"

	"millrace/node/host"
)

// CreateMarker durably creates an empty file in the data directory, unless it exists.
func CreateMarker(d host.Disk, name string) error {
	f, err := d.Create(name, 0, host.Mode{})
	if err == nil {
		err = f.Close()
	}
	if err == nil || errors.Is(err, host.ErrExist) {
		err = d.SyncDir("")
	}
	return err
}

// RemoveMarker durably removes a file from the data directory, if it exists.
func RemoveMarker(d host.Disk, name string) error {
	err := d.Remove(name)
	if err == nil {
		err = d.SyncDir("")
	}
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return fmt.Errorf("remove %q from the data directory: %w", name, err)
	}
	return nil
}

// ProbeName is the file that tests a disk. It is unlinked while it is open, so it is not part of the directory's format.
const ProbeName = "probe"

// ReplaceCommand is the command that declares a broker's directory lost, so that it can rejoin with an empty one.
const ReplaceCommand = "millrace broker replace"

// RefusedCopyName is an empty file that marks a data directory as rejected for being an old copy or a clone. It prevents
// further starts, which would raise the boot count until the directory passes checkBootCount.
//
// The boot count cannot tell an old copy from an original whose copy was started, so an operator must be able to remove
// the marker. That is why it is not a field of the meta file.
const RefusedCopyName = "refused-copy"

// errRefusedCopy returns the error of a start on a marked directory.
func errRefusedCopy(node int32) error {
	return fmt.Errorf("the cluster refused this data directory at an earlier start because it is an old copy or a clone, "+
		"which may lack acknowledged records: use the current directory, or run `%s %d` and start with an empty one; "+
		"only if this is the original, or all brokers were restored together, delete the file %q in it (see docs/identity.md)",
		ReplaceCommand, node, RefusedCopyName)
}

// MarkRefusedCopy creates the marker durably. Call it before failing the node, or the process may exit without it.
func MarkRefusedCopy(h host.Host) {
	if err := CreateMarker(h.Disk, RefusedCopyName); err != nil {
		h.Log.Error("cannot mark the data directory as a refused copy; do not start it again", "error", err)
	}
}

// UnmarkRefusedCopy removes the marker durably, if there is one.
func UnmarkRefusedCopy(d host.Disk) error { return RemoveMarker(d, RefusedCopyName) }

// RefusedRecoveryName is an empty file that marks a data directory whose recovered metadata a working quorum has refused.
// It prevents further starts, each of which would serve old metadata for a moment, and might find the quorum down.
const RefusedRecoveryName = "refused-recovery"

// ErrRefusedRecovery means that a node must not run, because of the marker RefusedRecoveryName.
var ErrRefusedRecovery = errors.New("the metadata in this data directory comes from `millrace recover controllers`, " +
	"and a working controller quorum has refused it")

// RefusedRecoveryError returns the error with which a marked node stops, or does not start.
func RefusedRecoveryError(node int32) error {
	return fmt.Errorf("%w: keep the directory, run `%s %d` on that cluster, and start with an empty one; "+
		"only if that quorum is stopped for good, delete the file %q instead (see docs/recovering.md)",
		ErrRefusedRecovery, ReplaceCommand, node, RefusedRecoveryName)
}

// FoundedAtName is the file with the peer address at which a single node has created its cluster. It exists until a
// second broker joins.
const FoundedAtName = "founded-at"

// SecondClusterName is an empty file that marks a cluster at whose address another cluster has expected a member. It
// prevents further starts, each of which would acknowledge records until that cluster dials again.
const SecondClusterName = "second-cluster"

// ErrSecondCluster means that a node must not run, because of the marker SecondClusterName.
var ErrSecondCluster = errors.New("this broker has created a second cluster on an empty data directory")

// SecondClusterError returns the error with which a marked node stops, or does not start.
func SecondClusterError(cluster string) error {
	return fmt.Errorf("%w: mount its volume; to save the records of this directory, or if the other cluster is "+
		"mistaken, start it with --cluster-id %s (see docs/identity.md)", ErrSecondCluster, cluster)
}
