package trial

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// quietGroup commits nothing at the source. It is assigned emptyTopic before its first record, and filledTopic after.
const quietGroup, emptyTopic, filledTopic = "quiet", "rolled-empty", "rolled-filled"

// quietMove moves that group, and then commits for it on both sides (X18). It ends idle at the source, which must not
// delay the cutover.
type quietMove struct {
	*rollingDeploy
	member rollingInstance
	// position is the end of filledTopic when the group was assigned it.
	position       int64
	settled, moved bool
}

func (r *rollingDeploy) moveQuietGroup() bool {
	q := &quietMove{rollingDeploy: r}
	steps := []func() bool{q.startAtSource, q.waitAtTarget, q.checkStarts, q.checkStaleCommit}
	return all(steps, func(step func() bool) bool { return step() })
}

// write appends a record at the source, and returns the offset after it.
func (q *quietMove) write(topic string) (end int64, ok bool) {
	ok = q.on(q.source, checks.D17, "liveness: a write to "+topic, func(*client.Client) error {
		b := q.send(q.source, topic, "", []byte("quiet"))
		end = b.Offset + 1
		if b.Outcome != client.Acked {
			return errors.New("it was not acknowledged")
		}
		return nil
	})
	return end, ok
}

func (q *quietMove) startAtSource() (ok bool) {
	if q.position, ok = q.write(filledTopic); !ok {
		return false
	}
	options := client.MemberOptions{
		Group: quietGroup, Protocol: sim.Pick(q.d, client.Eager, client.Cooperative, client.Consumer), Assignor: "range",
		Topics: []string{emptyTopic, filledTopic}, Session: 45 * time.Second, Rebalance: 45 * time.Second,
	}
	options.Taken = func(taken []client.TopicPartition) {
		q.moved = q.member.at == q.target
		if q.moved && !q.settled {
			q.t.violate(checks.X18, "mirror: rolling: a group whose position is unknown got %v here", taken)
		}
	}
	q.startInstance(&q.member, "quiet member", func(c *client.Client) {
		member := client.NewMember(c, options)
		for q.member.stays() {
			q.t.host.Clock.Sleep(500 * time.Millisecond)
			if c.Refresh(emptyTopic, filledTopic) != nil || member.Step() != nil {
				c.Turn()
			}
		}
		_ = member.Leave(false) // otherwise its session expires
	})
	return q.awaitStatus("its unknown position", hasWarning) && q.awaitOffset(emptyTopic, 0)
}

func hasWarning(g adminapi.MirrorMovingGroup) bool { return len(g.Warnings) > 0 }

// waitAtTarget moves the member while records arrive, and waits for longer than a release takes.
func (q *quietMove) waitAtTarget() bool {
	written := all([]string{emptyTopic, filledTopic}, func(topic string) bool {
		_, ok := q.write(topic)
		return ok
	})
	if !written || !q.move(&q.member, q.target) {
		return false
	}
	if q.rolling.Faults > 0 {
		q.target.crashAndRestart(q.d)
	}
	return q.awaitStatus("its stall", func(g adminapi.MirrorMovingGroup) bool { return g.StalledSeconds > 10 })
}

func (q *quietMove) checkStarts() bool {
	q.settled = true
	return q.settle(quietGroup, adminapi.UseLatest) &&
		q.await(checks.X18, "a settled group is released", func() bool { return q.moved }) &&
		q.awaitOffset(emptyTopic, 0) && q.awaitOffset(filledTopic, q.position) && q.move(&q.member, nil)
}

// checkStaleCommit requires that only a settlement gives the group a lower offset of the source.
func (q *quietMove) checkStaleCommit() bool {
	committed := q.on(q.source, checks.D17, "liveness: a commit", func(c *client.Client) error {
		return c.CommitOffset(quietGroup, filledTopic, 0, 0, "")
	})
	idle := func(g adminapi.MirrorMovingGroup) bool { return g.State == adminapi.GroupIdle && !hasWarning(g) }
	contested := func(g adminapi.MirrorMovingGroup) bool { return g.State == adminapi.GroupUnsettled }
	return committed && q.awaitStatus("its contested offset", contested) && q.awaitOffset(filledTopic, q.position) &&
		q.settle(quietGroup, adminapi.UseSource) && q.awaitOffset(filledTopic, 0) && q.awaitStatus("its return", idle)
}

func (q *quietMove) awaitStatus(what string, shows func(adminapi.MirrorMovingGroup) bool) bool {
	return q.on(q.target, checks.X18, "mirror: rolling: the status of a quiet group", func(c *client.Client) error {
		got, err := q.groupStatus(c, quietGroup)
		if !slices.ContainsFunc(got, shows) {
			return cmp.Or(err, fmt.Errorf("got %+v, want %s", got, what))
		}
		return nil
	})
}

func (q *quietMove) awaitOffset(topic string, want int64) bool {
	return q.on(q.target, checks.X18, "mirror: rolling: the offset of a quiet group", func(c *client.Client) error {
		got, _, err := c.FetchOffset(quietGroup, topic, 0)
		if got != want {
			return cmp.Or(err, fmt.Errorf("got %d in %s, want %d", got, topic, want))
		}
		return err
	})
}

// groupStatus returns what the status says about one group.
func (r *rollingDeploy) groupStatus(c *client.Client, id string) ([]adminapi.MirrorMovingGroup, error) {
	status, err := r.status(c)
	if err != nil {
		return nil, err
	}
	other := func(g adminapi.MirrorMovingGroup) bool { return g.Group != id }
	return slices.DeleteFunc(status.Rolling.Groups, other), nil
}

func (r *rollingDeploy) settle(id, use string) bool {
	q := &adminapi.MirrorSettleRequest{Group: id, Use: use}
	q.Name = r.name
	return r.on(r.target, checks.D17, "liveness: settling a group", func(c *client.Client) error {
		_, err := runMirrorJob(r.t, c, adminapi.CallMirrorSettle, q, &q.Job)
		return err
	})
}
