package shard

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/limits"
	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/partition"
	"millrace/wal"
)

// hostedPartition is a partition that this replica hosts.
type hostedPartition struct {
	id  partition.ID
	log *partition.Log
	partitionMeta
	// sealing is set on a leader that has admitted the partition's seal but not applied it. settledAt is when a
	// migration into this shard completed, or zero if none has since startup.
	sealing   bool
	settledAt host.Instant
	// sealedAt is when this replica applied the seal, or zero. firstEnd is Lack.FirstEnd.
	sealedAt host.Instant
	firstEnd int64
	// changed and touched record membership in the lists of those names in partitions. dropped is set once the
	// partition is removed.
	changed, touched, dropped bool
	// incomplete is set while the partition is counted in partitions.incomplete.
	incomplete bool
	// unrepairable are the offsets that every replica lacks. onlyUnrepairable is Place.Unrepairable.
	unrepairable     holes.Set
	onlyUnrepairable bool
	settings         Settings
	admission        admission
	staging          partitionStaging
	// producers is this partition's contribution to partitions.producerEntries.
	producers int
	// charged is its share of Options.State, and decoded its share of the decoded producers there.
	charged stateCharge
	decoded int
	// ends is valid on a serving leader.
	ends recentEnds
	// orphan is set if the partition was dropped, but its files may be kept.
	orphan *Orphan
}

// partitions holds a shard's hosted partitions, the directory that is published to readers, and the changes that the
// next checkpoint must capture.
type partitions struct {
	o     *Options
	tasks host.Tasks

	byID map[partition.ID]*hostedPartition // iterate over order instead, for determinism
	// order lists the partitions in the order in which they were added. A dropped one leaves a nil element; vacant
	// counts those.
	order  []*hostedPartition
	vacant int
	// settings has the topic settings from the catalog. They may arrive before the partition is created.
	settings map[partition.ID]Settings
	// incomplete is the number of partitions that lack records, excluding those that are migrating in.
	incomplete int
	// unrepairableChanged is set if saveUnrepairable has work to do.
	unrepairableChanged bool
	// freed is the index of the last entry that may have freed disk space.
	freed uint64
	// producerEntries counts the producers of all partitions.
	producerEntries *host.Counter

	// directory is the next version of the partition map for readers. unpublished is set if it has changed since it was
	// last published.
	directory   directory
	unpublished bool
	// migrating is the subset of directory that is migrating into or out of the shard.
	migrating directory
	// touched are the partitions that are changed by the entries being applied.
	touched []*hostedPartition
	// changed lists the partitions that the next checkpoint captures, and dropped those whose state records it deletes.
	changed, dropped []*hostedPartition
	// chains describes the stored checkpoint of each partition. From a capture to its installation, the checkpointer's
	// task uses the chains of the captured ones. wholeBytes caches limits.WholeCheckpointBytes.
	chains     map[partition.ID]*partition.CheckpointChain
	wholeBytes int
	// droppedEarly lists the partitions that were dropped for a snapshot that is not installed yet.
	droppedEarly []partition.ID
	// lastCaptured lists the partitions of the last capture. Those still unchanged at the next one release their write
	// buffers.
	lastCaptured []*hostedPartition
	staging      shardStaging
	queues       queues
	// sealsInFlight counts the seals that this leader has admitted but not applied.
	sealsInFlight int
	// loaded is what another task has read for the entries being applied. It is empty between events.
	loaded diskReads
}

func newPartitions(o *Options, tasks host.Tasks) *partitions {
	return &partitions{
		o: o, tasks: tasks, byID: map[partition.ID]*hostedPartition{}, settings: map[partition.ID]Settings{},
		producerEntries: host.NewCounter(tasks), chains: map[partition.ID]*partition.CheckpointChain{},
		wholeBytes: limits.WholeCheckpointBytes.On(host.Host{Tasks: tasks}),
	}
}

// all iterates over the partitions in the order in which they were added. visit may drop partitions already visited.
func (s *partitions) all(visit func(*hostedPartition) bool) {
	for _, p := range s.order {
		if p != nil && !visit(p) {
			return
		}
	}
}

// configure changes the settings of a partition.
func (s *partitions) configure(id partition.ID, c Settings) {
	s.settings[id] = c
	if p := s.byID[id]; p != nil {
		p.settings = c
	}
}

