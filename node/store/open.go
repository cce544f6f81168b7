package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/wal"
)

// Open locks the data directory, recovers everything in it and starts the shards. A new directory becomes a new
// cluster, or, with peers, part of one that is formed when all of them are there.
//
// In a cluster of one node it returns when every partition can be looked up. With peers it returns when the catalog has
// everything that was acknowledged before, which takes a majority of the nodes; shards may still be without a leader.
func Open(h host.Host, o Options) (*Set, error) {
	s := &Set{
		tasks: newTasks(h), o: o.withDefaults(),
		shards:  host.NewSnapshot(h.Tasks, &running{}),
		changes: host.NewWatchers(h.Tasks),
		leaving: host.NewCounter(h.Tasks),
		kept:    host.NewSnapshot(h.Tasks, new([]uint64)),
		numbers: shard.NewNumbers(h.Tasks),
	}
	s.space, s.membership = newSpace(s.tasks, &s.o, s.numbers), &membership{set: s}
	if err := s.open(); err != nil {
		s.abandon()
		return nil, err
	}
	return s, nil
}

func (s *Set) open() error {
	var err error
	if s.identity, s.lock, err = openDirectory(s.host, s.o); err != nil {
		return err
	}
	at := s.identity.Level
	s.level = host.NewSnapshot(s.host.Tasks, &at)
	if err := s.host.Disk.Mkdir(shard.PartitionsDir); err != nil {
		return fmt.Errorf("create the partitions directory: %w", err)
	}
	o, err := fitLog(s.host.Disk, s.o.WAL)
	if err != nil {
		return err
	}
	o.Directory, o.Existing, o.Abreast = s.identity.Directory, s.identity.Used, walMaxInFlight(s.identity.Level)
	var recovered []wal.RecoveredShard
	if s.wal, recovered, err = wal.Open(s.host, o); err != nil {
		return fmt.Errorf("open the write-ahead log: %w", err)
	}
	s.checkpointer, s.fillers, s.scrubber, s.cleaner = newCheckpointer(s), newFillers(s), newScrubber(s), newCleaner(s)
	po := s.o.Partitions
	po.Damaged, po.Needed, po.SpareDir = s.scrubber.suspect, wal.Files(recovered), shard.SparesDir
	s.partitions = partition.NewShared(s.host, po)
	s.space.wal, s.space.partitions = s.wal, s.partitions
	s.task("writers", s.watchWriters)
	if err := removeOrphans(s.host.Disk, s.partitions, recovered); err != nil {
		return err
	}
	own, recovered, err := splitRecovered(&s.identity, recovered)
	if err != nil {
		return err
	}
	if s.metadata, err = newMetadata(s.host.Tasks, own.State, s.o.Knows); err != nil {
		return err
	}
	if s.linked() {
		if err := s.startCluster(); err != nil {
			return fmt.Errorf("listen for peers: %w", err)
		}
		if !s.identity.formed() {
			if err := s.form(); err != nil {
				return err
			}
		}
	}
	if s.identity.Replica != 0 && !s.identity.Used { // from now on this replica acknowledges
		s.identity.Used = true
		if err := writeMeta(s.host.Disk, s.identity); err != nil {
			return err
		}
	}
	if err := s.startRecovered(own, recovered); err != nil {
		return err
	}
	s.space.findReserve()
	s.space.look()
	s.startTasks()
	if err := s.awaitReady(); err != nil {
		return err
	}
	if !s.identity.Used {
		s.identity.Used = true
		if err := writeMeta(s.host.Disk, s.identity); err != nil {
			return err
		}
	}
	s.task("level", s.followLevel) // nobody else writes the file "meta" from here on
	return nil
}

