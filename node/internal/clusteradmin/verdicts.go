package clusteradmin

import (
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/internal/recovery"
	"millrace/node/store"
)

// verdictTimeout limits each round of requests to the brokers that have replicas.
const verdictTimeout = time.Second

// explainVerdict returns the name, the cause and the action of a verdict. All commands take their wording from here.
func explainVerdict(j *store.Judged) adminapi.Verdict {
	v := explainState(j.State, j.Undeclared)
	if j.Incomplete {
		v.Cause += " (records are corrupt or missing on the leader, which serves again once they are repaired)"
	}
	if j.NotInShard {
		v.Cause += " (the recovered metadata may lack a reassignment or deletion)"
	}
	return v
}

func explainState(state recovery.State, waitsFor []int32) adminapi.Verdict {
	switch state {
	case recovery.Waiting:
		brokers := human.Brokers(waitsFor)
		return adminapi.Verdict{
			State: "waiting", WaitsFor: waitsFor,
			Cause: brokers + " may have acknowledged records that no reachable broker has",
			Action: "start or reconnect " + brokers + ", and repair stalled disks; " +
				"if a disk is lost for good, see `millrace recover partitions --help`",
		}
	case recovery.NeedsAcceptance:
		return adminapi.Verdict{
			State: "needs-acceptance", Cause: "the remaining replicas may lack acknowledged records",
			Action: "if it stays offline, preview the loss with `millrace recover partitions --dry-run`, " +
				"and accept it with `millrace topic elect-leaders --unclean TOPIC`",
		}
	case recovery.Misplaced:
		return adminapi.Verdict{
			State: "misplaced", Cause: "the remaining replicas are outdated, or on other brokers",
			Action: "wait a minute, then see `millrace recover partitions --dry-run` and `millrace recover copies list`",
		}
	case recovery.Unproven:
		return adminapi.Verdict{
			State: adminapi.StateUnproven, Cause: "the remaining replicas are incomplete, retired or do not respond",
			Action: "see `millrace cluster health`",
		}
	case recovery.Lost:
		return adminapi.Verdict{
			State: adminapi.StateLost, Cause: "no replica remains",
			Action: "save any set-aside copies with `millrace recover copies restore --to`, then delete the topic",
		}
	}
	return adminapi.Verdict{
		State: "resuming", Cause: "enough replicas are up for an election, a repair or a rescue",
		Action: "wait; if it lasts, see `millrace cluster health`",
	}
}

// partitionVerdicts serves adminapi.CallPartitionVerdicts.
func partitionVerdicts(c *core.Request, q *adminapi.VerdictRequest) (*adminapi.Verdicts, error) {
	image, failed := c.LinearizableCatalog(c.Now().Add(2 * c.Broker.ReadIndexTimeout()))
	if failed.Error != wire.ErrNone {
		return nil, adminapi.Errorf(failed.Error, "%s", failed.Message)
	}
	lost := union(q.Lost, nil)
	declared := len(lost) > 0
	for _, node := range lost {
		b, ok := image.Broker(node)
		if !ok {
			return nil, adminapi.Errorf(wire.ErrResourceNotFound, "broker %d does not exist", node)
		}
		declared = declared && image.DeclaredLost(b.Directory)
	}
	defer c.EndWait(c.BeginWait())
	all := []adminapi.Verdict{}
	for _, j := range c.Broker.Store.Verdicts(image, lost, verdictTimeout) {
		v := explainVerdict(&j)
		v.Partitions = selectedNames(image, j.Partitions, q.Topics)
		if len(v.Partitions) == 0 || (len(lost) > 0 && !mayLoseRecords(image, &j, lost)) {
			continue
		}
		if j.Stranded && j.Best.Replica != 0 {
			v.Excluded = j.Excluded
		}
		all = addVerdict(all, v)
	}
	return &adminapi.Verdicts{Verdicts: all, AfterRecovery: recovery.MayHaveOrphans(image), Declared: declared}, nil
}

// addVerdict appends a verdict, or adds its partitions to an equal one.
func addVerdict(all []adminapi.Verdict, v adminapi.Verdict) []adminapi.Verdict {
	for i, other := range all {
		if other.Cause == v.Cause && slices.Equal(other.Excluded, v.Excluded) {
			all[i].Partitions = append(other.Partitions, v.Partitions...)
			return all
		}
	}
	return append(all, v)
}

// mayLoseRecords reports whether one of the lost brokers may have records that the judged partitions otherwise lack.
func mayLoseRecords(image *catalog.Image, j *store.Judged, lost []int32) bool {
	return j.State != recovery.Resuming && slices.ContainsFunc(lost, func(node int32) bool {
		return j.NotInShard || slices.Contains(j.Excluded, node) || recovery.AbsentSinceRecovery(image, node)
	})
}

