package trial

import (
	"fmt"
	"time"

	"millrace/sim"
	"millrace/sim/client"
)

// MemberPlan is a member of a group.
type MemberPlan struct {
	Group    string
	Protocol string // client.Eager, client.Cooperative, client.Consumer
	// Migrates makes each incarnation choose at random between Protocol and the consumer protocol (KIP-848).
	Migrates bool   `json:",omitempty"`
	Instance string `json:",omitempty"` // group.instance.id of a static member
	Topics   []string
	// Pattern, if set, is a regular expression that a consumer protocol member subscribes to. Topics must list the
	// topics that it matches.
	Pattern  string `json:",omitempty"`
	Assignor string `json:",omitempty"`
	// Session and Rebalance are the session and rebalance timeouts. Slow is the longest time that revoking partitions
	// takes.
	Session, Rebalance time.Duration
	Slow               time.Duration `json:",omitempty"`
	// Restless is the probability that the member leaves, crashes, stalls or resubscribes after a poll.
	Restless float64
}

// The kinds of generated groups, by rebalance protocol.
const (
	groupEager       = "eager"
	groupCooperative = "cooperative"
	groupConsumer    = "consumer"
	groupMixed       = "mixed" // members switch between the classic and the consumer protocol
)

// addGroups adds a consumer group with members, a watcher that inspects it, and often a zombie.
func addGroups(d *sim.Draws, p *Plan) {
	kind := sim.Pick(d, groupEager, groupCooperative, groupConsumer, groupConsumer, groupMixed)
	var names []string
	for _, t := range p.Topics {
		names = append(names, t.Name)
	}
	group := "members-" + kind
	session := time.Duration(d.Skewed(1500, 4000)) * time.Millisecond
	rebalance := time.Duration(d.Between(2500, 5000)) * time.Millisecond
	count := d.Between(2, 4)
	assignor := sim.Pick(d, "", "", "uniform", "range")
	static := d.Chance(0.4)
	for i := range count {
		m := &MemberPlan{Group: group, Protocol: kind, Topics: names, Session: session, Rebalance: rebalance,
			Restless: float64(d.Between(10, 200)) / 1000}
		switch kind {
		case groupEager:
			m.Assignor = sim.Pick(d, "range", "roundrobin")
		case groupMixed:
			m.Migrates, m.Protocol = true, client.Cooperative
		}
		if kind == groupConsumer || kind == groupMixed {
			m.Assignor = assignor
			m.Slow = time.Duration(d.Skewed(1, m.Rebalance.Milliseconds()/3)) * time.Millisecond
		}
		if kind == groupConsumer && d.Chance(0.3) {
			m.Pattern = "t[0-9]+"
		}
		if static && d.Chance(0.7) {
			m.Instance = fmt.Sprint("i", i)
			if i > 0 && d.Chance(0.15) {
				m.Instance = "i0" // two members compete for one instance id
			}
		}
		p.Actors = append(p.Actors, ActorPlan{
			Kind:       kindMember,
			Pause:      time.Duration(d.Skewed(3_000, 60_000)) * time.Microsecond,
			OldVersion: d.Chance(0.3),
			First:      int(d.Below(int64(p.Nodes))),
			Epochs:     d.Chance(0.5),
			Sessions:   d.Chance(0.5),
			Member:     m,
		})
	}
	p.addGroupObservers(d, group)
	p.Broker.Properties = drawGroupConfigs(d, session)
}

func validateGroups(p *Plan) error {
	for i, a := range p.Actors {
		inGroup := a.Kind == kindMember || a.Kind == kindWatcher
		if inGroup && a.Member == nil {
			return fmt.Errorf("actor %d is a %s, and needs a Member that names its Group", i, a.Kind)
		}
	}
	return nil
}

// addGroupObservers adds a watcher for the group, and often a zombie.
func (p *Plan) addGroupObservers(d *sim.Draws, group string) {
	if d.Chance(0.6) {
		p.Actors = append(p.Actors, ActorPlan{
			Kind:       kindZombie,
			Pause:      time.Duration(d.Skewed(10_000, 300_000)) * time.Microsecond,
			OldVersion: d.Chance(0.3),
			First:      int(d.Below(int64(p.Nodes))),
		})
	}
	p.Actors = append(p.Actors, ActorPlan{
		Kind:       kindWatcher,
		Pause:      time.Duration(d.Skewed(10_000, 200_000)) * time.Microsecond,
		OldVersion: d.Chance(0.3),
		First:      int(d.Below(int64(p.Nodes))),
		Member:     &MemberPlan{Group: group},
	})
}

// drawGroupConfigs returns broker configs with group timeouts short enough to expire during a run.
func drawGroupConfigs(d *sim.Draws, session time.Duration) map[string]string {
	return map[string]string{
		"group.min.session.timeout.ms":              "1000",
		"group.initial.rebalance.delay.ms":          fmt.Sprint(d.Skewed(1, 1000)),
		"group.consumer.min.session.timeout.ms":     "1000",
		"group.consumer.session.timeout.ms":         fmt.Sprint(session.Milliseconds()),
		"group.consumer.min.heartbeat.interval.ms":  "50",
		"group.consumer.heartbeat.interval.ms":      fmt.Sprint(d.Between(100, 500)),
		"group.consumer.assignment.interval.ms":     fmt.Sprint(d.Skewed(1, 1000)),
		"group.consumer.min.assignment.interval.ms": "0",
		// The retention exceeds any jump of the wall clock, so that no offset expires.
		"offsets.retention.minutes":           "180",
		"offsets.retention.check.interval.ms": fmt.Sprint(d.Skewed(200, 5000)),
	}
}

// hasFault reports whether the plan has a fault of the given kind.
func (p *Plan) hasFault(kind string) bool {
	for _, f := range p.Faults {
		if f.Kind == kind {
			return true
		}
	}
	return false
}
