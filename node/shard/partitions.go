package shard

import (
	"fmt"
	"slices"
	"strings"

	"millrace/node/host"
	"millrace/partition"
	"millrace/wal"
)

// hostedPartition is a partition that this replica hosts.
type hostedPartition struct {
	id  partition.ID
	log *partition.Log
	standing
	// closing says that this replica leads and has proposed the seal. settled is when the partition has arrived here; zero if
	// it has not moved since the start.
	closing bool
	settled host.Instant
	// changed says that it is in partitions.changed, touched that it is in partitions.touched.
	changed, touched, gone bool
	// missing says that it counts in partitions.missing.
	missing   bool
	settings  Settings
	admission admission
	early     early
	// producers is its part of partitions.producerEntries.
	producers int
}

// partitions are the partitions that live in a shard: which there are, what readers find, and what the next checkpoint must
// capture.
type partitions struct {
	o     *Options
	tasks host.Tasks

	byID map[partition.ID]*hostedPartition // never ranged over: see order
	// order are the partitions in the order of adoption; dropped ones leave holes, which are counted.
	order []*hostedPartition
	holes int
	// settings are those of the catalog, which may come before the partition.
	settings map[partition.ID]Settings
	// missing is the number of partitions that lack records.
	missing int
	// freed is the index of the last entry that deleted something.
	freed uint64
	// producerEntries counts the producers of all partitions.
	producerEntries *host.Counter

	// directory is what readers are to find; moved says that it differs from what they do find.
	directory directory
	moved     bool
	// passing are those of the directory that are on their way into the shard or out of it.
	passing directory
	// touched are the partitions that are changed by the entries being applied.
	touched []*hostedPartition
	// changed are the partitions to be captured by the next checkpoint; dropped those whose records it deletes.
	changed, dropped []*hostedPartition
	// quiet were captured by the last checkpoint; those that do not change until the next give back the memory of their
	// tail.
	quiet  []*hostedPartition
	ahead  ahead
	queues queues
}

func newPartitions(o *Options, tasks host.Tasks) *partitions {
	return &partitions{o: o, tasks: tasks, byID: map[partition.ID]*hostedPartition{}, settings: map[partition.ID]Settings{}, producerEntries: host.NewCounter(tasks)}
}

// all visits the partitions in the order of adoption. It may drop those that it has visited.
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

// open opens the partitions that a checkpoint names.
func (s *partitions) open(state []wal.State) error {
	s.moved = true
	for _, record := range state {
		if !strings.HasPrefix(record.Key, statePartition) {
			continue
		}
		r, err := decodePartition(record, s.o.Knows)
		if err != nil {
			return err
		}
		log, err := partition.Open(s.o.Partitions, partitionDir(r.ID, r.home), r.Checkpoint)
		if err != nil {
			return fmt.Errorf("open partition %s: %w", r.ID, err)
		}
		p := &hostedPartition{id: r.ID, log: log, standing: r.standing}
		s.add(p)
		if log.Dirty() { // a file is missing
			s.change(p)
		}
	}
	return s.queues.open(state)
}

// adopt makes an empty partition.
func (s *partitions) adopt(id partition.ID, base int32, term uint64) error {
	if s.byID[id] != nil {
		return nil
	}
	log, err := partition.Create(s.o.Partitions, partitionDir(id, 0), id, leaderEpoch(base, term))
	if err != nil {
		return err
	}
	p := &hostedPartition{id: id, log: log, standing: standing{base: base}}
	s.add(p)
	s.touch(p)
	s.ahead.noteCreated(p, s.o)
	return nil
}

// add lists a partition.
func (s *partitions) add(p *hostedPartition) {
	p.settings = s.settings[p.id]
	s.byID[p.id] = p
	s.order = append(s.order, p)
	s.countProducers(p)
	s.directory = s.directory.Set(p.id, &Place{Traffic: newTraffic(s.tasks)})
	s.updatePlace(p)
}

// updatePlace updates the directory entry that readers will see for a partition.
func (s *partitions) updatePlace(p *hostedPartition) {
	was, _ := s.directory.Get(p.id)
	is := &Place{Log: p.log, Traffic: was.Traffic, Passage: p.migration, base: p.base, closing: p.closing}
	s.directory = s.directory.Set(p.id, is)
	if p.migration.Stage == Open && !p.closing {
		s.passing = s.passing.Delete(p.id)
	} else {
		s.passing = s.passing.Set(p.id, is)
	}
	s.moved = true
}

