// Package walplace finds the write-ahead log of a data directory on this machine, and keeps a copy of a data directory
// away from the WAL of its original.
package walplace

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/host/machine"
)

// Recorded returns where a data directory last had its WAL. It is the zero value if the directory does not exist.
func Recorded(dataDir string) (datadir.WALPlace, error) {
	if _, err := os.Stat(dataDir); errors.Is(err, fs.ErrNotExist) {
		return datadir.WALPlace{}, nil
	}
	h, release, err := machine.New(machine.Options{Dir: dataDir, ReadOnly: true})
	if err != nil {
		return datadir.WALPlace{}, err
	}
	defer release()
	return datadir.ReadWALPlace(h.Disk)
}

// Path returns the directory that a value of wal.dir stands for.
func Path(dataDir, walDir string) string { return cmp.Or(walDir, filepath.Join(dataDir, host.WALName)) }

// Find returns the value of wal.dir for a command on a stopped broker: given, or else the recorded one. writes is whether
// the command changes the WAL.
func Find(dataDir, given string, writes bool) (string, error) {
	place, err := Recorded(dataDir)
	if err != nil {
		return "", err
	}
	walDir := cmp.Or(given, place.WALDir)
	if writes {
		err = RefuseCopy(dataDir, walDir)
	}
	return walDir, err
}

// RefuseCopy returns an error if dataDir is a copy of a data directory that still exists and has its WAL in walDir. A
// directory that was renamed or mounted elsewhere passes.
func RefuseCopy(dataDir, walDir string) error {
	place, err := Recorded(dataDir)
	if err != nil || place.DataDir == "" || machine.SameDirectory(place.DataDir, dataDir) {
		return err
	}
	original, err := Recorded(place.DataDir)
	if err != nil || original.DataDir == "" {
		return nil // nothing shows that the original still exists, and the pairing files reject whichever side falls behind
	}
	shared := Path(place.DataDir, original.WALDir)
	if !machine.SameDirectory(shared, Path(dataDir, walDir)) {
		return nil
	}
	return fmt.Errorf("%w: %s is a copy of %s, whose WAL is in %s, and the original could not start again once the copy had used it: "+
		"copy the WAL too and give its path with --wal-dir, or rename the original if the copy replaces it",
		datadir.ErrWALForeign, dataDir, place.DataDir, shared)
}

// RefuseOtherDataDir returns an error if walDir, which need not exist, lies in a data directory other than dataDir. That
// broker would take the files for its own, or lose them with its directory.
func RefuseOtherDataDir(dataDir, walDir string) error {
	dir, err := filepath.Abs(walDir)
	if err != nil {
		return err
	}
	places := []string{dir}
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		places = append(places, target)
	}
	for _, dir := range places {
		for ; dir != filepath.Dir(dir) && !machine.SameDirectory(dir, dataDir); dir = filepath.Dir(dir) {
			if isDataDir(dir) {
				return fmt.Errorf("%w: %s is in %s, the data directory of another broker: choose a directory outside it",
					datadir.ErrWALForeign, walDir, dir)
			}
		}
	}
	return nil
}

func isDataDir(dir string) bool {
	_, noMeta := os.Stat(filepath.Join(dir, "meta"))
	_, noPartitions := os.Stat(filepath.Join(dir, "partitions"))
	return noMeta == nil && noPartitions == nil
}
