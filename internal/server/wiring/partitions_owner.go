package wiring

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"millrace/internal/system/osfile"
	"millrace/node/datadir"
	"millrace/node/host"
)

// ownerPrefix begins the name of an empty file in partitionsDir, which continues with the ids of the cluster and of the
// data directory that the partitions belong to. Partitions that are copied in bring their own such file.
const ownerPrefix = ".owner."

func clusterOwners(of datadir.Identity) string { return ownerPrefix + of.ClusterID + "." }

func ownerName(of datadir.Identity) string { return clusterOwners(of) + of.Directory.String() }

// checkPartitionsOwner refuses a start on another broker's partitions, where this one would miss its own records and
// leave new ones. Those of another cluster may lie beside its own, since it leaves unknown topics alone. Those of the
// same cluster have known names, so recovery would truncate or delete them.
func checkPartitionsOwner(dir string, d host.Disk) error {
	partitions := filepath.Join(dir, partitionsDir)
	entries, listErr := os.ReadDir(partitions)
	identity, metaErr := datadir.ReadMeta(d)
	if listErr != nil || metaErr != nil { // there is nothing to compare, or the start reports the error
		return nil
	}
	own := ownerName(identity)
	hasOwn := slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() == own })
	for _, e := range entries {
		isOther := strings.HasPrefix(e.Name(), ownerPrefix) && e.Name() != own
		if isOther && (!hasOwn || strings.HasPrefix(e.Name(), clusterOwners(identity))) {
			return fmt.Errorf("%s has the partitions of another broker: mount the right volume; only if they are not "+
				"needed, delete %s, after which this broker may delete or overwrite them (see docs/disks.md)",
				partitions, filepath.Join(partitions, e.Name()))
		}
	}
	return nil
}

// recordPartitionsOwner writes what checkPartitionsOwner expects, unless that exists.
func recordPartitionsOwner(dir string, d host.Disk) error {
	identity, err := datadir.ReadMeta(d)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, partitionsDir, ownerName(identity))
	if exists(path) {
		return nil
	}
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		return err
	}
	return osfile.SyncDir(filepath.Dir(path))
}
