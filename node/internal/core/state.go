package core

import (
	"fmt"
	"time"

	"millrace/internal/api/health"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/statememory"
	"millrace/node/shard"
)

// stateWarning is the usage of a state's budget from which health warns.
const stateWarning = 0.6

// StateProblems reports that the state of this broker's partitions approaches its limit.
// It has a problem for the largest kind of state, and for each kind that a partition refuses.
func (b *Broker) StateProblems(image *catalog.Image) (all []health.Problem) {
	budget := b.Store.StateBudget()
	if budget.TotalUsed() < stateWarning {
		return nil
	}
	var most shard.StateKind
	for k := range shard.StateKinds {
		if budget.Used(k) > budget.Used(most) {
			most = k
		}
	}
	for k := range shard.StateKinds {
		if largest := b.Store.LargestState(k); largest.Refusing || k == most {
			all = append(all, b.stateProblem(image, largest))
		}
	}
	return all
}

func (b *Broker) stateProblem(image *catalog.Image, largest shard.PartitionState) health.Problem {
	budget, id := b.Store.StateBudget(), b.Config.NodeID
	subject := health.OnBroker(id)
	resource := "WAL"
	if budget.LimitedByMemory() {
		resource = "memory"
	}
	message := fmt.Sprintf("the state of the partitions on broker %d takes %.0f%% of what its %s allows, %.0f%% for %v",
		id, 100*budget.TotalUsed(), resource, 100*budget.Used(largest.Kind), largest.Kind)
	if t, stored := image.StoredTopic(largest.Partition.Topic); stored {
		subject.Topic = t.Name
		message += fmt.Sprintf("; %s-%d has the most (%.0f%%)", t.Name, largest.Partition.Index, 100*largest.Used)
	}
	if largest.Refusing {
		message += ", and refuses more while this broker leads it"
	}
	return health.StateFilling.Problem(subject, message+"; "+budget.DescribeLargest())
}

// stateHolder returns the holder to which the state of a topic's partitions is charged.
func stateHolder(image *catalog.Image, t *catalog.Topic) string {
	if n := image.NamespaceOf(t.Name); n != nil {
		return "namespace " + n.Prefix
	}
	return "topic " + t.Name
}

// NameLargestHolders adds the largest holders to the message of a refusal at a limit on state. They are other teams'
// topics and principals, so the client needs the permission that the health report needs.
func (c *Request) NameLargestHolders(message string, limit interface{ DescribeLargest() string }) string {
	if !c.Allowed(OnCluster(access.Describe)) {
		return message
	}
	return message + "; " + limit.DescribeLargest()
}

// CoordinatorProblems reports that the coordinators of an internal topic approach their memory limit.
func (b *Broker) CoordinatorProblems(budget *statememory.Account, topic, state string) []health.Problem {
	used, id := budget.Used(), b.Config.NodeID
	if used < stateWarning {
		return nil
	}
	message := fmt.Sprintf("the %s on broker %d take %.0f%% of the %d MiB that they can have",
		state, id, 100*used, budget.Limit()>>20)
	if used >= 1 {
		message += ", so it refuses new ones to the principals that hold the most"
	}
	message += "; " + budget.DescribeLargest()
	return []health.Problem{health.CoordinatorFilling.Problem(health.Subject{Broker: &id, Topic: topic}, message)}
}

// ClockProblems reports that this broker's clock differs from those of the voters.
func (b *Broker) ClockProblems() []health.Problem {
	skew, id := b.Store.ClockSkew().Round(time.Second), b.Config.NodeID
	if skew == 0 {
		return nil
	}
	direction := "ahead of"
	if skew < 0 {
		direction = "behind"
	}
	message := fmt.Sprintf("the clock of broker %d is %v %s those of other brokers", id, skew.Abs(), direction)
	if b.Host.Clock.Wall().Sub(b.Store.AgreedWall()) > time.Minute {
		message += ", so it deletes by their time"
	}
	return []health.Problem{health.ClockSkew.Problem(health.OnBroker(id), message)}
}

func stateMetric(budget *shard.StateBudget) Metric {
	m := Metric{Name: "millrace_partition_state_used_ratio", Kind: MetricGauge,
		Help: "Share of the limit on the partitions' state that is in use, by kind of state."}
	for k := range shard.StateKinds {
		m.Sample(budget.Used(k), "kind", k.String())
	}
	return m
}
