package trial

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "namespaces" lets a greedy team write until its budget stops it, beside a modest team whose prefix
// extends the greedy one's. Brokers fail, and partitions are reassigned. It has a cluster of its own, because the bound
// on the overshoot depends on when there is a controller. procedure_namespaces_load.go checks each response.

const (
	// overshootTime is the manual's limit on how long a working controller lets a namespace exceed its budget: the
	// interval of the surveys, the wait for a slow broker, and a change of the metadata.
	overshootTime = 8 * time.Second
	// teamReplicas is the replication factor of the teams' topics.
	teamReplicas = 3
	// Three records fill a segment, whose file takes one block. So each takes between recordOnDisk and one byte more,
	// and a segment that is not full takes up to blockBytes more.
	blockBytes   = 4096
	recordOnDisk = blockBytes / 3
	// never is a time that no run reaches.
	never = time.Duration(math.MaxInt64 / 2)
)

// sharedCluster is the state of that procedure. Only the modest team's partition is among outages.partitions, since
// those must always accept records.
type sharedCluster struct {
	outages
	namespace adminapi.Namespace
	greedy    []*outagePartition
	// idle are the greedy team's other topics. They have two replicas and no records.
	idle []string
	// A record adds to mayHold when it is sent, unless it is refused, and to holds when it is acknowledged. Both count
	// all replicas, so the size of the greedy namespace lies between them.
	holds, mayHold int64
	// exceeded is when holds reached the budget, and controlled since when the controller has worked without a fault.
	// stopped is since when every broker must know that the namespace is full. Each is never before that.
	exceeded, controlled, stopped time.Duration
	// refused and accepted are when the greedy team last sent a record with that outcome.
	refused, accepted time.Duration
	// target is the size at which the greedy producer pauses.
	target int64
}

func shareCluster(r *round) {
	x := &sharedCluster{t: r.t, d: r.d, session: 3 * time.Second, exceeded: never, stopped: never}
	r.err = x.inCluster("shared-", sim.Pick(x.d, 3, 4), x.configureTeams, x.run)
}

// configureTeams leaves the segments without index files, so that the space which they take is known.
func (x *sharedCluster) configureTeams(b *broker, c *node.Config, nodes int) {
	x.configure(b, c, nodes)
	c.SegmentBytes, c.IndexInterval = blockBytes, blockBytes
}

func (x *sharedCluster) run() {
	x.settle()
	for range 3 {
		x.createPartition(teamReplicas, 1)
	}
	x.greedy, x.partitions = x.partitions[:2], x.partitions[2:]
	x.namespace = adminapi.Namespace{
		Prefix: "outlasting", Owner: "greedy", MaxBytes: teamReplicas * recordOnDisk * x.d.Between(40, 160),
		MaxPartitions: 5, MinReplicas: 2,
	}
	x.mayHold = int64(len(x.greedy)) * teamReplicas * blockBytes
	x.declare(x.namespace)
	x.declare(adminapi.Namespace{Prefix: x.partitions[0].topic, Owner: "modest", MaxBytes: 1 << 30})
	x.createConcurrently()
	retry := x.storeIdempotently()
	x.target = x.namespace.MaxBytes * 3 / 4
	x.startTeams()
	x.within(time.Minute, checks.O19, func() error { return differs("it is 3/4 full", x.holds >= x.target, true) })
	x.disturb()
	x.target = math.MaxInt64
	x.disturb()
	x.awaitStop()
	for range x.d.Between(1, 3) {
		x.disturb()
		x.sleep(overshootTime)
	}
	x.await(checks.O19, retry)
	for _, p := range x.greedy {
		x.await(checks.O19, func() error { return x.readBack(p, checks.O19) })
	}
	x.free()
	x.stopLoad()
}

func (x *sharedCluster) declare(n adminapi.Namespace) {
	x.await(checks.O19, func() error {
		_, err := adminapi.CallNamespaceDeclare.Invoke(
			adminTransport(x.c, x.anyAddr()), &adminapi.NamespaceDeclaration{Namespace: n})
		return err
	})
}

// createConcurrently has all brokers create topics at once, of which only some fit the limit on partitions (O20).
func (x *sharedCluster) createConcurrently() {
	running, created := 0, int64(len(x.greedy))
	for _, id := range slices.Concat(x.ids, x.ids) {
		name := fmt.Sprint(x.namespace.Prefix, "-extra", running)
		running++
		x.t.host.Tasks.Go(name, func() {
			c := client.New(x.t.host, client.Options{Name: name, Brokers: []string{x.brokers[id].addr()}})
			defer c.Close()
			c.SetReplicas(2)
			x.await(checks.O20, func() error {
				_, err := c.MakeTopic(name, 1, false)
				if err == nil || client.IsCode(err, wire.ErrTopicAlreadyExists) {
					created++
					x.idle = append(x.idle, name)
					return nil
				}
				return mustRefuse(err, wire.ErrPolicyViolation)
			})
			running--
		})
	}
	for running > 0 {
		x.sleep(100 * time.Millisecond)
	}
	if created != x.namespace.MaxPartitions {
		x.violate(checks.O20, "got %d partitions, want the limit of %d", created, x.namespace.MaxPartitions)
	}
}

