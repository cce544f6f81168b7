package hosted

import (
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// Manifests returns the manifest of each hosted partition, with its queues and an immutable image of its producers.
func (s *Partitions) Manifests() []entry.SnapshotPartition {
	var list []entry.SnapshotPartition
	for p := range s.all {
		m, producers := p.log.ManifestImage()
		m.Queues = s.queues.of(p.id)
		list = append(list, entry.SnapshotPartition{PartitionMeta: p.PartitionMeta, Manifest: m, Image: &producers})
	}
	return list
}

// Install replaces the partitions' state by that of a snapshot at index, and returns the state records to write to the
// WAL. Publish and FindHoles must follow.
func (s *Partitions) Install(index uint64, manifests []entry.SnapshotPartition) ([]wal.State, error) {
	var state []wal.State
	s.droppedEarly = nil
	listed := make(map[partition.ID]bool, len(manifests))
	for i := range manifests {
		p := &manifests[i]
		listed[p.ID] = true
		hosted, err := s.installOne(p)
		if err != nil {
			return nil, err
		}
		s.touch(hosted)
		s.queues.set(p.ID, p.Queues)
		image := partition.ImageOf(hosted.log.Record(), hosted.log.Producers().Image())
		update := s.chainOf(p.ID).Next(image, s.o.level(), s.wholeBytes)
		state = p.AppendRecords(state, p.ID, update)
	}
	for p := range s.all {
		if !listed[p.id] {
			state = s.appendDeletions(state, p.id)
			s.drop(p)
		}
	}
	state = s.queues.capture().appendRecords(state)
	for _, p := range s.dropped {
		s.noteHoles(p)
	}
	s.staging.replayed = min(s.staging.replayed, index)
	return state, nil
}

func (s *Partitions) installOne(p *entry.SnapshotPartition) (*hostedPartition, error) {
	hosted := s.byID[p.ID]
	if hosted != nil && hosted.Home != p.Home { // it migrated out and back in, so the local copy is obsolete
		s.drop(hosted)
		hosted = nil
	}
	if hosted == nil {
		log, err := partition.Install(s.o.Partitions, s.leftovers(p.ID, p.Home), p.Manifest)
		if err != nil {
			return nil, err
		}
		hosted = &hostedPartition{id: p.ID, log: log, PartitionMeta: p.PartitionMeta}
		s.add(hosted)
	} else {
		hosted.log.ClearStaged()
		hosted.staging.last = 0 // the snapshot discards the WAL entries that refer to staged batches
		if err := hosted.log.Install(p.Manifest, false); err != nil {
			return nil, err
		}
	}
	if hosted.PartitionMeta != p.PartitionMeta {
		hosted.PartitionMeta = p.PartitionMeta
		s.updatePlace(hosted)
	}
	return hosted, nil
}
