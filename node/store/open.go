package store

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/loglimit"
	"millrace/internal/base/ordered"
	"millrace/internal/storage/iosched"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/zones"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/diskhealth"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
	"millrace/wal"
)

// Open locks the data directory, recovers it and starts the shards. An empty directory creates a cluster: at once
// without peers, and otherwise when all peers are running.
//
// On a single node it returns when every partition can be looked up. With peers it returns when the local image has all
// previously acknowledged changes, which needs the controller quorum; other shards may still lack a leader.
func Open(h host.Host, o Options) (*Set, error) {
	s := &Set{
		host: h, limited: loglimit.New(h), tasks: background.New(h), o: o.withDefaults(),
		shards:  host.NewSnapshot(h.Tasks, &shardMap{}),
		changes: host.NewWatchers(h.Tasks), resumed: host.NewWatchers(h.Tasks),
		leaving: host.NewCounter(h.Tasks), migrating: host.NewCounter(h.Tasks),
		kept:    host.NewSnapshot(h.Tasks, new([]uint64)),
		numbers: shard.NewMetrics(h.Tasks), distances: newDistances(h.Tasks),
		writes:   shard.NewWriteScheduler(h),
		walShare: shard.NewWALShare(h.Tasks),
	}
	s.zones = zones.NewMeter(h.Tasks, o.Rack, func() *catalog.Image { return s.metadata.published.Peek() })
	s.disk, s.host = diskhealth.Observe(h, s.tasks, diskNode{s}, diskhealth.Options{
		DataDir: s.o.DataDir, StallTimeout: s.o.StallTimeout, TransferRetry: transferRetry,
		Blocked: o.Blocked, Withdrawn: o.Withdrawn,
	})
	s.peers = &peercall.Caller{
		Host: s.host, Tasks: s.tasks, Self: s.o.Node, Serve: handler{s}.Serve, RoundTrip: s.distances.slowest,
	}
	s.pair = datadir.NewPair(s.host, s.o.DataDir)
	s.space, s.membership = s.newSpaceMonitor(), &membership{set: s}
	s.replacements = newReplacements(s)
	s.clock = newAgreedClock(h)
	s.writingTwice = host.NewSnapshot(h.Tasks, &WritingTwice{})
	if err := s.open(); err != nil {
		s.shutDown()
		return nil, err
	}
	return s, nil
}

func (s *Set) open() error {
	if s.o.WALDir != "" && s.host.WAL == nil {
		return fmt.Errorf("wal.dir=%s: this broker's disk has no separate directory for the WAL; remove the setting", s.o.WALDir)
	}
	var err error
	if s.identity, s.lock, err = datadir.Open(s.host, s.directoryOptions(), s.pair); err != nil {
		return err
	}
	at := s.identity.Level
	s.level = host.NewSnapshot(s.host.Tasks, &at)
	if err := s.host.Disk.Mkdir(shard.PartitionsDir); err != nil {
		return fmt.Errorf("create the partitions directory: %w", err)
	}
	s.o.Partitions.Scheduler = iosched.New(s.host)
	if !datadir.WALOnOwnVolume(s.host) {
		s.o.WAL.Scheduler = s.o.Partitions.Scheduler
	}
	recovered, held, err := s.openWAL()
	if err != nil {
		return err
	}
	s.createStateBudget()
	s.Moves = newMoves(s)
	s.rescue = newRescue(s)
	s.Filler, s.Scrubber, s.Keeper = newRepair(s)
	s.checkpointer = newCheckpointer(s)
	s.partitions = partition.NewShared(s.host, s.partitionOptions(recovered))
	s.space.Attach(s.wal, s.partitions)
	s.Policies, s.Retention, s.Cleaner = newCleaning(s)
	if _, err := s.space.MeasureData(); err != nil { // recovery must not spend the last inodes on empty partitions
		return err
	}
	s.tasks.Start("write-error-monitor", s.watchWriters)
	own, recovered, err := datadir.SplitRecovered(&s.identity, recovered)
	if err != nil {
		return err
	}
	if s.metadata, err = newMetadata(s.host.Tasks, own.State, s.o.Knows); err != nil {
		return err
	}
	logged := s.metadata.loggedTopics(own)
	knows := func(topic catalog.ID) bool { return held[topic] || logged(topic) }
	if err := s.Keeper.RemoveLeftovers(s.partitions, recovered, knows); err != nil {
		return err
	}
	if s.metadata.beginsBelowOldest(own) {
		s.migrating.Add(1) // before the first call of a peer
	}
	if s.linked() {
		if err := s.enterCluster(len(own.Entries) > 0); err != nil {
			return err
		}
	}
	if s.identity.Replica != 0 && !s.identity.Used {
		// A node that has joined acknowledges entries as soon as its shards start. Record that first, so that after a
		// crash a missing WAL is not mistaken for a first start.
		s.identity.Used = true
		if err := datadir.WriteMeta(s.host.Disk, s.identity); err != nil {
			return err
		}
	}
	if err := s.startShards(own, recovered); err != nil {
		return err
	}
	return s.serve()
}

