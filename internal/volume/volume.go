// Package volume recognizes what file systems and tools put into an otherwise empty directory.
package volume

import (
	"slices"
	"strings"
)

// systemNames are those of ext4, Windows, and the snapshots, recycle bins and indexes of file servers.
var systemNames = []string{
	"lost+found", "System Volume Information", "$RECYCLE.BIN", "Thumbs.db", "desktop.ini", "~snapshot", "#snapshot", "#recycle", "@eaDir",
}

// IsSystemEntry reports whether a directory with this entry still counts as empty. That is so for hidden ones, such as .snapshot,
// .zfs and .gitkeep. The name may end in a slash.
func IsSystemEntry(name string) bool {
	return strings.HasPrefix(name, ".") || slices.Contains(systemNames, strings.TrimSuffix(name, "/"))
}
