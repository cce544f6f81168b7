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

var (
	// deletedPrefixes begin the names that NFS, FUSE and SMB give to deleted files that are still open.
	deletedPrefixes = []string{".nfs", ".fuse_hidden", ".smbdelete", ".__smb"}
	// serviceDirectories have the snapshots or indexes of a file server.
	serviceDirectories = []string{".snapshot", ".snapshots", ".snap", ".zfs", "~snapshot", "#snapshot", "@eaDir"}
)

// IsFileSystemData reports whether a base name is one that a file system itself may put into any directory.
func IsFileSystemData(name string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return slices.ContainsFunc(deletedPrefixes, begins) || slices.Contains(serviceDirectories, name)
}