// open opens the partitions and queues in a checkpoint's state records.
func (s *partitions) open(state []wal.State) error {
	s.unpublished = true
	if err := s.queues.open(state); err != nil {
		return err
	}
	for _, record := range state {
		if !strings.HasPrefix(record.Key, statePartition) {
			continue
		}
		r, err := decodePartition(record, state)
		if err != nil {
			return err
		}
		log, err := partition.Open(s.o.Partitions, partitionDir(r.ID, r.home), r.Checkpoint)
		if err != nil {
			return fmt.Errorf("open partition %s: %w", r.ID, err)
		}
		r.chain.Resume(log)
		s.chains[r.ID] = r.chain
		p := &hostedPartition{id: r.ID, log: log, partitionMeta: r.partitionMeta}
		s.add(p)
		if log.Dirty() { // Open found a difference from the checkpoint, such as a missing file
			s.change(p)
		}
	}
	return nil
}

// adopt creates an empty partition, unless it exists.
func (s *partitions) adopt(id partition.ID, base int32, term uint64) error {
	if s.byID[id] != nil {
		return nil
	}
	log, err := partition.Create(s.o.Partitions, partitionDir(id, 0), id, leaderEpoch(base, term))
	if err != nil {
		return err
	}
	p := &hostedPartition{id: id, log: log, base: base}
	s.add(p)
	s.touch(p)
	s.staging.noteCreated(p, s.o)
	return nil
}

// add registers a partition. Readers see it after the next publish.
func (s *partitions) add(p *hostedPartition) {
	p.settings = s.settings[p.id]
	p.firstEnd = p.log.End()
	s.byID[p.id] = p
	s.order = append(s.order, p)
	s.countProducers(p)
	s.directory = s.directory.Set(p.id, &Place{Traffic: newTraffic(s.tasks)})
	s.updatePlace(p)
}

// updatePlace updates the directory entry that readers will see for a partition.
func (s *partitions) updatePlace(p *hostedPartition) {
	previous, _ := s.directory.Get(p.id)
	current := &Place{
		Log: p.log, Traffic: previous.Traffic, Passage: p.migration, Home: p.home, base: p.base, sealing: p.sealing,
		Unrepairable: p.onlyUnrepairable, SealedAt: p.sealedAt,
	}
	s.directory = s.directory.Set(p.id, current)
	if p.migration.Stage == Open && !p.sealing {
		s.migrating = s.migrating.Delete(p.id)
	} else {
		s.migrating = s.migrating.Set(p.id, current)
	}
	s.unpublished = true
}

// drop removes a partition. Its files stay until a checkpoint that does not name it is durable. Every
// removal of a replica comes here, so that none bypasses the Keeper.
func (s *partitions) drop(p *hostedPartition) {
	p.dropped = true
	s.countProducers(p)
	p.staging.recent = false
	s.expireLarge(p)
	s.flushIfOrphaned(p)
	p.log.Drop()
	delete(s.byID, p.id)
	delete(s.settings, p.id)
	s.queues.set(p.id, nil)
	s.directory, s.migrating = s.directory.Delete(p.id), s.migrating.Delete(p.id)
	s.order[slices.Index(s.order, p)] = nil
	s.vacant++
	if s.vacant > 64 && s.vacant*2 > len(s.order) {
		// Clone, because the caller may be iterating over s.order.
		s.order = slices.DeleteFunc(slices.Clone(s.order), func(p *hostedPartition) bool { return p == nil })
		s.vacant = 0
	}
	s.dropped = append(s.dropped, p)
	s.unpublished = true
}

// touch marks a partition as modified by apply, so that it is published to readers and captured by the next checkpoint.
func (s *partitions) touch(p *hostedPartition) {
	if !p.touched {
		p.touched = true
		s.touched = append(s.touched, p)
	}
	s.change(p)
}

// change notes that the next checkpoint must capture a partition.
func (s *partitions) change(p *hostedPartition) {
	if !p.changed {
		p.changed = true
		s.changed = append(s.changed, p)
	}
}

// updateIncomplete updates p.incomplete and the count of incomplete partitions. It reports whether they changed.
func (s *partitions) updateIncomplete(p *hostedPartition) bool {
	s.updateUnrepairable(p)
	missing := !p.dropped && !p.migration.incoming() && p.awaitsRepair()
	if missing == p.incomplete {
		return false
	}
	p.incomplete = missing
	if missing {
		s.incomplete++
	} else {
		s.incomplete--
	}
	return true
}