// disturb injects a fault or reassigns a partition, and waits until the cluster has a controller again. A broker may
// stay absent until the next call.
func (x *sharedCluster) disturb() {
	x.controlled = never
	for _, id := range filter(x.ids, x.absent) {
		x.bringBack(id)
		x.settle()
	}
	loseOne := func() { x.takeAway(x.drawPresent(), sim.Pick(x.d, outageKill, outagePower, outageStop)) }
	sim.Pick(x.d, loseOne, loseOne, x.briefOutages, x.restartWithoutOne, x.loseQuorum, x.reassignGreedy)()
	x.settle()
	x.controlled = x.t.world.Now()
	x.c.Close() // its only bootstrap broker may be the absent one
	x.c = x.connect(2 * time.Second)
}

// loseQuorum leaves the cluster without a controller for longer than the interval of the surveys.
func (x *sharedCluster) loseQuorum() {
	victims := pickSome(x.d, x.voters, 2)
	for _, id := range victims {
		x.takeAway(id, outageKill)
	}
	x.sleep(overshootTime)
	for _, id := range victims {
		x.bringBack(id)
	}
}

// reassignGreedy moves a partition of the greedy team, slowly enough for a survey to find its extra copy.
func (x *sharedCluster) reassignGreedy() {
	p := sim.Pick(x.d, x.greedy...)
	p.target = pickSome(x.d, x.ids, teamReplicas)
	x.log("reassignment", "partition", p, "to", p.target)
	x.throttle(p, "*")
	x.mayHold += teamReplicas * blockBytes // a reassignment closes the active segment
	x.await(checks.O19, func() error { return client.Reassign(x.c, x.anyAddr(), p.topic, 0, p.target) })
	x.sleep(overshootTime)
	x.throttle(p, "")
	x.await(checks.O19, func() error { return x.reassigned(p) })
	p.replicas, p.target = p.target, nil
}

// awaitStop waits until the budget has stopped the greedy team.
func (x *sharedCluster) awaitStop() {
	x.within(2*time.Minute, checks.O18, func() error { return differs("refused", x.refused > x.controlled, true) })
	x.sleep(2 * time.Second) // until all brokers have the verdict
	x.stopped = x.t.world.Now()
}

// free makes space as a team or an operator would, and expects the writes to resume (O19).
func (x *sharedCluster) free() {
	x.exceeded, x.stopped, x.controlled = never, never, never
	if x.d.Chance(0.3) {
		x.namespace.MaxBytes = 1 << 30
		x.declare(x.namespace)
	} else {
		for _, p := range x.greedy {
			x.await(checks.O19, func() error {
				c := x.connect(2 * time.Second)
				defer c.Close()
				_, err := c.DeleteRecords(p.topic, 0, -1)
				return err
			})
		}
	}
	freed := x.t.world.Now()
	resumed := func() error { return differs("it has resumed", x.accepted > freed, true) }
	unmeasured := false
	x.within(2*overshootTime, checks.O19, func() error {
		if late := x.t.world.Now()-freed > 2*overshootTime; late && resumed() != nil {
			if unmeasured = x.t.exempt(checks.ExemptUnmeasuredPartition, x.hasOfflineTopic()); unmeasured {
				return nil
			}
		}
		return resumed()
	})
	if unmeasured {
		for _, id := range filter(x.ids, x.absent) {
			x.bringBack(id)
		}
		x.settle()
		x.within(2*overshootTime, checks.O19, resumed)
	}
}

// hasOfflineTopic reports whether an idle topic has no leader, because its only eligible replica is absent.
func (x *sharedCluster) hasOfflineTopic() bool {
	c := x.connect(2 * time.Second)
	defer c.Close()
	return slices.ContainsFunc(x.idle, func(name string) bool {
		_ = c.Refresh(name) // a partition without a leader has an error
		t := c.Topic(name)
		return t != nil && len(t.Partitions) > 0 && (t.Partitions[0].Leader < 0 || len(t.Partitions[0].InSync) == 0)
	})
}

// storeIdempotently writes a batch of an idempotent producer. It returns an attempt that succeeds if the retry of that
// batch is acknowledged, and the next batch is refused.
func (x *sharedCluster) storeIdempotently() (retry func() error) {
	p, init := x.greedy[0], wire.NewInitProducerIdRequest()
	init.TransactionalId = nil
	var id int64
	x.await(checks.P1, func() error {
		return request(x.c, x.anyAddr(), init, func(a *wire.InitProducerIdResponse) error {
			id = a.ProducerId
			return a.ErrorCode.Err()
		})
	})
	send := func(sequence int32) error { return x.writeAs(x.c, p, id, sequence, "idempotent") }
	x.await(checks.P1, func() error { return send(0) })
	return func() error {
		if err := send(0); err != nil {
			return fmt.Errorf("the retry of a stored batch: %w", err)
		}
		err := send(1)
		if err == nil {
			x.violate(checks.O18, "%v has accepted a new idempotent batch, although its namespace is full", p)
		}
		if errors.Is(err, wire.ErrKafkaStorageError) {
			return nil
		}
		return err
	}
}