// enterCluster starts the peer links, and waits until the node belongs to a cluster. See startCluster for hasEntries.
func (s *Set) enterCluster(hasEntries bool) error {
	if err := s.startCluster(hasEntries); err != nil {
		return fmt.Errorf("listen for peers: %w", err)
	}
	if err := s.watchClaims(); err != nil || s.identity.Formed() {
		return err
	}
	return s.form()
}

// startShards starts the catalog and all shards that the write-ahead log knows, with the tasks that Raft needs. In a
// migration, the other shards wait until the catalog is at level.Oldest.
func (s *Set) startShards(own wal.RecoveredShard, recovered []wal.RecoveredShard) error {
	if err := s.startCatalog(own); err != nil {
		return err
	}
	migrates := s.migrating.Peek() > 0
	if migrates {
		s.startRaftTasks()
		if err := s.awaitOldest(); err != nil {
			return err
		}
	}
	if err := s.startRecovered(recovered); err != nil {
		return err
	}
	if migrates {
		s.migrating.Add(-1)
	} else {
		s.startRaftTasks()
	}
	return nil
}

// serve starts the tasks of a node whose shards are running, and waits until it is ready.
func (s *Set) serve() error {
	s.startTasks()
	if err := s.awaitReady(); err != nil {
		return err
	}
	background.AwaitUntil(s.tasks, s.clock.compared, s.host.Clock.Now().Add(clockStartTimeout))
	s.clock.compared.Set(struct{}{})
	if !s.identity.Used {
		s.identity.Used = true
		if err := datadir.WriteMeta(s.host.Disk, s.identity); err != nil {
			return err
		}
	}
	s.Keeper.Start()
	s.tasks.Start("feature-level", s.followLevel) // from here on, only this task writes the meta file
	return nil
}

func (s *Set) partitionOptions(recovered []wal.RecoveredShard) partition.Options {
	o := s.o.Partitions
	o.OnCorrupt, o.ReferencedByWAL, o.SpareDir = s.Scrubber.Suspect, wal.ExternalFiles(recovered), shard.SparesDir
	o.Saturated, o.WALFilling, o.DiskFilling = s.wal.Saturated, s.walFilling, s.diskFilling
	o.InodesLow = s.space.Allowance.Waiter().Wake
	if datadir.WALOnOwnVolume(s.host) {
		// A WAL that lacks the entries of any bytes in a segment is then rejected, before recovery truncates them.
		o.OwnVolume, o.BeforeWrites = true, s.pair.RecordWAL
		o.QueueBytes = max(o.QueueBytes, deepQueueBytes(o.CacheLimit))
	}
	return o
}

// deepQueueBytes returns the limit on queued segment writes for a volume without the WAL. The queue must hold what arrives
// while a checkpoint flushes every partition, or the WAL's volume would be idle meanwhile. A memory limit gives the queue
// a quarter of what it gives the cache.
func deepQueueBytes(cacheLimit int64) int64 {
	const deepest = 128 << 20
	if cacheLimit <= 0 {
		return deepest
	}
	return min(cacheLimit/4, deepest)
}

// openWAL sizes the write-ahead log for the machine and its disk, and recovers it.
//
// held has the topics of the partitions that the WAL has deleted. A snapshot or `recover diverged` does that without a
// checkpoint, and the metadata may have lost the topic too, so nothing else shows whose directories they are.
func (s *Set) openWAL() (_ []wal.RecoveredShard, held map[catalog.ID]bool, _ error) {
	share := int64(grownLogShare)
	if datadir.WALOnOwnVolume(s.host) {
		share = datadir.OwnVolumeLogShare
	}
	if err := s.o.growLog(datadir.WALDisk(s.host), share); err != nil {
		return nil, nil, err
	}
	o, err := datadir.FitLog(s.host, s.o.WAL)
	if err != nil {
		return nil, nil, err
	}
	o.MaxInFlight = cmp.Or(o.MaxInFlight, 2)
	held = map[catalog.ID]bool{}
	o.OnDeleted = func(key string) {
		if id, ok := shard.PartitionOfKey(key); ok {
			held[id.Topic] = true
		}
	}
	recovered, err := s.pair.OpenLog(&s.identity, o)
	s.wal = s.pair.Log
	if err != nil {
		return nil, nil, err
	}
	return recovered, held, s.pair.MarkStart(&s.identity)
}

