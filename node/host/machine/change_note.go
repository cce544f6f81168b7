package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	systemfiles "millrace/internal/storage/volume"
	"millrace/internal/system/osfile"
)

// changeNote is a file in a directory that has taken the place of a broker's own. Without it, the next start could not tell
// an empty volume that hides the data from a new disk, nor a copy from the original.
const changeNote = "directory-changed"

// leaveNote writes a changeNote to where the path of dir leads now. It is best effort, since the broker may not be allowed
// to write there.
func leaveNote(dir *directory, remounted bool, change error) {
	if id, err := identify(dir.path); err == nil && dir.is(id) {
		return // the original is back
	}
	// After a rename the path stays free, so that the directory can be renamed back.
	if remounted && makeDataDir(dir.path) != nil {
		return
	}
	f, err := osfile.Open(filepath.Join(dir.path, changeNote), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return
	}
	_, _ = fmt.Fprintf(f, "A Millrace broker stopped at %s: %v\n", time.Now().UTC().Format(time.RFC3339), change)
	_ = errors.Join(f.Sync(), f.Close(), syncDir(dir.path))
}

// refuseNoted returns an error if a directory has a changeNote.
func refuseNoted(dir string) error {
	note := filepath.Join(dir, changeNote)
	if _, err := os.Lstat(note); err != nil {
		return nil
	}
	if hasOwnFiles(dir) {
		return fmt.Errorf("%s took the place of a running broker's directory, and has files of its own, so copy nothing into it: "+
			"if it is the real volume, mounted after the broker had started without it, delete only %s; "+
			"if it is a copy, it lacks acknowledged records, so put the original back (see docs/disks.md)", dir, note)
	}
	return fmt.Errorf("%s took the place of a running broker's directory, and has nothing but %s: unmount the volume that hides "+
		"the original, mount the one that was detached, or undo the rename (see docs/disks.md)", dir, changeNote)
}

// hasOwnFiles reports whether a directory may have more than a changeNote.
func hasOwnFiles(dir string) bool {
	entries, err := os.ReadDir(dir)
	return err != nil || slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		return e.Name() != changeNote && !systemfiles.IsSystemEntry(e.Name())
	})
}
