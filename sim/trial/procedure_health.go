package trial

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// checkHealth stops a broker that the health check allows to stop. The cluster must stay writable, report the broker
// until it returns, and then elect preferred leaders on request (O10).
func checkHealth(r *round) {
	r.createTopic(r.name, 1)
	health := awaitHealth(r, nil)
	var victim *broker
	r.atLeader("find the leader", func(addr string) error {
		victim = r.brokerAt(addr)
		return nil
	})
	if r.err == nil && !r.t.exempt(checks.ExemptNeededBroker, !healthOf(health, victim).CanStop) {
		victim.node.Crash(sim.Kill)
		r.write("without a broker that can stop", r.records(1)...)
		awaitHealth(r, victim)
		victim.boot()
		awaitHealth(r, nil)
	}
	elect := wire.NewElectLeadersRequest()
	elect.TimeoutMs, elect.TopicPartitions = 2000, nil
	if r.d.Chance(0.5) {
		elect.TopicPartitions = []wire.ElectLeadersRequestTopicPartitions{{Topic: r.name, Partitions: []int32{0}}}
	}
	query(r, elect, func(a *wire.ElectLeadersResponse) error {
		if _, err := r.leader(r.name); err != nil {
			return err
		}
		p := r.c.Topic(r.name).Partitions[0]
		if r.t.brokers[p.Replicas[0]-1].lost != "" {
			return nil
		}
		return cmp.Or(a.ErrorCode.Err(), differs("the leader", p.Leader, p.Replicas[0]))
	})
}

func describeHealth(r *round, addr string) (*node.Health, error) {
	health, q := new(node.Health), wire.NewDescribeClusterRequest()
	q.MillraceIncludeHealth, q.MillraceIncludeDetails, q.IncludeClusterAuthorizedOperations = true, true, true
	return health, request(r.c, addr, q, func(a *wire.DescribeClusterResponse) error {
		return json.Unmarshal(a.MillraceHealth, health)
	})
}

func healthOf(health *node.Health, b *broker) node.BrokerHealth {
	if i := slices.IndexFunc(health.Brokers, func(h node.BrokerHealth) bool { return int(h.Broker) == b.id }); i >= 0 {
		return health.Brokers[i]
	}
	return node.BrokerHealth{}
}

// awaitHealth waits until the health check shows exactly the lost brokers and stopped, which may be nil, as down. With
// all brokers up, replication must have no problem, and the responding broker must be ready.
func awaitHealth(r *round, stopped *broker) (health *node.Health) {
	r.step("check the health", func() (err error) {
		asked := r.brokerAt(r.c.Any())
		if health, err = describeHealth(r, asked.addr()); err != nil {
			return err
		}
		for _, b := range r.t.liveBrokers() {
			if !b.leaves && int(healthOf(health, b).Broker) != b.id {
				return fmt.Errorf("got the brokers %+v, want %s among them", health.Brokers, b.node.Name())
			}
		}
		intact := true
		for _, h := range health.Brokers {
			b := r.t.brokers[h.Broker-1]
			reported := slices.ContainsFunc(health.Problems, func(p node.Problem) bool {
				return p.Partitions == 0 && strings.Contains(p.Message, fmt.Sprint("broker ", b.id))
			})
			if !h.Up && (health.Healthy || !reported) {
				return violation("%s is down, but the health check reports %+v", b.node.Name(), health)
			}
			err = cmp.Or(err, differs(b.node.Name()+" is up", h.Up, b != stopped && b.lost == ""))
			intact = intact && h.Up
		}
		if err != nil || !intact {
			return err
		}
		for _, p := range health.Problems {
			if p.Partitions > 0 || p.Kind == "metadata-quorum" {
				return fmt.Errorf("all brokers are up, but there is the problem %+v", p)
			}
		}
		return asked.call("harness: probe", func(b *node.Broker) error {
			conditions := b.Conditions()
			return differs(fmt.Sprint("ready with ", conditions), node.ReadyBy(conditions), true)
		})
	})
	return health
}