// awaitReady starts the creator, the movers and the reconciler, and waits until the reconciler reports that the node is
// ready.
func (s *Set) awaitReady() error {
	ready := host.NewFuture[error](s.host.Tasks)
	creatorWaiter := s.host.Tasks.NewWaiter()
	s.creator = &creator{s, host.NewQueue[newPartition](s.host.Tasks, 1, creatorWaiter)}
	s.tasks.StartWith("partition-creator", creatorWaiter, s.creator.run)
	s.tasks.Start("reassignments", s.Moves.Run)
	s.tasks.Start("metadata-reconciler", func(w host.Waiter) { newReconciler(s, w, ready).run() })
	return s.awaitCatalog(ready)
}

// startRaftTasks starts the background tasks without which no shard can commit or catch up.
func (s *Set) startRaftTasks() {
	s.space.FindReserve()
	s.space.Check()
	s.tasks.Spawn("checkpointer", s.checkpointer.run)
	if s.host.WAL != nil {
		s.tasks.Every("wal.position", datadir.RecordWALEvery, func() { s.tasks.Fail(s.pair.RecordWAL()) })
	}
	if s.cluster != nil {
		s.tasks.Start("peer-addresses", s.membership.followPeers)
		s.tasks.Start("raft-ticker", (&ticker{s.host, s.tasks, s.shards, s.changes, s.resumed}).run)
	}
}

// startTasks starts the node's other background tasks.
func (s *Set) startTasks() {
	s.tasks.StartWith("free-space-monitor", s.space.Allowance.Waiter(), s.monitorSpace)
	monitored := diskhealth.Parts{Partitions: s.partitions, Metadata: s.catalog}
	if s.cluster != nil {
		monitored.Peers = s.cluster.disks
	}
	s.disk.Start(monitored)
	s.tasks.Spawn("deletion-policy", func() { s.Policies.Run(s.catalog) })
	s.Retention.Start()
	s.tasks.Every("producer-expiration", s.o.ProducerExpirationEvery, s.expireProducers)
	s.tasks.Every("producer-limit", limitProducersEvery, s.limitState())
	s.Filler.Start()
	s.Scrubber.Start()
	s.Cleaner.Start(s.metadata.changes)
	if s.cluster == nil {
		s.clock.compared.Set(struct{}{})
		return
	}
	s.tasks.Start("clock-comparison", s.compareClocks)
	s.tasks.Start("quorum-voters", s.keepVoters)
	s.tasks.Start("replica-rebuild", s.rescue.RenewShards)
	s.tasks.Start("broker-replacement", s.replacements.follow)
	s.tasks.Start("shard-recovery", s.rescue.RescueShards)
	s.tasks.Start("replica-takeover", s.followGrants)
	s.tasks.Start("stray-adoption", s.Moves.AdoptStrays)
	s.tasks.Start("leftover-replicas", s.rescue.DropLeftovers)
	s.tasks.Start("fenced-failover", s.relieveFenced)
	s.tasks.Every("commit-index", shard.SaveCommitEvery, s.saveCommitIndexes)
	if s.o.PreferredEvery > 0 {
		s.tasks.Every("preferred-leaders", s.o.PreferredEvery, s.returnLeadership)
	}
}

// startCatalog starts the local replica of the catalog.
func (s *Set) startCatalog(own wal.RecoveredShard) error {
	replica, members, joins, err := datadir.CatalogReplica(&s.identity, own)
	if err != nil {
		return err
	}
	o := s.shardOptions(0, replica, members)
	o.Preferred, o.Joins = replica == members[0].Replica, joins
	if s.catalog, err = shard.Start(s.host, s.wal, o, own, s.metadata); err != nil {
		return err
	}
	s.publish(s.shards.Load().Set(0, s.catalog))
	return nil
}