// splitRecovered takes the catalog out of the recovered shards. A directory that belongs to no cluster has none.
func splitRecovered(identity *Identity, recovered []wal.RecoveredShard) (own wal.RecoveredShard, others []wal.RecoveredShard, err error) {
	if len(recovered) == 0 {
		return own, nil, nil
	}
	if recovered[0].ID != 0 || !identity.formed() {
		return own, nil, errors.New("the write-ahead log is corrupt (it has shards but no cluster metadata): restore the data directory from a backup")
	}
	return recovered[0], recovered[1:], nil
}

// awaitReady starts the reconciler and waits until it says that the node can be used.
func (s *Set) awaitReady() error {
	ready := host.NewFuture[error](s.host.Tasks)
	bears := s.host.Tasks.NewWaiter()
	s.creator = &creator{s, host.NewQueue[newPartition](s.host.Tasks, 1, bears)}
	s.taskOf("births", bears, s.creator.run)
	s.movers = &movers{s, host.NewSnapshot(s.host.Tasks, &terms{})}
	s.task("movers", s.movers.run)
	s.task("reconciler", func(w host.Waiter) { newReconciler(s, w, ready).run() })
	return s.awaitCatalog(ready)
}

// startTasks starts what runs beside the shards.
func (s *Set) startTasks() {
	s.last("checkpointer", s.checkpointer.run)
	s.taskOf("space", s.space.allowance.Waiter(), s.tendSpace)
	s.every("retention", s.o.RetentionEvery, func() {
		expiration := s.o.ProducerExpiration(s.Catalog()).Milliseconds()
		for _, shard := range s.shards.Load().All {
			shard.Retain(expiration)
		}
	})
	s.every("producer-expiration", s.o.ProducerExpirationEvery, s.expireProducers)
	s.every("producer-limit", limitProducersEvery, s.limitProducers)
	for i, f := range s.fillers {
		s.taskOf(fmt.Sprintf("filler-%d", i), f.waiter, f.run)
	}
	s.taskOf("scrub", s.scrubber.waiter, s.scrubber.run)
	if s.cleaner.config().Every >= 0 {
		s.task("cleaner", s.cleaner.run)
	}
	if s.cluster == nil {
		return
	}
	s.task("peers", s.membership.followPeers)
	s.task("voters", s.keepVoters)
	s.task("renew", s.renewShards)
	s.task("rescue", s.rescueShards)
	s.task("relieve", s.relieveFenced)
	s.task("ticker", (&ticker{s.tasks, s.shards, s.changes}).run)
	if s.o.PreferredEvery > 0 {
		s.every("preferred", s.o.PreferredEvery, s.returnLeadership)
	}
}

// startRecovered starts the catalog and all shards that the write-ahead log knows.
func (s *Set) startRecovered(own wal.RecoveredShard, recovered []wal.RecoveredShard) error {
	replica, members, joins, err := catalogReplica(&s.identity, own)
	if err != nil {
		return err
	}
	o := s.shardOptions(0, replica, members)
	o.Preferred, o.Joins = replica == members[0].Replica, joins
	if s.catalog, err = shard.Start(s.host, s.wal, o, own, s.metadata); err != nil {
		return err
	}
	s.publish(s.shards.Load().Set(0, s.catalog))
	for _, r := range recovered {
		replica, members, err := shard.Recorded(r)
		if err != nil {
			return err
		}
		for i := range members { // a record of an older release, of a cluster of one node
			if m := &members[i]; m.Node < 0 && m.Replica == replica {
				m.Node, m.Directory = s.o.Node, s.identity.Directory
			}
		}
		shard, err := shard.Start(s.host, s.wal, s.shardOptions(r.ID, replica, members), r, nil)
		if err != nil {
			return err
		}
		s.publish(s.shards.Load().Set(ordered.Int(r.ID), shard))
	}
	return nil
}

// start starts a shard that the catalog has made.
func (s *Set) start(made *catalog.Shard, own catalog.Member) error {
	o := s.shardOptions(made.ID, own.Replica, inTurn(made))
	o.Preferred = made.Preferred == s.o.Node
	started, err := shard.Start(s.host, s.wal, o, wal.RecoveredShard{ID: made.ID}, nil)
	if err != nil {
		return err
	}
	s.publish(s.shards.Load().Set(ordered.Int(made.ID), started))
	return nil
}