// selectedNames names the partitions that VerdictRequest.Topics selects.
func selectedNames(image *catalog.Image, ids []catalog.PartitionID, topics map[string][]int32) (names []string) {
	for _, id := range ids {
		selected := len(topics) == 0
		if t, visible := image.TopicByID(id.Topic); visible && !selected {
			indexes, named := topics[t.Name]
			selected = named && (len(indexes) == 0 || slices.Contains(indexes, id.Index))
		}
		if selected {
			names = append(names, core.PartitionName(image, id))
		}
	}
	return names
}

// explainOffline divides the offline partitions of a health check by their verdicts. It keeps the original problems
// unless the verdicts cover all their partitions, so that it never hides one.
func (s *Service) explainOffline(h *health.Check, image *catalog.Image) {
	first := slices.IndexFunc(h.Problems, health.Offline.Is)
	if first < 0 {
		return
	}
	verdicts := s.broker.Store.Verdicts(image, nil, verdictTimeout)
	h.Warnings = withoutLostMoves(h.Warnings, lostMoves(image, verdicts))
	var explained []Problem
	for state := recovery.Resuming; state <= recovery.Lost; state++ {
		explained = append(explained, offlineProblem(image, verdicts, state)...)
	}
	if countOffline(explained) >= countOffline(h.Problems) {
		h.Problems = slices.Insert(slices.DeleteFunc(h.Problems, health.Offline.Is), first, explained...)
	}
}

// lostMoves returns the names of the lost partitions that have a reassignment. It is read by key only.
func lostMoves(image *catalog.Image, verdicts []store.Judged) map[string]bool {
	lost := map[string]bool{}
	for _, j := range verdicts {
		for _, id := range j.Partitions {
			if _, moving := image.Moves.Get(id); moving && j.State == recovery.Lost {
				lost[core.PartitionName(image, id)] = true
			}
		}
	}
	return lost
}

// withoutLostMoves takes lost partitions out of the warnings of stalled reassignments, whose advice cannot help them. A
// warning has only a count and examples, so it stays if its unnamed partitions may be others.
func withoutLostMoves(warnings []Problem, lost map[string]bool) (kept []Problem) {
	for _, p := range warnings {
		if health.ReassignmentStalled.Is(p) && len(p.Examples) > 0 {
			others := slices.DeleteFunc(slices.Clone(p.Examples), func(name string) bool { return lost[name] })
			if len(others) == 0 && p.Partitions <= len(lost) {
				continue
			}
			if len(others) > 0 {
				p.Partitions, p.Examples = p.Partitions-len(p.Examples)+len(others), others
			}
		}
		kept = append(kept, p)
	}
	return kept
}

// incompletePartitions reports those that this broker leads, but may be unable to repair while a member is down. Their
// shard has a leader, so checkReplication does not find them.
func (s *Service) incompletePartitions(image *catalog.Image) []Problem {
	var verdicts []store.Judged
	for _, n := range s.broker.Store.IncompletePartitions(image) {
		_, p, _ := image.Partition(n.ID)
		listed, _ := image.Shard(p.Shard)
		v := recovery.JudgeIncomplete(image, listed, recovery.Assumptions{})
		verdicts = append(verdicts, store.Judged{Verdict: v, Partitions: []catalog.PartitionID{n.ID}})
	}
	found := offlineProblem(image, verdicts, recovery.Waiting)
	for i := range found {
		found[i].Subject = health.OnBroker(s.broker.Config.NodeID)
	}
	return found
}

// offlineProblem returns the one problem of the partitions in a state, or none.
func offlineProblem(image *catalog.Image, verdicts []store.Judged, state recovery.State) (found []Problem) {
	problem := health.Offline.Problem(health.Subject{}, "no leader")
	merged := store.Judged{State: state}
	for _, j := range verdicts {
		for _, id := range j.Partitions {
			if t, visible := image.TopicByID(id.Topic); visible && j.State == state {
				health.TopicPartition{Topic: t.Name, Index: int(id.Index)}.AddTo(&found, problem)
				merged.Undeclared = union(merged.Undeclared, j.Undeclared)
				merged.Incomplete = merged.Incomplete || j.Incomplete
				merged.NotInShard = merged.NotInShard || j.NotInShard
			}
		}
	}
	// What delays an election follows from the other problems, such as a full disk; see health.ExplainReplication.
	if len(found) > 0 && state != recovery.Resuming {
		v := explainVerdict(&merged)
		found[0].Cause, found[0].Action = v.Cause, v.Action
	}
	return found
}

func countOffline(problems []Problem) (partitions int) {
	for _, p := range problems {
		if health.Offline.Is(p) {
			partitions += p.Partitions
		}
	}
	return partitions
}

// union returns the brokers of two lists, sorted and without duplicates.
func union(a, b []int32) []int32 {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}