// startRecovered starts the other shards that the write-ahead log knows.
func (s *Set) startRecovered(recovered []wal.RecoveredShard) error {
	for _, r := range recovered {
		replica, members, err := shard.Recorded(r)
		if err != nil {
			return err
		}
		// Older single-node releases did not record a member's node and directory.
		for i := range members {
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

// start starts the local replica of a shard that is new in the catalog. See shard.Options for fence.
func (s *Set) start(listed *catalog.Shard, own catalog.Member, fence uint64) error {
	o := s.shardOptions(listed.ID, own.Replica, electionOrder(listed))
	o.Preferred = listed.Preferred == s.o.Node
	o.Fence = fence
	started, err := shard.Start(s.host, s.wal, o, wal.RecoveredShard{ID: listed.ID}, nil)
	if err != nil {
		return err
	}
	s.publish(s.shards.Load().Set(ordered.Int(listed.ID), started))
	return nil
}

// electionOrder returns a shard's members in the order in which they stand for election. The preferred leader comes
// first. The others are rotated by the shard id, so that a failed node's leaderships spread over the remaining nodes.
func electionOrder(listed *catalog.Shard) []shard.Member {
	var preferred, others []shard.Member
	for _, m := range listed.Members {
		member := shard.Member{Replica: m.Replica, Node: m.Node, Directory: m.Directory}
		if m.Node == listed.Preferred {
			preferred = append(preferred, member)
		} else {
			others = append(others, member)
		}
	}
	if len(others) == 0 {
		return preferred
	}
	first := int(listed.ID) % len(others)
	return slices.Concat(preferred, others[first:], others[:first])
}

func (s *Set) publish(shards shardMap) {
	s.shards.Store(&shards)
	s.changes.Wake()
}

func (s *Set) shardOptions(id, replica uint64, members []shard.Member) shard.Options {
	var peers shard.Peers
	if len(members) > 1 || (id == 0 && s.links != nil) {
		peers = raftSender{s, s.metadata.published.Peek().Lane(id)}
	}
	return shard.Options{
		ID: id, Replica: replica, Members: members, Level: s.level, Knows: s.o.Knows,
		Partitions: s.partitions, Peers: peers, Space: s.space.Current, Allowance: s.space.Allowance, Changes: s.changes,
		Wrote: s.checkpointer.wrote, Full: s.checkpointer.reportFull, Checkpoint: s.checkpointer.request, Resumed: s.resumed,
		Fill: s.Filler.Fill, Fail: s.tasks.Fail, Scheduler: s.writes, PeersSlow: func() bool { return s.Disk().PeersSlow },
		Metrics: s.numbers, EntryBytes: s.o.EntryBytes, LargeBatch: s.o.LargeBatch, SnapshotChunk: s.o.SnapshotChunk,
		Limits: s.o.ShardLimits, Archiving: s.o.Archiving, NoStaging: datadir.WALOnOwnVolume(s.host),
		QueueTrimmed: s.o.QueueTrimmed, RetentionHold: s.retentionHold, TableHold: s.Retention.TableHold, Relay: s.o.Relay, Route: s.routeOf,
		Rolls: s.space.Rolls(), Keeper: s.Keeper, Pair: s.pairOptions(id, members), State: s.state,
		ClockLead: s.ClockLead, WALShare: s.walShare, Rejections: s.o.Rejections, DeclaredLost: s.declaredLost,
	}
}

// finalCheckpointTimeout is how long Close waits for the last checkpoint.
const finalCheckpointTimeout = 30 * time.Second

// Close takes a final checkpoint, stops all tasks and shards, and unlocks the directory. Pending requests may get no
// result. If a full disk prevents the checkpoint, the next start replays more of the WAL.
func (s *Set) Close() error {
	err := s.checkpointer.take(s.host.Clock.Now().Add(finalCheckpointTimeout))
	if err == nil {
		err = s.pair.MarkStop()
	}
	return errors.Join(err, s.shutDown())
}

// shutDown stops all tasks and shards and closes all files, without a checkpoint. It also works on a partly opened set.
func (s *Set) shutDown() error {
	defer s.disk.Close()
	s.tasks.Stop()
	if s.checkpointer != nil {
		s.checkpointer.requests.Close()
	}
	s.tasks.Wait()
	// Close each component before those that it uses: links, shards, segments, WAL, and the directory lock.
	if s.links != nil {
		s.links.Close()
	}
	for _, shard := range s.shards.Load().All {
		shard.Stop()
	}
	for _, x := range s.removals {
		if x.checkpoint != nil { // otherwise the shard is still in s.shards
			x.shard.Stop()
		}
	}
	if s.partitions != nil {
		s.partitions.Close()
	}
	err := errors.Join(s.pair.CloseLog(), s.pair.Release())
	if s.lock != nil {
		err = errors.Join(err, s.lock.Close())
	}
	return err
}

func (s *Set) retentionHold(id partition.ID, group string) int64 {
	if s.o.RetentionHold == nil {
		return 0
	}
	return s.o.RetentionHold(s.Catalog(), group, id.Topic)
}