// inTurn are the members of a shard in the order in which they are to lead: the preferred one first; the others begin at
// another one in every shard, so that when a node is lost the shards that it led spread over those that are left.
func inTurn(made *catalog.Shard) []shard.Member {
	var preferred, others []shard.Member
	for _, m := range made.Members {
		member := shard.Member{Replica: m.Replica, Node: m.Node, Directory: m.Directory}
		if m.Node == made.Preferred {
			preferred = append(preferred, member)
		} else {
			others = append(others, member)
		}
	}
	if len(others) == 0 {
		return preferred
	}
	first := int(made.ID) % len(others)
	return slices.Concat(preferred, others[first:], others[:first])
}

func (s *Set) publish(shards running) {
	s.shards.Store(&shards)
	s.changes.Wake()
}

func (s *Set) shardOptions(id, replica uint64, members []shard.Member) shard.Options {
	var peers shard.Peers
	if len(members) > 1 || id == 0 && s.links != nil {
		peers = carrier{s}
	}
	return shard.Options{
		ID: id, Replica: replica, Members: members, Level: s.level, Knows: s.o.Knows,
		Partitions: s.partitions, Peers: peers, Space: s.space.now, Allowance: s.space.allowance, Changes: s.changes,
		Wrote: s.checkpointer.wrote, Full: s.checkpointer.full, Checkpoint: s.checkpointer.soon, Fill: s.fillers.fill, Fail: s.fail,
		Numbers: s.numbers, EntryBytes: s.o.EntryBytes, LargeBatch: s.o.LargeBatch, SnapshotChunk: s.o.SnapshotChunk, Limits: s.o.ShardLimits,
		Archiving: s.o.Archiving,
	}
}

// removeOrphans deletes the directories of partitions that no checkpoint names: they were adopted after the last one,
// and are made again when their entries are applied.
func removeOrphans(disk host.Disk, partitions *partition.Shared, recovered []wal.RecoveredShard) error {
	known := map[string]bool{}
	for _, r := range recovered {
		for name := range shard.Directories(r) {
			known[name+"/"] = true
		}
	}
	names, err := disk.List(shard.PartitionsDir)
	if err != nil {
		return fmt.Errorf("list the partitions: %w", err)
	}
	for _, name := range names {
		dir, ok := strings.CutSuffix(name, "/")
		if !ok || !shard.IsDirectory(dir) || known[name] { // such as lost+found, on a disk of their own
			continue
		}
		if err := partitions.RemoveDir(shard.PartitionsDir + "/" + dir); err != nil {
			return fmt.Errorf("remove an orphaned partition directory: %w", err)
		}
	}
	return nil
}

// lastCheckpoint is how long Close waits for the last checkpoint.
const lastCheckpoint = 30 * time.Second

// Close stops everything in order: what was accepted becomes durable, a checkpoint makes the next start quick, and the
// directory is unlocked. Who still waits for a result may get none. On a full disk there may be no space for the checkpoint:
// then the next start has more to apply.
func (s *Set) Close() error {
	err := s.checkpointer.take(s.host.Clock.Now().Add(lastCheckpoint))
	return errors.Join(err, s.abandon())
}

// abandon stops everything as it is.
func (s *Set) abandon() error {
	s.stopping.Set(struct{}{})
	if s.checkpointer != nil {
		s.checkpointer.asked.Close()
	}
	for _, f := range s.ended {
		f.Get()
	}
	if s.links != nil {
		s.links.Close()
	}
	for _, shard := range s.shards.Load().All {
		shard.Stop()
	}
	var err error
	if s.partitions != nil {
		s.partitions.Close()
	}
	if s.wal != nil {
		err = s.wal.Close()
	}
	if s.lock != nil {
		err = errors.Join(err, s.lock.Close())
	}
	return err
}
