package buckets

import (
	"maps"
	"slices"
	"strings"

	"millrace/partition/remote"
)

// recordedNames are the objects that a listing of the whole bucket should have, and whether it has shown each.
type recordedNames map[string]bool

// expectedRecords returns what the cluster metadata names.
func expectedRecords(k *Bucket, x *explanations) recordedNames {
	names := recordedNames{claimName(k.Claim(x.image).Number): false}
	for _, kept := range x.backups.Kept {
		names[ManifestName(kept.Number)] = false
	}
	for _, t := range x.image.Topics.All {
		if IsTiered(t) && k == k.service.Tier {
			names[TopicObject(t.ID)] = false
		}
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
