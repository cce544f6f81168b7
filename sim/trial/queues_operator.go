package trial

import (
	"errors"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// operate is the operator's task. It spreads its deletions and resets over the load.
func (w *queueWorkload) operate() {
	t := w.t
	c, d := t.newClient("queue-operator", ActorPlan{Timeout: 5 * time.Second}), t.world.Draws("actor/queue-operator")
	defer c.Close()
	due := func(done, total int) bool { return done < total && t.oracle.acked*(total+1) >= t.plan.Target*(done+1) }
	nextPause := func() time.Duration { return time.Duration(d.Skewed(100, 700)) * time.Millisecond }
	deletes, resets, denials := 0, 0, 0
	for ; t.waitDuringLoad(nextPause(), nil); t.waitOutIdlePeriod(ActorPlan{}) {
		g := sim.Pick(d, w.groups...)
		switch {
		case due(deletes, w.plan.Deletes):
			deletes++
			w.deleteJobs(c, d)
		case due(resets, w.plan.Resets):
			resets++
			if !w.reset(c, d, g) {
				return
			}
		case due(denials, 3) && w.authorizes():
			denials++
			w.deny(c, d, g.era.name)
		}
		if _, err := w.describe(c, g.era); err != nil {
			c.Turn()
		}
	}
}

// deleteJobs moves the log start of a partition.
func (w *queueWorkload) deleteJobs(c *client.Client, d *sim.Draws) {
	p := int32(d.Below(int64(w.plan.Partitions)))
	offset := sim.Pick(d, w.ends[p], d.Between(min(w.deleted[p], w.ends[p]), w.ends[p]))
	// Raise the limit before sending: the request may take effect even if its response is lost.
	w.deleted[p] = max(w.deleted[p], offset)
	start, err := c.DeleteRecords(jobsTopic, p, offset)
	w.t.world.Note("oracle: %s-%d: delete records below %d: start %d, %v", jobsTopic, p, offset, start, err)
	if err == nil {
		w.starts[p] = max(w.starts[p], start)
		w.reached["log starts moved"]++
	}
}

// describe returns the start offsets of a group, and checks that they never decrease and follow the log start (Q7).
func (w *queueWorkload) describe(c *client.Client, era *shareEra) ([]int64, error) {
	addr, err := c.Coordinator(era.name)
	if err != nil {
		return nil, err
	}
	// Until a queue has delivered a record, the coordinator may report the offset that a reset requested instead of the
	// leader's actual start offset.
	open := make([]bool, len(era.queues))
	for p, q := range era.queues {
		open[p] = q.latest != nil
	}
	starts, err := c.ShareOffsets(addr, era.name, jobsTopic, w.plan.Partitions)
	w.t.world.Note("oracle: share group %s starts at %v: %v", era.name, starts, err)
	for p, start := range starts {
		switch q := era.queues[p]; {
		case start < q.described || (start < 0 && open[p]) || (start >= 0 && start < q.minStart):
			w.t.violate(checks.Q7, "share group %s: the start offset fell to %d from %d",
				q.name(), start, max(q.described, q.minStart))
		case w.trailsLogStart(q, open[p], start):
			w.t.violate(checks.Q7, "share group %s: the start offset %d is below the log start %d", q.name(), start, w.starts[p])
		case start >= 0:
			q.described, q.maxStart = start, min(q.maxStart, start)
			w.reached["start offsets described"]++
		}
	}
	return starts, err
}

// trailsLogStart reports whether a queue's described start offset is below the log start without a reason. Whether a
// dead letter was the reason is judged at the end, when the history has the requests that are now in flight.
func (w *queueWorkload) trailsLogStart(q *queueHistory, hasDelivered bool, start int64) bool {
	if w.t.exempt(checks.ExemptPendingReset, !hasDelivered) || start >= w.starts[q.partition] {
		return false
	}
	if q.era.plan.Letters {
		q.heldStarts = append(q.heldStarts, start)
	}
	return !q.era.plan.Letters
}

// The ways to reset a share group. The values are also coverage keys.
const (
	offsetsAltered = "offsets altered"
	offsetsDeleted = "offsets deleted"
	groupDeleted   = "groups deleted"
)

// reset makes a group's members leave, and then alters its offsets, deletes them, or deletes the group.
func (w *queueWorkload) reset(c *client.Client, d *sim.Draws, g *shareGroup) bool {
	g.era.closing = true
	for g.era.members > 0 {
		w.t.host.Clock.Sleep(20 * time.Millisecond)
	}
	what := sim.Pick(d, offsetsAltered, offsetsAltered, offsetsDeleted, groupDeleted)
	if what != offsetsAltered {
		return w.resetTo(c, g, what, nil)
	}
	var starts []int64
	for _, end := range w.ends {
		starts = append(starts, d.Between(max(end-15, 0), end))
	}
	return w.resetTo(c, g, what, starts)
}

// resetTo resets a group whose members have stopped, and begins its next era. starts holds the new start offsets for
// offsetsAltered, and is otherwise nil. If an unanswered request may still take effect, the group switches to a new id
// instead.
func (w *queueWorkload) resetTo(c *client.Client, g *shareGroup, what string, starts []int64) bool {
	t, old := w.t, g.era
	order := map[string]func(addr string) error{
		offsetsAltered: func(addr string) error { return c.AlterShareOffsets(addr, old.name, jobsTopic, starts) },
		offsetsDeleted: func(addr string) error { return c.DeleteShareOffsets(addr, old.name, jobsTopic) },
		groupDeleted:   func(addr string) error { return deleteGroupAt(c, addr, old.name) },
	}[what]
	next, delayed := w.newEra(g, old.name, starts), false
	if !w.retry(c, "resetting "+old.name, func() error {
		addr, err := c.Coordinator(old.name)
		if err != nil {
			return err
		}
		b := t.brokerAt(addr)
		at := shareSession{broker: b, boots: b.node.Boots()}
		err = order(addr)
		t.world.Note("oracle: share group %s: %s %v: %v", old.name, what, starts, err)
		delayed = errors.Is(err, client.ErrUnanswered) && (!at.gone() || (b.node.Boots() != at.boots && b.node.Running()))
		absent := client.IsCode(err, wire.ErrGroupIdNotFound) || client.IsCode(err, wire.ErrUnknownTopicOrPartition)
		if delayed || (starts == nil && absent) {
			return nil
		}
		return err
	}) {
		return false
	}
	if delayed { // the unanswered request could still reset the group at any time when it is empty
		w.reached["groups renamed"]++
		return w.rename(c, g)
	}
	w.reached[what]++
	g.era, w.eras = next, append(w.eras, next)
	return true
}

func deleteGroupAt(c *client.Client, addr, group string) error {
	response, err := c.Do(addr, &wire.DeleteGroupsRequest{GroupsNames: []string{group}})
	if err != nil {
		return err
	}
	return response.(*wire.DeleteGroupsResponse).Results[0].ErrorCode.Err()
}

// The values of ACL fields in the protocol.
const (
	aclAny     = 1
	aclLiteral = 3
	aclDeny    = 2
	aclAllow   = 3
)

func (w *queueWorkload) authorizes() bool {
	return w.t.plan.Broker.Properties["authorizer.class.name"] != ""
}

// createACL adds an ACL for the anonymous principal on a group, or on the jobs topic if group is "".
func createACL(c *client.Client, group string, operation access.Operation, permission int8) error {
	acl := wire.CreateAclsRequestAclCreation{
		ResourceType:        int8(access.Group),
		ResourceName:        group,
		ResourcePatternType: aclLiteral,
		Principal:           access.Anonymous,
		Host:                "*",
		Operation:           int8(operation),
		PermissionType:      permission,
	}
	if group == "" {
		acl.ResourceType, acl.ResourceName = int8(access.Topic), jobsTopic
	}
	response, err := c.Do(c.Any(), &wire.CreateAclsRequest{Creations: []wire.CreateAclsRequestAclCreation{acl}})
	if err != nil {
		return err
	}
	return response.(*wire.CreateAclsResponse).Results[0].ErrorCode.Err()
}

// allow grants all operations on a group, or on the jobs topic if group is "". Without it, a later deny ACL would also
// end the default access to a resource without ACLs.
func (w *queueWorkload) allow(c *client.Client, group string) bool {
	return !w.authorizes() || w.retry(c, "creating an ACL", func() error {
		return createACL(c, group, access.All, aclAllow)
	})
}

// deny denies READ on a group or on the topic for a while. Refused requests must cost no delivery and change no record.
func (w *queueWorkload) deny(c *client.Client, d *sim.Draws, group string) {
	if createACL(c, sim.Pick(d, group, ""), access.Read, aclDeny) == nil {
		w.reached["READ denied"]++
	}
	w.t.waitDuringLoad(time.Duration(d.Skewed(50, 1000))*time.Millisecond, nil)
	w.retry(c, "deleting an ACL", func() error { return deleteDenials(c) })
}

// liftDenial deletes the denials again after an authorization error: a delayed request may have created one.
func (w *queueWorkload) liftDenial(c *client.Client, err error) {
	if client.IsCode(err, wire.ErrGroupAuthorizationFailed) || client.IsCode(err, wire.ErrTopicAuthorizationFailed) {
		_ = deleteDenials(c) // if this fails, the caller's next retry calls liftDenial again
	}
}

func deleteDenials(c *client.Client) error {
	response, err := c.Do(c.Any(), &wire.DeleteAclsRequest{Filters: []wire.DeleteAclsRequestFilter{
		{
			ResourceTypeFilter: aclAny,
			PatternTypeFilter:  aclLiteral,
			Operation:          int8(access.Read),
			PermissionType:     aclDeny,
		},
	}})
	if err != nil {
		return err
	}
	return response.(*wire.DeleteAclsResponse).FilterResults[0].ErrorCode.Err()
}
