package trial

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// The procedure "replica outages" lets brokers of its own cluster fail and return at random (outages_steps.go), under
// a light load (outages_load.go). After each step, and while the other faults last, every partition must do what the
// manual promises for its own brokers (outages_checks.go). The expectations follow from the requests and the faults,
// and not from the cluster's metadata.

// outages is the state of that procedure. Once a check has failed, its waits return at once.
type outages struct {
	t          *trial
	d          *sim.Draws
	c          *client.Client
	session    time.Duration
	ids        []int32
	brokers    map[int32]*outageBroker
	voters     []int32
	partitions []*outagePartition
	// apart are the brokers that still reach each other while they are isolated.
	apart []int32
	// returned are the brokers that have come back since the cluster last settled.
	returned []int32
	// idleUntil is the end of a pause of the producers.
	idleUntil time.Duration
	// writers counts the running producers, which end once done is set.
	writers int
	done    bool
}

// outageBroker is a broker that is either present or absent: down, or cut off from the other brokers.
type outageBroker struct {
	*broker
	absent bool
	// unregistered is set while it runs, but has had no controller since its start. It then serves no client.
	unregistered bool
	// since is when it became absent.
	since time.Duration
	// crashedAt is when its process last ended, and settledAt when the cluster last settled with it.
	crashedAt, settledAt time.Duration
	// Its disk completes no write between stuckSince and stuckUntil.
	stuckSince, stuckUntil time.Duration
}

// outagePartition is the only partition of a topic.
type outagePartition struct {
	topic     string
	id        wire.UUID
	minInSync int
	// key is that of all its records, or nil.
	key []byte
	// replicas is the requested assignment. target is that of a reassignment that need not have finished, or nil.
	replicas, target []int32
	// stale is the one of two replicas without which the other has continued, or 0.
	stale int32
	// rescued is set from an outage of two of its four replicas until all are back. It then needs its survivors.
	rescued   bool
	survivors []int32
	// values are the acknowledged records, by offset. served is when the latest of them was sent.
	values map[int64]string
	served time.Duration
	// marker is a part of each old record, and copied counts its occurrences in the traffic between brokers.
	marker []byte
	copied int
	// returns counts the returns of its brokers. rebuilt is set if a reassignment or a new disk needs a full copy.
	returns int
	rebuilt bool
}

func (p *outagePartition) String() string { return fmt.Sprintf("%s-0 on %v", p.topic, p.replicas) }

func (p *outagePartition) on(id int32) bool { return slices.Contains(p.replicas, id) }

func outlastOutages(r *round) {
	x := &outages{t: r.t, d: r.d}
	x.session = sim.Pick(x.d, defaultSession, defaultSession, 2*time.Second, 3*time.Second)
	r.err = x.inCluster("outage-", sim.Pick(x.d, 2, 3, 3, 4, 5, 5), x.configure, x.run)
}

// inCluster starts the brokers, runs a script, and removes them again unless a check has failed.
func (x *outages) inCluster(name string, nodes int, configure func(*broker, *node.Config, int), script func()) error {
	x.brokers = map[int32]*outageBroker{}
	x.log("starts a cluster", "brokers", nodes, "session", x.session)
	s := x.t.newSite(name, nodes, func(b *broker, c *node.Config) { configure(b, c, nodes) })
	for _, b := range s.own {
		x.ids = append(x.ids, int32(b.id))
		x.brokers[int32(b.id)] = &outageBroker{broker: b}
	}
	x.c = x.connect(2 * time.Second)
	defer func() { x.c.Close() }()
	script()
	if x.failed() {
		return errors.New("a partition has not outlasted an outage")
	}
	s.destroy()
	return nil
}

func (x *outages) configure(b *broker, c *node.Config, nodes int) {
	c.Properties = map[string]string{balanceConfig: "false"}
	setSessionTimeout(c, x.session)
	c.Lanes, c.SegmentBytes, c.ScrubInterval, c.Rack = 1, outageSegmentBytes, time.Hour, ""
	if nodes == 2 {
		c.Peers = c.Peers[:1]
	}
	if b.joins || b.id > len(c.Peers) {
		others := filter(c.Peers, func(p node.Peer) bool { return int(p.Node) != b.id })
		c.Peers, c.PeerListen = nil, b.node.Name()+":9093"
		c.Join = func() ([]node.Peer, error) {
			// Brokers refuse a join while they found the cluster.
			for !all(others, func(p node.Peer) bool { return x.brokers[p.Node] != nil && x.brokers[p.Node].started }) {
				b.booting.Clock.Sleep(100 * time.Millisecond)
			}
			return others, nil
		}
	}
}

