package buckets

import (
	"maps"
	"slices"
	"strings"

	"millrace/partition/remote"
)

// checkedManifests is how many of the last backup numbers checkManifestsListed tries.
const checkedManifests = 100

// recordedNames are the objects that a listing of the whole bucket should have, and whether it has shown each.
type recordedNames map[string]bool

// expectedRecords returns what the cluster metadata names.
func expectedRecords(k *Bucket, x *explanations) recordedNames {
	names := recordedNames{claimName(k.Claim(x.image).Number): false}
	for _, kept := range x.backups.Kept {
		names[ManifestName(kept.Number)] = false
	}
	return names
}

// add notes a listed object. A list or a tiered extent implies the description of its topic.
func (r recordedNames) add(name string, kind objectKind) {
	if kind == description || (kind == extentPart && strings.HasPrefix(name, remote.Topics)) {
		topic := TopicObject(PartitionOf(name).Topic)
		r[topic] = r[topic] || name == topic
	} else if _, expected := r[name]; expected {
		r[name] = true
	}
}

func (r recordedNames) unseen() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(name string) bool { return r[name] })
}

// checkManifestsListed tries the gaps in the numbers of backups. Only a listing shows those of another cluster, and the
// objects of one that it omits would pass for orphans.
func (k *Bucket) checkManifestsListed(x *explanations) error {
	last := x.backups.Begun
	for name := range x.pins.Deleted { //host:ordered it finds a maximum
		last = max(last, BackupNumber(name))
	}
	var gaps []string
	for number := max(last-checkedManifests, 1); number <= last+1; number++ {
		if _, read := x.pins.Deleted[ManifestName(number)]; !read {
			gaps = append(gaps, ManifestName(number))
		}
	}
	_, err := k.CheckUnlisted(Manifests, gaps)
	return err
}
