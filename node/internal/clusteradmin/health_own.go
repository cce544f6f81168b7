package clusteradmin

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/store"
)

// ownProblems returns the problems of this broker's volumes, replicas and links, and the replacements that it has postponed.
func (s *Service) ownProblems(image *catalog.Image) (all []Problem) {
	set, id := s.broker.Store, s.broker.Config.NodeID
	for _, v := range set.Volumes() {
		switch onlyWAL := v.Name == store.WALVolume; {
		case onlyWAL && v.Full:
			all = append(all, health.OfFullWAL(id, v.Dir))
		case onlyWAL:
			all = append(all, health.OfUsage(health.WALFilling, id, v.Total, v.Free)...)
		case v.Full:
			all = append(all, s.explainUsage(image, fullDisk(image, id))...)
		default:
			all = append(all, s.explainUsage(image, health.OfUsage(health.DiskFilling, id, v.Total, v.Free)...)...)
		}
		inodes := health.Inodes{Dir: v.Dir, Total: v.Inodes, Free: v.FreeInodes, Pending: v.PendingFiles, Full: v.InodesFull}
		all = append(all, health.OfInodes(id, inodes)...)
	}
	if limit := s.broker.MaxMessageBytes(image, &catalog.Topic{}); limit < smallestBatch {
		message := fmt.Sprintf("broker %d refuses every record, since its message.max.bytes is %d", id, limit)
		all = append(all, health.RecordLimit.Problem(health.OnBroker(id), message))
	}
	if n := set.Readiness().Retired; n > 0 {
		all = append(all, health.ReplicaRetired.Problem(health.OnBroker(id), fmt.Sprintf("broker %d has lost the log of %d of its shards", id, n)))
	}
	for _, w := range set.WaitingReplacements() {
		message := fmt.Sprintf("broker %d has an empty data directory, and waits for automatic replacement", w.Node)
		all = append(all, health.ReplacementWaiting.Because(health.OnBroker(w.Node), message, w.Reason))
	}
	all = append(all, s.lostPartitions(image)...)
	all = append(all, s.incompletePartitions(image)...)
	all = append(all, s.droppedTails(image)...)
	all = append(all, s.waitingQuorum()...)
	all = append(all, s.divergedReplicas()...)
	all = append(all, s.refusedRecoveries()...)
	all = append(all, s.corruptRecords(image)...)
	all = append(all, s.relayedLinks()...)
	all = append(all, s.waitingDeletions()...)
	all = append(all, s.writingTwice()...)
	all = append(all, s.broker.StateProblems(image)...)
	all = append(all, s.broker.ClockProblems()...)
	all = append(all, s.applyProblems()...)
	return append(all, health.OfCompactions(id, s.broker.StuckCompactions())...)
}

// writingTwice reports a volume that is saturated by writing twice.
func (s *Service) writingTwice() []Problem {
	found, id := s.broker.Store.WritingTwice(), s.broker.Config.NodeID
	if found == nil {
		return nil
	}
	message := fmt.Sprintf("the disk of broker %d is saturated, and %.0f%% of its writes are second copies of batches",
		id, 100*found.Share)
	p := health.WritingTwice.Problem(health.OnBroker(id), message)
	p.Since = found.Since
	return []Problem{p}
}

// deletionsWarnAfter is longer than the failover of a controller takes.
const deletionsWarnAfter = 5 * time.Second

// waitingDeletions reports deletions by config that wait for a controller.
func (s *Service) waitingDeletions() []Problem {
	if s.broker.Store.Policies.Delay() < deletionsWarnAfter {
		return nil
	}
	id := s.broker.Config.NodeID
	message := fmt.Sprintf("retention and compaction on broker %d wait for a controller", id)
	return []Problem{health.DeletionsWaiting.Problem(health.OnBroker(id), message)}
}

// divergedReplicas includes the followers of this broker, because one with diverged metadata cannot report anything.
func (s *Service) divergedReplicas() (all []Problem) {
	for _, r := range s.broker.Store.DivergedReplicas() {
		message := fmt.Sprintf("replicas on broker %d are from another history", r.Node)
		switch {
		case r.Metadata:
			message = fmt.Sprintf("the cluster metadata on broker %d is from another history", r.Node)
		case r.Overtaken:
			message = fmt.Sprintf("the cluster has acknowledged records since it diverged from the replicas on broker %d", r.Node)
		}
		if !slices.ContainsFunc(all, func(p Problem) bool { return p.Message == message }) {
			all = append(all, health.ReplicaDiverged.Problem(health.OnBroker(r.Node), message))
		}
	}
	return all
}

