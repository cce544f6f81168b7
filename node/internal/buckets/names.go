package buckets

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"millrace/node/catalog"
	"millrace/node/relay"
	"millrace/partition"
	"millrace/partition/remote"
)

const (
	// Lists is the area in which leaders publish the remote lists of their partitions.
	Lists = "lists/"
	// DeletedBackups is the area of the markers that hide a backup's manifest and reserve its number.
	DeletedBackups = "deleted-backups/"
)

// TopicObject is the name of the object that describes a tiered topic.
func TopicObject(id catalog.ID) string { return remote.TopicDir(remote.Topics, id) + "topic" }

// ListObject is the name of the list that a partition's leaders publish under a claim. A restored cluster has its own,
// so the lost cluster's can still serve another restore.
func ListObject(id partition.ID, c Claim) string {
	return fmt.Sprintf("%s%06d-%s", ListPrefix(id), c.Number, c.Token)
}

// ListGeneration is the name of a list after it has moved to a new object a number of times. Later ones sort later.
func ListGeneration(id partition.ID, c Claim, generation int64) string {
	if generation == 0 {
		return ListObject(id, c)
	}
	return fmt.Sprintf("%s.%08d", ListObject(id, c), generation)
}

// FirstGeneration returns the ListObject for the name of any generation.
func FirstGeneration(name string) string {
	first, _, _ := strings.Cut(name, ".")
	return first
}

// ListPrefix is the prefix of all published lists of a partition.
func ListPrefix(id partition.ID) string { return remote.Dir(Lists, id.Topic, id.Index) + "list-" }

// DeletedName is the name of the marker of a deleted backup.
func DeletedName(number int32) string { return fmt.Sprintf("%s%010d", DeletedBackups, number) }

// BackupNumber returns the number in the name of a manifest or a marker, or 0 for any other name.
func BackupNumber(name string) int32 {
	_, digits, _ := strings.Cut(name, "/")
	parsed, _ := strconv.ParseUint(digits, 10, 30)
	if n := int32(parsed); name == ManifestName(n) || name == DeletedName(n) {
		return n
	}
	return 0
}

func isManifest(name string) bool {
	return strings.HasPrefix(name, Manifests) && BackupNumber(name) > 0
}

// objectKind is what a name says about its object.
type objectKind int

const (
	// foreign objects have names that Millrace never uses. Nothing deletes them.
	foreign objectKind = iota
	// bookkeeping objects are small and stay: claims, heartbeats, markers, and what an interrupted test has left. Package
	// relay deletes its own.
	bookkeeping
	extentPart
	// description is a topic's object or a published list.
	description
	manifest
	decisionRecord
)

func kindOf(name string) objectKind {
	area := name[:strings.Index(name, "/")+1]
	id := PartitionOf(name)
	dir, _, _, isPart := remote.ParseObject(name)
	switch {
	case isPart && (area == remote.Topics || area == remote.Copies) && dir == remote.Dir(area, id.Topic, id.Index):
		return extentPart
	case name == TopicObject(id.Topic) || strings.HasPrefix(name, ListPrefix(id)):
		return description
	case isManifest(name):
		return manifest
	case area == deletions:
		if _, ok := decidedAt(name); ok {
			return decisionRecord
		}
	case slices.Contains([]string{claims, heartbeats, DeletedBackups, probes, relay.Prefix}, area):
		return bookkeeping
	}
	return foreign
}

// PartitionOf returns the topic and the partition in a name, as far as it has them.
func PartitionOf(name string) (id partition.ID) {
	if fields := strings.Split(name, "/"); len(fields) > 2 {
		topic, _ := hex.DecodeString(fields[1])
		index, _ := strconv.ParseUint(fields[2], 10, 31)
		copy(id.Topic[:], topic)
		id.Index = int32(index)
	}
	return id
}
