package hosted

import (
	"fmt"
	"slices"

	"millrace/internal/base/limits"
	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// hostedPartition is a partition that this replica hosts.
type hostedPartition struct {
	id  partition.ID
	log *partition.Log
	entry.PartitionMeta
	// sealing is set on a leader that has admitted the partition's seal but not applied it. settledAt is when a
	// migration into this shard completed, or zero if none has since startup.
	sealing   bool
	settledAt host.Instant
	// sealedAt is when this replica applied the partition's seal, or zero. firstEnd is Lack.FirstEnd.
	sealedAt host.Instant
	firstEnd int64
	// changed and touched record membership in the lists of those names in Partitions. dropped is set once the
	// partition is removed.
	changed, touched, dropped bool
	// incomplete is set while the partition is counted in Partitions.incomplete.
	incomplete bool
	// unrepairable are the offsets that every replica lacks. onlyUnrepairable is Place.Unrepairable.
	unrepairable     holes.Set
	onlyUnrepairable bool
	settings         Settings
	admission        admission
	staging          partitionStaging
	// producers is this partition's contribution to Handle.ProducerEntries.
	producers int
	// charged is its share of Options.State, and decoded its share of the decoded producers there.
	charged stateCharge
	decoded int
	// ends has the partition's recent end offsets. It is valid on a serving leader.
	ends recentEnds
	// orphan is set if the partition was dropped, but its files may be kept.
	orphan *Orphan
}

// Partitions holds a shard's hosted partitions, the directory that is published to readers, and the changes that the
// next checkpoint must capture. It belongs to the shard's task.
type Partitions struct {
	host     host.Host
	o        *Options
	replica  Replica
	machine  Machine
	metrics  *Metrics
	handle   *Handle
	admitter *Admitter

	byID map[partition.ID]*hostedPartition // iterate over order instead, for determinism
	// order lists the partitions in the order in which they were added. A dropped one leaves a nil element; vacant
	// counts those.
	order  []*hostedPartition
	vacant int
	// settings has the topic settings from the catalog. They may arrive before the partition is created.
	settings map[partition.ID]Settings
	// incomplete is the number of partitions that lack records, excluding those that are migrating in.
	incomplete int
	// unrepairableChanged is set if TakeUnrepairable has work to do.
	unrepairableChanged bool
	// freed is the index of the last entry that may have freed disk space.
	freed uint64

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
	// chains describes the stored checkpoint of each partition. From the start of a checkpoint to its installation, the
	// checkpointer's task uses the chains of the partitions that it has captured. wholeBytes caches
	// limits.WholeCheckpointBytes.
	chains     map[partition.ID]*partition.CheckpointChain
	wholeBytes int
	// droppedEarly lists the partitions that were dropped for a snapshot that is not installed yet.
	droppedEarly []partition.ID
	// lastCaptured lists the partitions of the last checkpoint. Those still unchanged at the next one release their
	// write buffers.
	lastCaptured []*hostedPartition
	staging      shardStaging
	queues       queues
	// sealsInFlight counts the seal records that this leader has admitted but not applied.
	sealsInFlight int
	// loaded is what another task has read for the entries being applied. It is empty between events.
	loaded  DiskReads
	preload preloader
}

// New returns a shard's partitions, of which there are none until Open or Apply, and their Admitter. o must have its
// defaults.
func New(env Environment, o *Options) (*Partitions, *Admitter) {
	s := &Partitions{
		host: env.Host, o: o, replica: env.Replica, machine: env.Machine, metrics: env.Metrics,
		handle: newHandle(env.Host, env.Inbox),
		byID:   map[partition.ID]*hostedPartition{}, settings: map[partition.ID]Settings{},
		chains: map[partition.ID]*partition.CheckpointChain{}, wholeBytes: limits.WholeCheckpointBytes.On(env.Host),
	}
	s.admitter = &Admitter{host: env.Host, o: o, partitions: s, inflight: env.Inflight}
	return s, s.admitter
}

// Handle returns the side of the partitions that other tasks may use.
func (s *Partitions) Handle() *Handle { return s.handle }

// Len returns the number of hosted partitions.
func (s *Partitions) Len() int { return len(s.byID) }

// Open opens and publishes the partitions of a recovered shard at their checkpoint. last is the index of its last
// entry.
func (s *Partitions) Open(recovered wal.RecoveredShard, last uint64) error {
	s.staging.replayed = last
	s.staging.used = recovered.HardState.Settled > 0 || len(wal.ExternalFiles([]wal.RecoveredShard{recovered})) > 0
	if err := s.open(recovered.State); err != nil {
		return err
	}
	if err := s.openUnrepairable(recovered.State); err != nil {
		return err
	}
	s.publishQueues()
	s.PublishPlaces()
	return nil
}

// Close closes the logs of a replica that has stopped.
func (s *Partitions) Close() {
	s.releaseState()
	s.metrics.largePartitions.Add(-int64(s.staging.large))
	for p := range s.all {
		p.log.Close()
	}
}

// all iterates over the partitions in the order in which they were added. visit may drop partitions already visited.
func (s *Partitions) all(visit func(*hostedPartition) bool) {
	for _, p := range s.order {
		if p != nil && !visit(p) {
			return
		}
	}
}

// open opens the partitions and queues in a checkpoint's state records.
func (s *Partitions) open(state []wal.State) error {
	s.unpublished = true
	if err := s.queues.open(state); err != nil {
		return err
	}
	for _, record := range state {
		if !entry.IsPartitionRecord(record) {
			continue
		}
		r, err := entry.DecodePartition(record, state)
		if err != nil {
			return err
		}
		log, err := partition.Open(s.o.Partitions, entry.PartitionDir(r.ID, r.Home), r.Checkpoint)
		if err != nil {
			return fmt.Errorf("open partition %s: %w", r.ID, err)
		}
		r.Chain.Resume(log)
		s.chains[r.ID] = r.Chain
		p := &hostedPartition{id: r.ID, log: log, PartitionMeta: r.PartitionMeta}
		s.add(p)
		if log.Dirty() { // Open found a difference from the checkpoint, such as a missing file
			s.change(p)
		}
	}
	return nil
}

// adopt creates an empty partition, unless it exists.
func (s *Partitions) adopt(id partition.ID, base int32, term uint64) error {
	if s.byID[id] != nil {
		return nil
	}
	log, err := partition.Create(s.o.Partitions, entry.PartitionDir(id, 0), id, leaderEpoch(base, term))
	if err != nil {
		return err
	}
	p := &hostedPartition{id: id, log: log, Base: base}
	s.add(p)
	s.touch(p)
	s.staging.noteCreated(p, s.o)
	return nil
}

// add registers a partition. Readers see it after the next publish.
func (s *Partitions) add(p *hostedPartition) {
	p.settings = s.settings[p.id]
	p.firstEnd = p.log.End()
	s.byID[p.id] = p
	s.order = append(s.order, p)
	s.countProducers(p)
	s.directory = s.directory.Set(p.id, &Place{Traffic: newTraffic(s.host.Tasks)})
	s.updatePlace(p)
}

// drop removes a partition. Its files stay until a checkpoint that does not name it is durable. Every
// removal of a replica comes here, so that none bypasses the Keeper.
func (s *Partitions) drop(p *hostedPartition) {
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
func (s *Partitions) touch(p *hostedPartition) {
	if !p.touched {
		p.touched = true
		s.touched = append(s.touched, p)
	}
	s.change(p)
}

// change notes that the next checkpoint must capture a partition.
func (s *Partitions) change(p *hostedPartition) {
	if !p.changed {
		p.changed = true
		s.changed = append(s.changed, p)
	}
}
