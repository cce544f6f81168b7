package trial

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// movingApplication is an operator who moves one application back and forth between two clusters, while another one stays.
// Whatever a command reports as complete must be complete (X5), and each cluster decides about what it owns (X6).
type movingApplication struct {
	*mirroring
	// acked are the values that producers were told are in movingTopic, and offset is the group's last commit.
	acked  []string
	offset int64
}

const (
	movingTopic, stayingTopic = "moving", "staying"
	movingGroup               = "mover"
)

func (w *mirroring) moveApplication() bool {
	if w.plan.Moves == 0 {
		return true
	}
	configure := func(_ *broker, c *node.Config) {
		c.CleanInterval = 200 * time.Millisecond
		c.Properties["authorizer.class.name"] = config.StandardAuthorizer
		c.Properties["allow.everyone.if.no.acl.found"] = "true"
		c.Properties["offsets.topic.num.partitions"] = "2"
	}
	a := &movingApplication{mirroring: &mirroring{
		t: w.t, plan: w.plan, d: w.d, name: "move",
		source: w.t.newSite("east", 1, configure), target: w.t.newSite("west", sim.Pick(w.d, 1, 1, w.plan.Nodes), configure),
	}}
	ok := a.setUp() && (w.d.Chance(0.5) || a.longOutage())
	for move := 0; ok && move < w.plan.Moves; move++ {
		ok = (move == 0 || a.reverse(move)) && a.moveGroup() && a.cutOver() && (move > 0 || a.cleanUpSource())
	}
	return ok && a.source.stop() && a.target.stop()
}

// on repeats a step on a cluster until it succeeds.
func (a *movingApplication) on(s *site, check *checks.Check, what string, step func(*client.Client) error) bool {
	c := s.client("application")
	defer c.Close()
	return a.t.eventually(check, what, func() error {
		a.source.boot()
		a.target.boot()
		c.Turn()
		return step(c)
	})
}

func (a *movingApplication) setUp() bool {
	create := func(name string, configs ...string) bool {
		return a.on(a.source, checks.D17, "liveness: creating "+name, func(c *client.Client) error {
			if err := c.CreateTopic(name, 1, configs...); !errors.Is(err, wire.ErrTopicAlreadyExists) {
				return err
			}
			return nil
		})
	}
	return create(movingTopic, "retention.ms", "-1", "retention.bytes", "-1") &&
		create(stayingTopic, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0", "segment.ms", "100", "delete.retention.ms", "100") &&
		a.grant(a.source, access.Topic, access.Anything, access.Anonymous) &&
		a.grant(a.source, access.Topic, movingTopic, "User:mover") && a.grant(a.source, access.TransactionalID, "mover", "User:mover") &&
		a.grant(a.source, access.Topic, movingTopic, "User:leaver") && a.grant(a.source, access.Topic, stayingTopic, "User:stayer") &&
		a.operator("creating a mirror", func(c *client.Client) error { return a.define(c, a.name, "", false) })
}

func (a *movingApplication) define(c *client.Client, name, topics string, failback bool) error {
	q := adminapi.MirrorQuery{Operation: adminapi.MirrorCreate, Token: a.t.token(), Failback: failback}
	q.Link.Name, q.Link.Topics, q.Link.Source.Brokers = name, topics, a.source.addresses()
	if failback && a.d.Chance(0.5) {
		q.Link.Rate = 30 // a batch in about two seconds, so that the failover begins with a lag
	}
	_, err := operate(c, &q)
	if err != nil && strings.Contains(err.Error(), "already exists") {
		return nil
	}
	return err
}

func (a *movingApplication) send(s *site, topic, key string, value []byte) *client.Batch {
	c := s.client("producer")
	defer c.Close()
	p := client.NewProducer(c, client.ProducerOptions{Acks: -1, Delivery: 10 * time.Second, Done: func(*client.Batch) {}})
	b := &client.Batch{Topic: topic, Records: []client.Record{{Key: []byte(key), Value: value, Timestamp: a.t.host.Clock.Wall().UnixMilli()}}}
	p.Send(b)
	for p.Pump() {
	}
	return b
}

// append writes a new record to movingTopic, and reports whether it was acknowledged.
func (a *movingApplication) append(s *site) bool {
	a.written++
	value := fmt.Sprint(a.written)
	acked := a.send(s, movingTopic, "", []byte(value)).Outcome == client.Acked
	if acked {
		a.acked = append(a.acked, value)
	}
	return acked
}

func (a *movingApplication) mustAppend(s *site) bool {
	return a.on(s, checks.D17, "liveness: a write to the owner of a topic", func(*client.Client) error {
		if !a.append(s) {
			return errors.New("it was not acknowledged")
		}
		return nil
	})
}

// longOutage deletes a key while the mirror is away for longer than delete.retention.ms.
func (a *movingApplication) longOutage() bool {
	equal := func(c *client.Client) error {
		from := a.source.client("comparer")
		defer from.Close()
		original, err := readContents(from, client.TopicPartition{Topic: stayingTopic})
		copied, failed := readContents(c, client.TopicPartition{Topic: stayingTopic})
		if got, want := liveValues(copied), liveValues(original); !maps.Equal(got, want) {
			return cmp.Or(err, failed, fmt.Errorf("got %v, want %v", got, want))
		}
		return cmp.Or(err, failed)
	}
	a.send(a.source, stayingTopic, "erased", []byte("value"))
	if !a.on(a.target, checks.X1, "mirror: a table differs from its source", equal) {
		return false
	}
	for _, b := range a.target.brokers() {
		b.node.Crash(sim.Kill)
	}
	a.send(a.source, stayingTopic, "erased", nil)
	for n := range 8 {
		a.t.host.Clock.Sleep(400 * time.Millisecond)
		a.send(a.source, stayingTopic, "kept", fmt.Append(nil, n))
	}
	return a.on(a.target, checks.X1, "mirror: a table differs from its source after an outage", func(c *client.Client) error {
		r, err := a.ask(c, adminapi.MirrorQuery{})
		missed := func(t adminapi.MirrorTopic) bool { return strings.Contains(t.Reason, "tombstones") }
		if err == nil && a.t.exempt(checks.ExemptResumeAfterOutage, slices.ContainsFunc(r.Mirrors[0].Topics, missed)) {
			a.t.world.Reach("(mirror) a missed tombstone")
			_, err = a.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorResume, Topics: stayingTopic})
		}
		return cmp.Or(err, equal(c))
	})
}

