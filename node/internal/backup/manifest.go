package backup

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/sections"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/internal/tiering"
	"millrace/partition"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// The versions of a manifest.
const (
	// versionUnnamed is that of feature level 6. It has no cut, and does not name tiered extents.
	versionUnnamed = 1
	versionNamed   = 2
)

// manifest describes a backup. The zero value stands for none.
type manifest struct {
	Version int            `json:"version"`
	Cluster string         `json:"cluster"`
	Number  int32          `json:"number"`
	Time    time.Time      `json:"time"`
	Topics  []*storedTopic `json:"topics"`
	// Settings are an encoded catalog.RestoreRecords. With a Nonce they are sealed by AES-256-GCM.
	Settings []byte `json:"settings"`
	Nonce    []byte `json:"nonce,omitempty"`

	// The rest exists since versionNamed. Claim is that of the bucket of tiered storage, if there was one.
	Claim buckets.Claim `json:"claim,omitzero"`
	// OwnBucket means that the backup was made into backup.storage.url.
	OwnBucket bool `json:"ownBucket,omitempty"`
	// Quick means that the objects that the bucket already had were listed, but not read.
	Quick bool `json:"quick,omitempty"`
	// Unsettled means that a transaction may be committed in only some of its partitions.
	Unsettled bool `json:"unsettled,omitempty"`
}

type storedTopic struct {
	tiering.Topic
	// Stored has an entry for each partition that existed at the backup.
	Stored []storedPartition `json:"stored"`

	// The rest belongs to a run. The slices are by partition.
	reports []PartitionReport
	plans   []*plan
	// target is the id under which the topic is restored.
	target catalog.ID
	// live is the topic's description in the bucket of tiered storage, if a restore adds newer uploads from there.
	live *tiering.Topic
}

func (t *storedTopic) partition(index int32) partition.ID {
	return partition.ID{Topic: t.ID, Index: index}
}

// stored returns the zero value for a partition that is newer than the backup.
func (t *storedTopic) stored(index int32) storedPartition {
	if t == nil || int(index) >= len(t.Stored) {
		return storedPartition{}
	}
	return t.Stored[index]
}

// storedPartition is a partition at the time of a backup.
type storedPartition struct {
	// Start <= Tiered <= End. Tiered extents have the offsets up to Tiered, and Copies the rest.
	Start  int64           `json:"start"`
	Tiered int64           `json:"tiered"`
	End    int64           `json:"end"`
	Copies []remote.Extent `json:"copies,omitempty"`
	// LastEpoch is the leader epoch of the last record, or -1 if the copies cannot be continued. LeaderEpoch is the partition's.
	LastEpoch   int32 `json:"lastEpoch"`
	LeaderEpoch int32 `json:"leaderEpoch"`
	// Queues is an encoded queue.Set.
	Queues []byte `json:"queues,omitempty"`

	// The rest exists since versionNamed. Extents is the encoded remote.List of the tiered extents.
	Extents []byte `json:"extents,omitempty"`
	// Failure says why records are missing. The other fields may then be those of the previous backup.
	Failure string `json:"failure,omitempty"`
	// History is the partition's up to End, since feature level 8. It is zero if none is recorded.
	History history.History `json:"history,omitzero"`
}

func (p *storedPartition) history() history.History {
	if p.History.Recorded() {
		return p.History
	}
	return history.Unrecorded(p.End)
}

// recordedOnly returns the zero value for a history without IDs, so that JSON omits it.
func recordedOnly(h history.History) history.History {
	if h.Recorded() {
		return h
	}
	return history.History{}
}

// extents returns the tiered extents and the copies. A list of tiered ones that is malformed counts as empty.
func (p *storedPartition) extents() []remote.Extent {
	tiered, _ := decodeExtents(p.Extents)
	return append(tiered, p.Copies...)
}

// decodeExtents reads an encoded remote.List, which may be empty.
func decodeExtents(b []byte) ([]remote.Extent, error) {
	if len(b) == 0 {
		return nil, nil
	}
	f := sections.Fields{Left: b}
	list := remote.DecodeList(&f)
	if !f.Whole() {
		return nil, remote.ErrCorrupt
	}
	return list.All(), nil
}

// topic returns the topic with a name, or nil.
func (m *manifest) topic(name string) *storedTopic {
	for _, t := range m.Topics {
		if t.Name == name {
			return t
		}
	}
	return nil
}

// eachStored visits the partitions that existed at the backup.
func (m *manifest) eachStored(visit func(t *storedTopic, index int32)) {
	for _, t := range m.Topics {
		for index := range t.Stored {
			visit(t, int32(index))
		}
	}
}

// eachExtent visits the extents that a manifest names.
func (m *manifest) eachExtent(visit func(area, dir string, e *remote.Extent)) error {
	for _, t := range m.Topics {
		for index, p := range t.Stored {
			tiered, err := decodeExtents(p.Extents)
			if err != nil {
				return err
			}
			for i := range tiered {
				visit(remote.Topics, remote.Dir(remote.Topics, t.ID, int32(index)), &tiered[i])
			}
			for i := range p.Copies {
				visit(remote.Copies, remote.Dir(remote.Copies, t.ID, int32(index)), &p.Copies[i])
			}
		}
	}
	return nil
}

// failures returns why a backup is partial. It is empty for a complete one.
func (m *manifest) failures() (all []string) {
	for _, t := range m.Topics {
		for index, p := range t.Stored {
			if p.Failure != "" {
				all = append(all, fmt.Sprintf("%s-%d was not backed up in full: %s", t.Name, index, p.Failure))
			}
		}
	}
	if m.Unsettled {
		all = append(all, "a commit was stuck or a transaction coordinator offline, so a transaction may be partial")
	}
	return all
}

func readManifest(r remote.Reader, number int32, size int64) (*manifest, error) {
	m, name := new(manifest), buckets.ManifestName(number)
	if err := remote.Confirm(func() error { return r.GetJSON(name, size, m) }); err != nil {
		return nil, fmt.Errorf("the manifest of backup %d: %w", number, err)
	}
	if m.Version > versionNamed {
		return nil, buckets.Refusef("%s was written by a newer release", name)
	}
	malformed := func(t *storedTopic) bool { return t == nil || t.Partitions < 1 || int(t.Partitions) > len(t.Stored) }
	if m.Number != number || slices.ContainsFunc(m.Topics, malformed) {
		return nil, fmt.Errorf("%s: %w", name, remote.ErrCorrupt)
	}
	return m, nil
}
