package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/sim"
)

// ReassignmentPlan is a partition reassignment under load; see reassign.go.
type ReassignmentPlan struct {
	// After is the number of acknowledged records at which the reassignment is requested.
	After int
	// Topic may also be an internal topic, or latestTopic. Partition is taken modulo the topic's partition count.
	Topic     string
	Partition int32 `json:",omitempty"`
	// Replicas are the target broker ids, the preferred leader first.
	Replicas []int32
	// Then, if not "", is a second request after Wait: followUpCancel, or followUpReplace with the replicas Other.
	Then  string        `json:",omitempty"`
	Wait  time.Duration `json:",omitempty"`
	Other []int32       `json:",omitempty"`
	// First is the index of the broker that the operator asks first.
	First int `json:",omitempty"`
	// Strike, if not nil, is a fault that is injected at a chosen step of the reassignment.
	Strike *ReassignmentFaultPlan `json:",omitempty"`
}

const (
	// followUpCancel cancels a reassignment, and followUpReplace gives it another target.
	followUpCancel  = "cancel"
	followUpReplace = "replace"
	// latestTopic is a placeholder for the most recently created topic, which may be deleted during its reassignment.
	latestTopic = "(latest)"
	// Kafka's internal topics.
	offsetsTopic  = "__consumer_offsets"
	txnStateTopic = "__transaction_state"
)

func addReassignments(d *sim.Draws, p *Plan) {
	topics := []string{latestTopic, offsetsTopic}
	for _, t := range p.Topics {
		topics = append(topics, t.Name, t.Name, t.Name)
	}
	for _, t := range p.Compacted {
		topics = append(topics, t.Name, t.Name, t.Name)
	}
	if p.Transactions != nil {
		topics = append(topics, txnTopic, txnTopic, txnStateTopic, txnStateTopic)
		if p.Transactions.Group != "" {
			topics = append(topics, ordersTopic)
		}
	}
	replicas := func() []int32 {
		n := min(int64(p.Nodes), sim.Pick(d, 3, 3, 3, d.Between(1, 5)))
		return drawNodes(d, p.Nodes)[:n]
	}
	for range d.Between(2, 12) {
		m := ReassignmentPlan{
			After:     int(d.Below(int64(p.Target))),
			Topic:     sim.Pick(d, topics...),
			Partition: int32(d.Below(5)),
			Replicas:  replicas(),
			First:     int(d.Below(int64(p.Nodes))),
		}
		m.Then = sim.Pick(d, "", followUpCancel, followUpReplace)
		if m.Then != "" {
			m.Wait = time.Duration(d.Skewed(100, 3_000_000)) * time.Microsecond
		}
		if m.Then == followUpReplace {
			m.Other = replicas()
		}
		m.Strike = drawReassignmentFault(d)
		p.Moves = append(p.Moves, m)
	}
	slices.SortStableFunc(p.Moves, func(a, b ReassignmentPlan) int { return a.After - b.After })
}

// reassigns reports whether the plan has a reassignment of a topic.
func (p *Plan) reassigns(topic string) bool {
	return slices.ContainsFunc(p.Moves, func(m ReassignmentPlan) bool { return m.Topic == topic })
}

// balanceConfig is the broker config that enables automatic balancing.
const balanceConfig = "balance.enable"

func (b *BrokerPlan) balance() {
	b.cloneProperties()
	b.Properties[balanceConfig] = "true"
}

// balances reports whether automatic balancing is enabled.
func (p *Plan) balances() bool { return p.Broker.Properties[balanceConfig] == "true" }

// drawNodes returns a random permutation of the broker ids 1 to n.
func drawNodes(d *sim.Draws, n int) []int32 {
	all := make([]int32, n)
	for i := range all {
		j := int(d.Below(int64(i + 1)))
		all[i], all[j] = all[j], int32(i+1)
	}
	return all
}

// fewerReassignments returns variants of p with some reassignments removed.
func fewerReassignments(p *Plan) []*Plan {
	return without(p, len(p.Moves), func(c *Plan, from, to int) { c.Moves = slices.Delete(c.Moves, from, to) })
}

// simplerReassignments returns plan edits that each remove the follow-up request or the fault of one reassignment.
func simplerReassignments(p *Plan) (changes []func(*Plan)) {
	for i := range p.Moves {
		changes = append(changes, func(p *Plan) {
			m := &p.Moves[i]
			m.Then, m.Wait, m.Other = "", 0, nil
		}, func(p *Plan) { p.Moves[i].Strike = nil })
	}
	return changes
}

func describeReassignments(p *Plan) (lines []string) {
	for _, m := range p.Moves {
		lines = append(lines, m.describe())
	}
	return lines
}

// describe returns the reassignment as a sentence for a failure report.
func (m ReassignmentPlan) describe() string {
	text := fmt.Sprintf("%s-%d is reassigned to %v once %d records are acknowledged",
		m.Topic, m.Partition, m.Replicas, m.After)
	switch m.Then {
	case followUpCancel:
		text += fmt.Sprintf(", is cancelled after %v", m.Wait)
	case followUpReplace:
		text += fmt.Sprintf(", and to %v after %v", m.Other, m.Wait)
	}
	if m.Strike != nil {
		text += "; " + m.Strike.describe()
	}
	return text
}

// limitReassignmentsTo removes broker ids above n from the plan's reassignments, and drops reassignments that become
// impossible.
func (p *Plan) limitReassignmentsTo(n int) {
	there := func(ids []int32) []int32 { return slices.DeleteFunc(ids, func(id int32) bool { return int(id) > n }) }
	for i := range p.Moves {
		m := &p.Moves[i]
		m.Replicas, m.Other, m.First = there(m.Replicas), there(m.Other), m.First%n
		if m.Then == followUpReplace && len(m.Other) == 0 {
			m.Then, m.Wait = "", 0
		}
	}
	p.Moves = slices.DeleteFunc(p.Moves, func(m ReassignmentPlan) bool { return n == 1 || len(m.Replicas) == 0 })
}