// drop removes a partition. Its files stay until a checkpoint that does not name it is durable.
func (s *partitions) drop(p *hostedPartition) {
	p.gone = true
	s.countProducers(p)
	p.early.recent = false
	s.cool(p)
	p.log.Drop()
	delete(s.byID, p.id)
	delete(s.settings, p.id)
	s.queues.set(p.id, nil)
	s.directory, s.passing = s.directory.Delete(p.id), s.passing.Delete(p.id)
	s.order[slices.Index(s.order, p)] = nil
	s.holes++
	if s.holes > 64 && s.holes*2 > len(s.order) {
		// A new list: a snapshot drops partitions while it visits all.
		s.order = slices.DeleteFunc(slices.Clone(s.order), func(p *hostedPartition) bool { return p == nil })
		s.holes = 0
	}
	s.dropped = append(s.dropped, p)
	s.moved = true
}

// touch notes that an entry changes a partition.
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

// look counts a partition that lacks records, or does so no more. It returns whether that is new.
func (s *partitions) look(p *hostedPartition) bool {
	missing := !p.gone && !p.migration.comes() && !p.log.Whole()
	if missing == p.missing {
		return false
	}
	p.missing = missing
	if missing {
		s.missing++
	} else {
		s.missing--
	}
	return true
}

// publish shows to readers which partitions there are; it returns whether that has changed.
func (s *partitions) publish(places, passing *host.Snapshot[directory]) bool {
	moved := s.moved
	if moved {
		s.moved = false
		now, on := s.directory, s.passing
		places.Store(&now)
		if on != *passing.Load() {
			passing.Store(&on)
		}
	}
	return moved
}

// unsaved says that something changed since the last capture.
func (s *partitions) unsaved() bool {
	return len(s.changed) > 0 || len(s.dropped) > 0 || s.queues.applied != s.queues.saved
}

// capture notes in a checkpoint what changed since the last capture.
func (s *partitions) capture(out *Captured) {
	for _, p := range s.quiet { // since the last capture, unless it changed
		if !p.changed && !p.gone {
			s.cool(p)
			p.log.Idle()
		}
	}
	for _, p := range s.changed {
		p.changed = false
		if p.gone {
			continue
		}
		s.cool(p)
		out.partitions = append(out.partitions, capturedPartition{held: p, standing: p.standing, id: p.id, pending: p.log.BeginCheckpoint()})
	}
	for _, p := range s.dropped {
		if s.byID[p.id] == nil { // else it has come back
			out.state = append(out.state, wal.State{Key: statePartition + p.id.String()})
		}
	}
	out.dropped = s.dropped
	out.queues = s.queues.capture()
	s.quiet, s.changed, s.dropped = s.changed, nil, nil
}

// manifests describe the partitions for a snapshot.
func (s *partitions) manifests() []manifestPartition {
	var list []manifestPartition
	for p := range s.all {
		m, producers := p.log.ManifestImage()
		m.Queues = s.queues.of(p.id)
		list = append(list, manifestPartition{p.standing, m, &producers})
	}
	return list
}

// install makes the partitions what a snapshot says, and returns their records.
func (s *partitions) install(m *manifest) ([]wal.State, error) {
	var state []wal.State
	listed := make(map[partition.ID]bool, len(m.partitions))
	for i := range m.partitions {
		p := &m.partitions[i]
		listed[p.ID] = true
		have, err := s.installOne(p)
		if err != nil {
			return nil, err
		}
		s.touch(have)
		s.queues.set(p.ID, p.Queues)
		record := partitionRecord{p.standing, have.log.Record()}
		state = append(state, record.encode(s.o.level()))
	}
	for p := range s.all {
		if !listed[p.id] {
			state = append(state, wal.State{Key: statePartition + p.id.String()})
			s.drop(p)
		}
	}
	return s.queues.capture().appendRecords(state), nil
}

func (s *partitions) installOne(p *manifestPartition) (*hostedPartition, error) {
	have := s.byID[p.ID]
	if have != nil && have.home != p.home { // it has left and come back
		s.drop(have)
		have = nil
	}
	if have == nil {
		log, err := partition.Install(s.o.Partitions, partitionDir(p.ID, p.home), p.Manifest)
		if err != nil {
			return nil, err
		}
		have = &hostedPartition{id: p.ID, log: log, standing: p.standing}
		s.add(have)
	} else {
		have.log.ClearStaged()
		have.early.last = 0 // the write-ahead log forgets it with this
		if err := have.log.Install(p.Manifest, false); err != nil {
			return nil, err
		}
	}
	if have.standing != p.standing {
		have.standing = p.standing
		s.updatePlace(have)
	}
	return have, nil
}
