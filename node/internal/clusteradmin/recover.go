package clusteradmin

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/reassignment"
	"millrace/node/internal/recovery"
	"millrace/node/store"
)

// recoverPartitions serves an ElectLeaders request that carries a RecoveryRequest.
func (s *Service) recoverPartitions(c *core.Request, q *wire.ElectLeadersRequest, a *wire.ElectLeadersResponse) {
	var asked adminapi.RecoveryRequest
	if err := json.Unmarshal(q.MillraceRecover, &asked); err != nil {
		a.ErrorCode = wire.ErrInvalidRequest
		return
	}
	r := partitionRecovery{broker: s.broker, req: c, RecoveryRequest: asked}
	told := r.run(q.TimeoutMs)
	a.MillraceTold, _ = json.Marshal(told)
}

// partitionRecovery is the state of one RecoveryRequest.
type partitionRecovery struct {
	broker *core.Broker
	req    *core.Request
	adminapi.RecoveryRequest
	// vanished are the partitions that no broker has, although their shard has survivors. It is read by key only.
	vanished map[catalog.PartitionID]bool
	// verified has, by shard, the broker that has verified all its segments. It is read by key only.
	verified map[uint64]int32
}

// verifyDivisor limits the verification to a part of the request's time, which leaves the rest for the recovery.
const verifyDivisor = 3

func (r *partitionRecovery) run(timeoutMs int32) adminapi.RecoveryResult {
	defer r.req.EndWait(r.req.BeginWait())
	told := adminapi.RecoveryResult{Shards: []adminapi.StrandedShard{}}
	b, deadline := r.broker, r.req.ChangeDeadline(timeoutMs)
	image, failed := r.req.LinearizableCatalog(deadline)
	if failed.Error != wire.ErrNone {
		told.Refusal = failed.Message + ": if the controller quorum has lost its majority, see `millrace recover controllers`"
		return told
	}
	if told.Refusal = r.refusal(image); told.Refusal != "" {
		return told
	}
	found, ready := r.findStranded(deadline)
	if ready && r.Verify && len(found) > 0 {
		now := b.Host.Clock.Now()
		r.verified = b.Store.VerifySurvivors(found, now.Add(deadline.Sub(now)/verifyDivisor))
		found, ready = r.findStranded(deadline) // corruption changes the verdicts
	}
	if !ready {
		told.Refusal = "the controller is still switching to a newer replica that has returned; nothing was changed: retry"
		return told
	}
	offsets := make([][]store.Intact, len(found))
	for i := range found { // before the recovery, which commits the survivor's whole log
		if r.Offsets && !found[i].Clean {
			offsets[i] = b.Store.IntactOffsets(&found[i], b.Host.Clock.Now().Add(reassignment.QueryTimeout))
		}
	}
	if r.Do {
		if result := r.accept(image, found); result.Error != wire.ErrNone {
			told.Refusal = result.Message
			return told
		}
		resuming := slices.DeleteFunc(slices.Clone(found), func(at store.Judged) bool { return at.WaitsFor() != nil })
		for r.anyWaiting(resuming) && b.Host.Clock.Now() < deadline {
			b.Host.Clock.Sleep(100 * time.Millisecond)
			r.findVanished()
		}
	}
	vanished := r.findVanished()
	for i := range found {
		told.Shards = append(told.Shards, r.describe(&found[i], offsets[i])...)
	}
	told.Shards = slices.DeleteFunc(append(told.Shards, vanished), func(s adminapi.StrandedShard) bool {
		return len(s.Partitions) == 0
	})
	return told
}

// findVanished updates r.vanished, and returns those partitions as an entry of the report.
func (r *partitionRecovery) findVanished() adminapi.StrandedShard {
	image, entry := r.broker.Store.Catalog(), adminapi.StrandedShard{Best: -1}
	r.vanished = map[catalog.PartitionID]bool{}
	for _, j := range r.broker.Store.JudgeMisplaced(image, recovery.Assumptions{Lost: r.Lost}, verdictTimeout) {
		if j.State == recovery.Lost && len(j.Missing) > 0 {
			r.vanished[j.Partitions[0]] = true
			entry.Missing = j.Missing
			entry.Partitions = append(entry.Partitions, core.PartitionName(image, j.Partitions[0]))
		}
	}
	return entry
}

// describe returns the report's entries for a shard: one for its intact partitions, and one for the others. offsets is
// nil, or describes each of its partitions.
func (r *partitionRecovery) describe(at *store.Judged, offsets []store.Intact) []adminapi.StrandedShard {
	image := r.broker.Store.Catalog()
	intact := adminapi.StrandedShard{Missing: at.Missing, Best: at.BestNode(), Clean: true}
	others := adminapi.StrandedShard{Missing: at.Missing, Best: at.BestNode(), Lost: at.Lost, WaitsFor: at.WaitsFor()}
	if node, ok := r.verified[at.Shard]; ok && node == at.BestNode() {
		intact.Verified, others.Verified = true, true
	}
	for i, id := range at.Partitions {
		if r.vanished[id] {
			continue
		}
		entry := &others
		if at.IsIntact(id) && at.WaitsFor() == nil {
			entry = &intact
		}
		entry.Partitions = append(entry.Partitions, core.PartitionName(image, id))
		if r.isWaiting(image, at, id) {
			entry.Waiting++
		}
		if offsets != nil && !entry.Clean {
			addLoss(entry, offsets[i], at.OnlyGaps)
		}
	}
	return []adminapi.StrandedShard{others, intact}
}

