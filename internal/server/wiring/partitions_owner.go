package wiring

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"millrace/internal/system/osfile"
	"millrace/node/datadir"
	"millrace/node/host"
)

// ownerName is the file in partitionsDir that names its cluster and data directory. The brokers of one cluster give
// their partition directories the same names, so recovery would truncate or delete those of another broker.
const ownerName = ".owner"

func ownerText(of datadir.Identity) string { return fmt.Sprintln(of.ClusterID, of.Directory) }

// checkPartitionsOwner refuses a start on the partitions of another broker of the same cluster. Those of another
// cluster have unknown topics, which the broker leaves alone.
func checkPartitionsOwner(dir string, d host.Disk) error {
	path := filepath.Join(dir, partitionsDir, ownerName)
	owner, readErr := os.ReadFile(path)
	identity, metaErr := datadir.ReadMeta(d)
	if readErr != nil || metaErr != nil { // there is nothing to compare, or the start reports the error
		return nil
	}
	if !strings.HasPrefix(string(owner), identity.ClusterID+" ") || string(owner) == ownerText(identity) {
		return nil
	}
	return fmt.Errorf("%s has the partitions of another broker of this cluster: mount the right volume; only if they "+
		"are not needed, delete %s, after which this broker deletes or overwrites them (see docs/disks.md)",
		filepath.Dir(path), path)
}

// recordPartitionsOwner writes what checkPartitionsOwner expects, unless that exists.
func recordPartitionsOwner(dir string, d host.Disk) error {
	identity, err := datadir.ReadMeta(d)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, partitionsDir, ownerName)
	if owner, _ := os.ReadFile(path); string(owner) == ownerText(identity) { // an unreadable file is replaced
		return nil
	}
	return osfile.ReplaceDurably(path, []byte(ownerText(identity)))
}
