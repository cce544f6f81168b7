package group

import (
	"fmt"
	"strings"
)

// maxWaiting limits the members listed in a group's diagnostics.
const maxWaiting = 20

// StoryRequest requests the diagnostics of a group. It is not part of the Kafka protocol.
type StoryRequest struct {
	GroupID string
}

// StoryResponse holds the diagnostics of a group. Type is empty if the group does not exist.
type StoryResponse struct {
	Error ErrorCode
	Type  string // "classic", "consumer", "share", "streams"
	State string
	// StateMillis is when the group entered its state. It is 0 if unknown, as for consumer groups, whose
	// state is derived from their members. CoordinatedMillis is when this coordinator was elected.
	StateMillis, CoordinatedMillis int64
	Epoch                          int32       // the generation of a classic group
	Rebalances                     []Rebalance // newest first
	// Waiting lists up to 20 members that the group is waiting for. MoreWaiting counts the rest.
	Waiting     []Waiting
	MoreWaiting int
	Offsets     []StoredOffset
}

// Waiting is a member that a group is waiting for, and the action expected of it.
type Waiting struct {
	MemberID, ClientID, ClientHost string
	What                           string
	// Topics are those that What names, so that the broker can authorize them.
	Topics []string
}

func (*StoryRequest) request()   {}
func (*StoryResponse) response() {}

// story handles StoryRequest.
func (c *Coordinator) story(r *StoryRequest) *StoryResponse {
	out := &StoryResponse{CoordinatedMillis: c.electedMillis, Rebalances: c.history.rebalances(r.GroupID)}
	var waiting []Waiting
	if g := c.groups.classic[r.GroupID]; g != nil {
		out.Type, out.State, out.StateMillis, out.Epoch = typeClassic, g.state.String(), max(g.stateMillis, 0), g.generation
		waiting = g.waiting(c.timers)
	} else if g := c.groups.consumer[r.GroupID]; g != nil {
		out.Type, out.State, out.Epoch = typeConsumer, g.stateName(), g.epoch
		waiting = g.waiting(c.timers, c.consumers.cluster)
	} else if g := c.groups.kinds.get(r.GroupID); g != nil {
		summary := g.Summary()
		out.Type, out.State, out.Epoch = g.kind.Name, summary.State, summary.Epoch
		for _, w := range g.Waiting(c.kinds.env(g)) {
			waiting = append(waiting, waitingFor(w.ID, w.ClientID, w.ClientHost, shorten(w.What, maxCause), nil))
		}
	}
	out.Waiting = waiting[:min(len(waiting), maxWaiting)]
	out.MoreWaiting = len(waiting) - len(out.Waiting)
	out.Offsets = c.offsetsOf(nil, r.GroupID, maxStoryOffsets)
	return out
}

func waitingFor(id, client, host, what string, topics []string) Waiting {
	return Waiting{shorten(id, maxNamed), shorten(client, maxNamed), shorten(strings.TrimPrefix(host, "/"), maxNamed), what, topics}
}

// waiting lists the members that a classic group waits for.
func (g *classic) waiting(timers *timers) []Waiting {
	var out []Waiting
	note := func(m *member, what string) {
		out = append(out, waitingFor(m.id, m.clientID, m.clientHost, what, nil))
	}
	switch g.state {
	case preparingRebalance:
		for _, m := range g.members {
			if m.joinTag == 0 {
				note(m, "it must rejoin; "+g.left(timers, timerJoin)+", then it is removed from the group")
			}
		}
		for _, id := range sortedKeys(g.pending) {
			out = append(out, Waiting{MemberID: shorten(id, maxNamed), What: "it was given this member ID and must join with it"})
		}
	case completingRebalance:
		for _, m := range g.members {
			switch {
			case !m.syncDue && m.syncTag != 0:
			case m.id == g.leader:
				note(m, "it is the leader and must send the assignment; "+g.left(timers, timerSync))
			case m.syncDue:
				note(m, "it must send SyncGroup to get its assignment; "+g.left(timers, timerSync))
			}
		}
	}
	return out
}

// left says how much time a phase has left.
func (g *classic) left(timers *timers, kind timerKind) string {
	left, ok := timers.left(timerKey{kind: kind, group: g.id})
	if !ok {
		return "it has until its session expires"
	}
	return fmt.Sprintf("it has %v left", left)
}

// waiting lists the members that a consumer group waits for.
func (g *consumerGroup) waiting(timers *timers, cluster Cluster) []Waiting {
	var out []Waiting
	for _, id := range sortedKeys(g.members) {
		m := g.members[id]
		what := ""
		var topics []string
		switch {
		case m.epoch == awayEpoch:
			what = "it is a static member that has left; its partitions are reserved until its session expires"
		case m.state == memberUnrevoked:
			what, topics = partitionNames(cluster, m.revoking.partitions())
			what = "it must revoke " + what
			if left, ok := timers.left(timerKey{timerRebalance, g.id, id}); ok {
				what += fmt.Sprintf("; it has %v left", left)
			}
		case m.state == memberUnreleased:
			what = "it is waiting for partitions that other members have not revoked"
		case m.epoch < g.assignmentEpoch:
			what = fmt.Sprintf("its next heartbeat will move it to epoch %d from %d", g.assignmentEpoch, m.epoch)
		}
		if what != "" {
			out = append(out, waitingFor(m.id, m.clientID, m.clientHost, what, topics))
		}
	}
	return out
}

// partitionNames words partitions, a few of them, and returns the topics that it names.
func partitionNames(cluster Cluster, list partitions) (text string, topics []string) {
	const most = 5
	var words []string
	for _, p := range list[:min(len(list), most)] {
		name := "a deleted topic"
		if t, ok := cluster.TopicByID(p.topic); ok {
			name, topics = t.Name, append(topics, t.Name)
		}
		words = append(words, fmt.Sprintf("%s-%d", name, p.index))
	}
	if n := len(list) - most; n > 0 {
		words = append(words, fmt.Sprintf("and %d more", n))
	}
	return strings.Join(words, ", "), topics
}