func (x *outages) run() {
	x.settle()
	x.createPartition(2, 1)
	x.createPartition(2, 2)
	for range 3 {
		replicas := int(x.d.Between(1, int64(len(x.ids))))
		x.createPartition(replicas, min(replicas, sim.Pick(x.d, 1, 1, 2)))
	}
	x.startLoad()
	x.settle()
	for steps := x.d.Between(3, 8); steps > 0 && !x.failed(); steps-- {
		x.step()
		x.settle()
		x.checkCopied()
	}
	for _, id := range filter(x.ids, x.absent) {
		x.bringBack(id)
		x.settle()
		x.checkCopied()
	}
	x.stopLoad()
	for _, p := range x.partitions {
		x.await(checks.P4, func() error { return x.readBack(p, checks.P4) })
	}
}

func (x *outages) createPartition(replicas, minInSync int) {
	x.createPartitionOn(pickSome(x.d, x.ids, replicas), minInSync)
}

func (x *outages) createPartitionOn(replicas []int32, minInSync int) *outagePartition {
	p := &outagePartition{
		topic: fmt.Sprint("outlasting", len(x.partitions)), replicas: replicas,
		minInSync: minInSync, values: map[int64]string{}, marker: fmt.Appendf(nil, "%016x", x.d.Uint64()),
	}
	x.log("creates a topic", "partition", p, "min.insync.replicas", minInSync)
	q := wire.NewCreateTopicsRequest()
	q.Topics = []wire.CreateTopicsRequestCreatableTopic{{
		Name: p.topic, NumPartitions: -1, ReplicationFactor: -1,
		Assignments: []wire.CreateTopicsRequestCreatableReplicaAssignment{{BrokerIds: p.replicas}},
		Configs: []wire.CreateTopicsRequestCreatableTopicConfig{
			{Name: "min.insync.replicas", Value: new(fmt.Sprint(minInSync))},
		},
	}}
	x.await(checks.P1, func() error {
		return request(x.c, x.anyAddr(), q, func(a *wire.CreateTopicsResponse) error {
			if code := a.Topics[0].ErrorCode; code != wire.ErrTopicAlreadyExists {
				return code.Err()
			}
			return nil
		})
	})
	x.await(checks.P1, func() (err error) {
		p.id, err = x.c.TopicID(x.anyAddr(), p.topic)
		return err
	})
	x.partitions = append(x.partitions, p)
	return p
}

// throttle sets the list of a partition's throttled replicas. They need ten seconds for its old records.
func (x *outages) throttle(p *outagePartition, replicas string) {
	x.await(checks.P1, func() error {
		c := client.New(x.t.host, client.Options{Name: "outage-throttle", Brokers: []string{x.anyAddr()}})
		defer c.Close()
		return errors.Join(
			alterConfigs(c, catalog.ResourceBroker, "", config.FollowerRate, fmt.Sprint(oldRecords*oldRecordBytes/10)),
			alterConfigs(c, catalog.ResourceTopic, p.topic, config.ThrottledFollowers, replicas))
	})
}

func (x *outages) connect(timeout time.Duration) *client.Client {
	return client.New(x.t.host, client.Options{
		Name: "outage-client", Brokers: []string{x.anyAddr()}, Timeout: timeout, Coders: x.t.coders,
		Violated: func(err error) { x.t.violate(clientCheck(err), "outages: %w", err) },
	})
}

// anyAddr returns the address of a random broker, which is present if any is.
func (x *outages) anyAddr() string {
	ids := filter(x.ids, func(id int32) bool { return x.present(id) && !x.brokers[id].unregistered })
	if len(ids) == 0 {
		ids = x.ids
	}
	return x.brokers[sim.Pick(x.t.world.Draws(x.t.token()), ids...)].addr()
}

func (x *outages) absent(id int32) bool  { return x.brokers[id].absent }
func (x *outages) present(id int32) bool { return !x.absent(id) }
func (x *outages) failed() bool          { return x.t.diagnostics.violated }
func (x *outages) sleep(d time.Duration) { x.t.host.Clock.Sleep(d) }

// canSpare reports whether the controller quorum works without a broker and those that are absent.
func (x *outages) canSpare(id int32) bool {
	left := filter(x.voters, func(voter int32) bool { return voter != id && x.present(voter) })
	return len(left) > len(x.voters)/2
}

// log puts a step among the brokers' log lines. Result.Reached counts it by its message.
func (x *outages) log(message string, args ...any) { x.t.host.Log.Info("outages: "+message, args...) }

func (x *outages) violate(check *checks.Check, format string, args ...any) {
	x.t.violate(check, "outages: with the brokers %v of %d absent: %s",
		filter(x.ids, x.absent), len(x.ids), fmt.Sprintf(format, args...))
}

// await repeats an attempt until it succeeds, for as long as a rescue after a change of the controller can take.
func (x *outages) await(check *checks.Check, attempt func() error) {
	x.within(2*x.session+15*time.Second, check, attempt)
}

func (x *outages) within(limit time.Duration, check *checks.Check, attempt func() error) {
	for deadline := x.t.world.Now() + limit; !x.failed(); x.sleep(100 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		if x.returnAwaitedVoters() {
			deadline = x.t.world.Now() + limit
		}
		if x.t.world.Now() > deadline {
			x.violate(check, "after %v: %v", limit, err)
		}
	}
}
