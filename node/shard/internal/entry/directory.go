package entry

import (
	"iter"
	"strconv"
	"strings"

	"millrace/internal/base/sections"
	"millrace/partition"
	"millrace/wal"
)

// PartitionsDir is the parent directory of all partition directories.
const PartitionsDir = "partitions"

// SparesDir holds the files of deleted segments for reuse. It is named like the directory of a partition that cannot
// exist, so every release deletes it at startup as an orphan.
const SparesDir = PartitionsDir + "/ffffffffffffffffffffffffffffffff-0"

// Directories returns the directory names, below PartitionsDir, of the partitions in a recovered shard's checkpoint.
func Directories(recovered wal.RecoveredShard) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, state := range recovered.State {
			name, ok := strings.CutPrefix(state.Key, statePartition)
			if !ok {
				continue
			}
			if f := (sections.Fields{Left: state.Value}); f.Byte() == movedVersion { // only this version has a home
				f.Signed()
				name = DirectoryName(name, f.Unsigned())
			}
			if !yield(name) {
				return
			}
		}
	}
}

// DirectoryName returns the name of a partition's directory: its ID, followed by its PartitionMeta.Home if it migrated
// into the shard.
func DirectoryName(id string, home uint64) string {
	if home == 0 {
		return id
	}
	return id + "." + strconv.FormatUint(home, 16)
}

// ParseDirectory returns the partition and its PartitionMeta.Home in the name of a partition's directory.
func ParseDirectory(name string) (id partition.ID, home uint64, ok bool) {
	prefix, suffix, _ := strings.Cut(name, ".")
	id, ok = partition.ParseID(prefix)
	home, _ = strconv.ParseUint(suffix, 16, 64) // the comparison below rejects an invalid suffix
	return id, home, ok && DirectoryName(prefix, home) == name
}

// PartitionDir returns the directory of a partition's files.
func PartitionDir(id partition.ID, home uint64) string {
	return PartitionsDir + "/" + DirectoryName(id.String(), home)
}
