package trial

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/health"
	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
	"millrace/sim/internal/checks"
)

// checkHealth stops a broker that the health check allows to stop. The cluster must stay writable, report the broker
// until it returns, and then elect preferred leaders on request (O10).
func checkHealth(r *round) {
	r.createTopic(r.name, 1)
	report := awaitHealth(r, nil)
	var victim *broker
	r.atLeader("find the leader", func(addr string) error {
		victim = r.brokerAt(addr)
		return nil
	})
	if r.err == nil && !r.t.exempt(checks.ExemptNeededBroker, !healthOf(report, victim).CanStop) {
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

func describeHealth(r *round, addr string) (*health.Report, error) {
	report, q := new(health.Report), wire.NewDescribeClusterRequest()
	q.MillraceIncludeHealth, q.MillraceIncludeDetails, q.IncludeClusterAuthorizedOperations = true, true, true
	return report, request(r.c, addr, q, func(a *wire.DescribeClusterResponse) error {
		return json.Unmarshal(a.MillraceHealth, report)
	})
}

func healthOf(report *health.Report, b *broker) health.Broker {
	if i := slices.IndexFunc(report.Brokers, func(h health.Broker) bool { return int(h.Broker) == b.id }); i >= 0 {
		return report.Brokers[i]
	}
	return health.Broker{}
}

// awaitHealth waits until the health check shows exactly the lost brokers and stopped, which may be nil, as down. With
// all brokers up, replication must have no problem, and the responding broker must be ready.
func awaitHealth(r *round, stopped *broker) (report *health.Report) {
	r.step("check the health", func() (err error) {
		asked := r.brokerAt(r.c.Any())
		if report, err = describeHealth(r, asked.addr()); err != nil {
			return err
		}
		for _, b := range r.t.liveBrokers() {
			if !b.leaves && int(healthOf(report, b).Broker) != b.id {
				return fmt.Errorf("got the brokers %+v, want %s among them", report.Brokers, b.node.Name())
			}
		}
		intact := true
		for _, h := range report.Brokers {
			b := r.t.brokers[h.Broker-1]
			reported := slices.ContainsFunc(report.Problems, func(p health.Problem) bool {
				return p.Partitions == 0 && strings.Contains(p.Message, fmt.Sprint("broker ", b.id))
			})
			if !h.Up && (report.Healthy || !reported) {
				return violation("%s is down, but the health check reports %+v", b.node.Name(), report)
			}
			err = cmp.Or(err, differs(b.node.Name()+" is up", h.Up, b != stopped && b.lost == ""))
			intact = intact && h.Up
		}
		if err != nil || !intact {
			return err
		}
		for _, p := range report.Problems {
			if p.Partitions > 0 || p.Kind == "metadata-quorum" {
				return fmt.Errorf("all brokers are up, but there is the problem %+v", p)
			}
		}
		return asked.call("harness: probe", func(b *node.Broker) error {
			conditions := b.Conditions()
			return differs(fmt.Sprint("ready with ", conditions), node.ReadyBy(conditions), true)
		})
	})
	return report
}
