package machine

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"millrace/internal/osfile"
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
	return fmt.Errorf("%s took the place of a running broker's directory, so it lacks the records that this broker acknowledged: "+
		"unmount the volume that hides the original, mount the one that was detached, or undo the rename; "+
		"if instead this is the real volume, mounted late, and the broker had started empty without it, "+
		"copy nothing onto it and delete only %s (see docs/disks.md)", dir, note)
}
