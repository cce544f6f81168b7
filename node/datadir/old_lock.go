package datadir

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"millrace/node/host"
)

// oldLockName is the lock of releases up to 0.3.0 on macOS and Windows. They never removed it, so it does not tell whether
// such a broker is running.
const oldLockName = "lock.held"

// lockForStart is lockDirectory for a broker, which warns of an old lock once.
func lockForStart(h host.Host) ([]string, io.Closer, error) {
	names, lock, err := lockDirectory(h)
	if err == nil && slices.Contains(names, oldLockName) {
		h.Log.Warn("removing the lock file of an older release; if that broker is still running on this data directory, stop both now",
			"file", oldLockName)
		_ = h.Disk.Remove(oldLockName) // if it stays, the next start warns again
	}
	return names, lock, err
}

// LockOffline is lockDirectory for a command on a stopped broker. It refuses an old lock, because a warning would come too
// late: moving the WAL of a running broker loses the records that it acknowledges afterwards.
func LockOffline(h host.Host) ([]string, io.Closer, error) {
	names, lock, err := lockDirectory(h)
	if err == nil && slices.Contains(names, oldLockName) {
		refusal := fmt.Errorf("a broker of an older release may be running on the data directory: stop it, remove its file %s, and try again", oldLockName)
		return nil, nil, errors.Join(refusal, lock.Close())
	}
	return names, lock, err
}