func liveValues(x contents) map[string]string {
	values := map[string]string{}
	for _, r := range x.committed {
		values[string(r.Key)] = string(r.Value)
	}
	maps.DeleteFunc(values, func(_, value string) bool { return value == "" })
	return values
}

// failOver repeats a planned failover until it has taken place.
func (a *movingApplication) failOver(q adminapi.MirrorFailoverRequest) bool {
	q.Name, q.Planned = a.name, true
	return a.operator("a planned failover of a part", func(c *client.Client) error {
		defer c.Turn()
		q.Token = a.t.token()
		for send := adminTransport(c, c.Any()); ; {
			switch r, err := adminapi.CallMirrorFailover.Invoke(send, &q); {
			case err != nil:
				return err
			case r.Running:
			case len(r.Failover.Waiting) > 0:
				return errors.New(strings.Join(r.Failover.Waiting, "; "))
			default:
				return nil
			}
		}
	})
}

// moveGroup has the group commit, forwards or backwards: at the source, perhaps then at the mirror, and perhaps at the source again.
func (a *movingApplication) moveGroup() bool {
	commit := func(s *site, offset int64) bool {
		a.offset = offset
		return a.on(s, checks.D17, "liveness: a commit", func(c *client.Client) error {
			return c.CommitOffset(movingGroup, movingTopic, 0, offset, "")
		})
	}
	first, steps := a.d.Below(3), a.d.Below(3)
	for range 2 {
		if !a.mustAppend(a.source) {
			return false
		}
	}
	ok := commit(a.source, first)
	if ok && steps > 0 {
		ok = a.failOver(adminapi.MirrorFailoverRequest{Groups: movingGroup}) && a.checkGroup() && commit(a.target, (first+1)%3)
	}
	return ok && (steps < 2 || commit(a.source, (first+2)%3))
}

func (a *movingApplication) checkGroup() bool {
	got := int64(0)
	ok := a.on(a.target, checks.D17, "liveness: reading an offset", func(c *client.Client) (err error) {
		got, _, err = c.FetchOffset(movingGroup, movingTopic, 0)
		return err
	})
	if ok && got != a.offset {
		a.t.violate(checks.X5, "mirror: a move was reported as complete, but the group is at %d, want %d", got, a.offset)
	}
	return ok && got == a.offset
}