// refusedRecoveries reports the brokers that this one keeps out, or that keep it out, because of `recover controllers`.
func (s *Service) refusedRecoveries() (all []Problem) {
	for _, c := range s.broker.Store.RecoveryConflicts() {
		message := fmt.Sprintf("the controller quorum has refused the recovered metadata of broker %d", c.Node)
		p := health.RecoveryRefused.Problem(health.OnBroker(c.Node), message)
		if c.Refuses {
			p.Message = fmt.Sprintf("broker %d has another working controller quorum, which refuses this one's metadata", c.Node)
			p.Action = "the cluster is split: choose one side, stop the brokers of the other, keep their data directories, " +
				"and replace them (docs/recovering.md#a-recovery-was-refused)"
		}
		all = append(all, p)
	}
	return all
}

func (s *Service) relayedLinks() (all []Problem) {
	links, id := s.broker.Store.Links(), s.broker.Config.NodeID
	if links == nil {
		return nil
	}
	for _, p := range links.Numbers() {
		if p.Relayed && s.broker.Store.Alive(p.Node) {
			message := fmt.Sprintf("broker %d reaches broker %d only through another broker", id, p.Node)
			all = append(all, health.LinkRelayed.Problem(health.OnBroker(id), message))
		}
	}
	return all
}

func fullDisk(image *catalog.Image, id int32) Problem {
	message := fmt.Sprintf("the disk of broker %d is nearly full", id)
	if image.Deleted.Len() > 0 {
		message += "; deleted topics take space until they are purged: see `millrace topic list-deleted`"
	}
	return health.DiskFull.Problem(health.OnBroker(id), message)
}

// explainUsage adds to the problems of this broker's data volume what fills it beyond retention: holds and
// reassignments.
func (s *Service) explainUsage(image *catalog.Image, problems ...Problem) []Problem {
	for i := range problems {
		problems[i].Holders = s.broker.LocalHolders(image)
	}
	return adviseOnMoves(image, s.broker.Config.NodeID, problems...)
}

// adviseOnMoves puts a remedy that deletes no records first, if reassignments are filling a broker's disk.
func adviseOnMoves(image *catalog.Image, id int32, problems ...Problem) []Problem {
	for _, m := range image.Moves.All {
		adds := slices.Contains(m.Replicas, id) && !slices.Contains(m.Was, id)
		if !adds || !catalog.Cancellable(image, m) {
			continue
		}
		for i := range problems {
			problems[i].Action = "cancel the reassignments to this broker, which `millrace move list` shows; or " +
				problems[i].Action
		}
		break
	}
	return problems
}

// corruptRecords returns a problem for each topic whose leaders here lack records that no other replica has. The only
// replica of a reassignment's target repairs itself.
func (s *Service) corruptRecords(image *catalog.Image) (all []Problem) {
	id := s.broker.Config.NodeID
	for _, t := range image.Topics.All {
		var found []Problem
		for i, p := range t.Partitions {
			if !slices.Contains(p.Replicas, id) {
				continue
			}
			_, moving := image.Moves.Get(catalog.PartitionID{Topic: t.ID, Index: int32(i)})
			at, code := s.broker.Store.Lookup(t.ID, int32(i))
			if code != wire.ErrNone || at.Log.View().Whole || at.Shard.CanRepair(at.ID) {
				continue
			}
			if moving && len(at.Shard.Members()) == 1 {
				continue
			}
			message := fmt.Sprintf("records of %s on broker %d are corrupt or missing", t.Name, id)
			name := health.TopicPartition{Topic: t.Name, Index: i}
			name.AddTo(&found, health.RecordsCorrupt.Problem(health.Subject{Broker: &id, Topic: t.Name}, message))
		}
		all = append(all, found...)
	}
	return all
}

// lostPartitions are offline although their shard has a leader, so checkReplication does not find them.
func (s *Service) lostPartitions(image *catalog.Image) []Problem {
	names, id := s.broker.Store.LostPartitions(image), s.broker.Config.NodeID
	if len(names) == 0 {
		return nil
	}
	p := health.Offline.Because(health.OnBroker(id), fmt.Sprintf("no leader, since broker %d lacks the current records", id),
		"a reassignment or deletion was lost in a metadata recovery")
	p.Action = "see `millrace move explain TOPIC PARTITION`"
	p.Partitions, p.Examples = len(names), names[:min(len(names), health.MaxExamples)]
	return []Problem{p}
}

// smallestBatch is the size of a batch with one empty record.
const smallestBatch = 68