// addLoss adds the offsets that a partition may lose to its entry.
func addLoss(entry *adminapi.StrandedShard, offsets store.Intact, onlyHoles bool) {
	entry.LostFrom = append(entry.LostFrom, offsets.Below)
	var loss adminapi.PartitionLoss
	for _, hole := range offsets.Holes {
		loss.Holes = append(loss.Holes, adminapi.Offsets(hole))
	}
	if !onlyHoles {
		loss.From = &offsets.End
	}
	entry.Losses = append(entry.Losses, loss)
}

// findStranded lists the shards without a quorum. Except in a dry run, it waits until none is Reselecting.
func (r *partitionRecovery) findStranded(deadline host.Instant) (found []store.Judged, ready bool) {
	clock := r.broker.Host.Clock
	for {
		found = r.broker.Store.FindStranded(r.Lost, clock.Now().Add(reassignment.QueryTimeout))
		ready = !r.Do || !slices.ContainsFunc(found, func(at store.Judged) bool { return at.Reselecting })
		if ready || clock.Now() >= deadline {
			return found, ready
		}
		clock.Sleep(100 * time.Millisecond)
	}
}

// refusal returns why the brokers cannot be declared lost, or "".
func (r *partitionRecovery) refusal(image *catalog.Image) string {
	for _, node := range r.Lost {
		switch broker, ok := image.Broker(node); {
		case !ok:
			return fmt.Sprintf("there is no broker %d", node)
		case !broker.Fenced && r.Do:
			return fmt.Sprintf("broker %d is alive: stop it first, and retry after the session timeout; "+
				"if it already has a new disk, use an unclean election instead (docs/recovering.md)", node)
		}
		if u, unjoined := r.broker.Store.Unjoined(image, node); unjoined && r.Do {
			return u.Refusal()
		}
	}
	return ""
}

// accept declares the disks lost and accepts the resulting data loss. It accepts none where a broker is only down,
// because that broker may return with the missing records, which could then only be set aside.
func (r *partitionRecovery) accept(image *catalog.Image, found []store.Judged) catalog.Result {
	deadline := r.req.ChangeDeadline(0)
	for _, node := range r.Lost {
		broker, _ := image.Broker(node)
		if result := loseDirectory(r.req, image, broker, deadline); result.Error != wire.ErrNone {
			return result
		}
	}
	for i := range found {
		if found[i].BestNode() < 0 || found[i].Undeclared != nil {
			continue
		}
		command := r.broker.Store.AcceptLoss(found[i].Shard, catalog.LoseAnywhere, "the loss was accepted"+byPrincipal(r.req))
		if result := r.req.ChangeCatalog(command, deadline, core.OnCluster(access.Alter)); result.Error != wire.ErrNone {
			return result
		}
	}
	return catalog.Result{}
}

// anyWaiting reports whether isWaiting is true of any partition.
func (r *partitionRecovery) anyWaiting(found []store.Judged) bool {
	image := r.broker.Store.Catalog()
	return slices.ContainsFunc(found, func(at store.Judged) bool {
		return slices.ContainsFunc(at.Partitions, func(id catalog.PartitionID) bool { return r.isWaiting(image, &at, id) })
	})
}

// isWaiting reports whether a partition has no leader, but has a surviving replica or waits for a broker that is down.
func (r *partitionRecovery) isWaiting(image *catalog.Image, at *store.Judged, id catalog.PartitionID) bool {
	if at.BestNode() < 0 && at.Undeclared == nil {
		return false
	}
	t, _, ok := image.Partition(id)
	if !ok || r.vanished[id] {
		return false
	}
	_, _, _, led := r.broker.Cluster.PartitionLeader(t, int(id.Index))
	return !led
}

// byPrincipal returns " by PRINCIPAL" for an authenticated client, otherwise "".
func byPrincipal(c *core.Request) string {
	if c.Principal != nil && c.Principal.User() != access.Anonymous {
		return " by " + c.Principal.User()
	}
	return ""
}

// electUnclean makes a surviving replica the leader of a partition. The other partitions of its shard stay offline, unless the
// request or their topic's configuration allows the loss of acknowledged records.
func (e *electing) electUnclean(t *catalog.Topic, index int) (wire.ErrorCode, string) {
	defer e.req.EndWait(e.req.BeginWait())
	b := e.broker
	id := catalog.PartitionID{Topic: t.ID, Index: int32(index)}
	asked := false
	for {
		image := b.Store.Catalog()
		now, p, ok := image.Partition(id)
		if !ok {
			return wire.ErrUnknownTopicOrPartition, "No such topic as " + t.Name
		}
		if _, _, _, led := b.Cluster.PartitionLeader(now, index); led {
			return wire.ErrNone, ""
		}
		if !asked {
			found := b.Store.FindStranded(nil, e.deadline)
			i := slices.IndexFunc(found, func(s store.Judged) bool { return s.Shard == p.Shard })
			if i >= 0 && !found[i].Reselecting {
				if found[i].BestNode() < 0 {
					return wire.ErrEligibleLeadersNotAvailable, "No broker that is there has a replica."
				}
				command := b.Store.AcceptLoss(p.Shard, catalog.LoseWhereAllowed, "an unclean election was asked for"+byPrincipal(e.req))
				command.Elected = e.requested(found[i].Partitions)
				if result := e.req.ChangeCatalog(command, e.deadline, core.OnCluster(access.Alter)); result.Error != wire.ErrNone {
					return result.Error, result.Message
				}
				asked = true
			}
		}
		if b.Host.Clock.Now() >= e.deadline {
			return wire.ErrEligibleLeadersNotAvailable, "No leader was found in time. Unreachable brokers are awaited until their session timeout."
		}
		b.Host.Clock.Sleep(100 * time.Millisecond)
	}
}