// cutOver fails the topic over beside a slow producer, which shows its rhythm first if there will be no fence.
func (a *movingApplication) cutOver() bool {
	clock, done := a.t.host.Clock, host.NewFuture[struct{}](a.t.host.Tasks)
	q, pause := adminapi.MirrorFailoverRequest{NoFence: a.d.Chance(0.15)}, time.Duration(a.d.Between(100, 1200))*time.Millisecond
	q.Topics = movingTopic
	write := func(records int) {
		for range records {
			clock.Sleep(pause)
			a.append(a.source)
		}
	}
	if a.t.exempt(checks.ExemptIrregularProducer, q.NoFence) {
		pause = 7 * time.Second
		write(2)
	}
	a.t.host.Tasks.Go("slow producer", func() {
		write(2)
		done.Set(struct{}{})
	})
	ok := a.failOver(q)
	done.Get()
	if !q.NoFence {
		a.append(a.source)
	}
	a.t.world.Reach("(mirror) partial failover")
	ok = ok && a.checkGroup() && a.mustAppend(a.target)
	return ok && a.on(a.target, checks.X5, "mirror: a move was reported as complete", func(c *client.Client) error {
		x, err := readContents(c, client.TopicPartition{Topic: movingTopic})
		for _, value := range a.acked {
			if !slices.ContainsFunc(x.all, func(r client.Fetched) bool { return string(r.Value) == value }) {
				return cmp.Or(err, fmt.Errorf("the acknowledged record %s is missing", value))
			}
		}
		return err
	})
}

// cleanUpSource revokes ACLs in both clusters. Of those at the source, only the one that has not moved may go here too.
func (a *movingApplication) cleanUpSource() bool {
	return a.revoke(a.target, "User:leaver") && a.revoke(a.source, "User:mover") && a.revoke(a.source, "User:stayer") && a.awaitACLs(a.target)
}

// reverse tries a failback in the wrong direction, and then makes one in the right direction.
func (a *movingApplication) reverse(move int) bool {
	refused := a.on(a.target, checks.X6, "mirror: ownership: a failback on the live cluster", func(c *client.Client) error {
		err := a.define(c, "wrong", movingTopic, true)
		if err != nil && strings.Contains(err.Error(), "wrong direction") {
			return nil
		}
		return cmp.Or(err, errors.New("it was accepted"))
	})
	deleted := move == 1 || a.operator("deleting a mirror", func(c *client.Client) error { // the first one still copies stayingTopic
		if _, err := a.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorDelete}); !errors.Is(err, wire.ErrResourceNotFound) {
			return err
		}
		return nil
	})
	a.source, a.target, a.name = a.target, a.source, fmt.Sprint("move-", move)
	return refused && deleted && a.operator("a failback of a part", func(c *client.Client) error { return a.define(c, a.name, movingTopic, true) }) &&
		a.awaitACLs(a.target)
}

func (a *movingApplication) grant(s *site, on access.Resource, name, principal string) bool {
	return a.allow(s, access.All, on, name, principal)
}

func (a *movingApplication) allow(s *site, to access.Operation, on access.Resource, name, principal string) bool {
	return a.on(s, checks.D17, "liveness: creating an ACL", func(c *client.Client) error {
		r, err := c.Do(c.Any(), &wire.CreateAclsRequest{Creations: []wire.CreateAclsRequestAclCreation{{
			ResourceType: int8(on), ResourceName: name, ResourcePatternType: int8(access.Literal),
			Principal: principal, Host: access.Anything, Operation: int8(to), PermissionType: aclAllow,
		}}})
		if err != nil {
			return err
		}
		return r.(*wire.CreateAclsResponse).Results[0].ErrorCode.Err()
	})
}

func (a *movingApplication) revoke(s *site, principal string) bool {
	return a.on(s, checks.D17, "liveness: deleting ACLs", func(c *client.Client) error {
		r, err := c.Do(c.Any(), &wire.DeleteAclsRequest{Filters: []wire.DeleteAclsRequestFilter{{
			ResourceTypeFilter: aclAny, PatternTypeFilter: aclAny, Operation: aclAny, PermissionType: aclAny, PrincipalFilter: &principal,
		}}})
		if err != nil {
			return err
		}
		return r.(*wire.DeleteAclsResponse).FilterResults[0].ErrorCode.Err()
	})
}

// awaitACLs waits until a cluster has exactly the two ACLs that their owner has never revoked.
func (a *movingApplication) awaitACLs(s *site) bool {
	return a.on(s, checks.X6, "mirror: ownership of ACLs", func(c *client.Client) error {
		r, err := c.Do(c.Any(), &wire.DescribeAclsRequest{ResourceTypeFilter: aclAny, PatternTypeFilter: aclAny, Operation: aclAny, PermissionType: aclAny})
		if err != nil {
			return err
		}
		var got []string
		for _, resource := range r.(*wire.DescribeAclsResponse).Resources {
			for _, acl := range resource.Acls {
				if acl.Principal != access.Anonymous {
					got = append(got, acl.Principal)
				}
			}
		}
		if want := []string{"User:mover", "User:mover"}; !slices.Equal(got, want) {
			return fmt.Errorf("%s has ACLs for %v, want %v", s.name, got, want)
		}
		return nil
	})
}