// publishPlaces makes the current directory visible to readers, and wakes them if it has changed.
func (r *replica) publishPlaces() {
	s := r.partitions
	if !s.unpublished {
		return
	}
	s.unpublished = false
	now, on := s.directory, s.migrating
	r.places.Store(&now)
	// Each store has its own wake-up: the simulator may compare a fetch session with a full scan between the two.
	r.changes.Wake()
	if on != *r.migrating.Load() {
		r.migrating.Store(&on)
		r.changes.Wake()
	}
}

// unsaved reports whether a partition or queue has changed since the last capture.
func (s *partitions) unsaved() bool {
	return len(s.changed) > 0 || len(s.dropped) > 0 || s.queues.applied != s.queues.saved
}

// capture adds the changes since the last capture to out, and resets the change tracking.
func (s *partitions) capture(out *Captured) {
	for _, p := range s.lastCaptured {
		if !p.changed && !p.dropped {
			s.expireLarge(p)
			p.log.Idle()
		}
	}
	for _, p := range s.changed {
		p.changed = false
		if p.dropped {
			continue
		}
		s.expireLarge(p)
		out.partitions = append(out.partitions, capturedPartition{
			hosted: p, partitionMeta: p.partitionMeta, id: p.id, pending: p.log.BeginCheckpoint(),
			chain: s.chainOf(p.id),
		})
	}
	for _, p := range s.dropped {
		if s.byID[p.id] == nil { // keep the state record if the partition was added again
			out.state = s.appendDeletions(out.state, p.id)
		}
	}
	out.dropped = s.dropped
	out.queues = s.queues.capture()
	s.lastCaptured, s.changed, s.dropped = s.changed, nil, nil
}

// manifests returns the manifest of each hosted partition, with its queues and an immutable image of its producers.
func (s *partitions) manifests() []manifestPartition {
	var list []manifestPartition
	for p := range s.all {
		m, producers := p.log.ManifestImage()
		m.Queues = s.queues.of(p.id)
		list = append(list, manifestPartition{p.partitionMeta, m, &producers})
	}
	return list
}

// install replaces the partitions' state by a snapshot's manifest, and returns the state records to write to the WAL.
func (s *partitions) install(m *manifest) ([]wal.State, error) {
	var state []wal.State
	s.droppedEarly = nil
	listed := make(map[partition.ID]bool, len(m.partitions))
	for i := range m.partitions {
		p := &m.partitions[i]
		listed[p.ID] = true
		hosted, err := s.installOne(p)
		if err != nil {
			return nil, err
		}
		s.touch(hosted)
		s.queues.set(p.ID, p.Queues)
		image := partition.ImageOf(hosted.log.Record(), hosted.log.Producers().Image())
		update := s.chainOf(p.ID).Next(image, s.o.level(), s.wholeBytes)
		state = p.appendRecords(state, p.ID, update)
	}
	for p := range s.all {
		if !listed[p.id] {
			state = s.appendDeletions(state, p.id)
			s.drop(p)
		}
	}
	return s.queues.capture().appendRecords(state), nil
}

func (s *partitions) installOne(p *manifestPartition) (*hostedPartition, error) {
	hosted := s.byID[p.ID]
	if hosted != nil && hosted.home != p.home { // it migrated out and back in, so the local copy is obsolete
		s.drop(hosted)
		hosted = nil
	}
	if hosted == nil {
		log, err := partition.Install(s.o.Partitions, s.leftovers(p.ID, p.home), p.Manifest)
		if err != nil {
			return nil, err
		}
		hosted = &hostedPartition{id: p.ID, log: log, partitionMeta: p.partitionMeta}
		s.add(hosted)
	} else {
		hosted.log.ClearStaged()
		hosted.staging.last = 0 // the snapshot discards the WAL entries that refer to staged batches
		if err := hosted.log.Install(p.Manifest, false); err != nil {
			return nil, err
		}
	}
	if hosted.partitionMeta != p.partitionMeta {
		hosted.partitionMeta = p.partitionMeta
		s.updatePlace(hosted)
	}
	return hosted, nil
}
