package trial

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"millrace/node"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/sim/story"
)

// reassignment returns the partition's reassignment in progress, or nil.
func (p clusterPartition) reassignment() *catalog.Move {
	move, _ := p.image.Moves.Get(catalog.PartitionID{Topic: p.topic.ID, Index: p.index})
	return move
}

// leaderless reports whether the main cluster has the partition, and none of its brokers leads it. Other clusters may
// have been stopped on purpose.
func (p clusterPartition) leaderless() bool {
	return p.brokers[0].siteConfig == nil && !slices.ContainsFunc(p.brokers, func(b *broker) bool {
		if !b.up() {
			return false
		}
		_, leads := node.Stage(b.running, p.topic.Partitions[p.index].Shard, partition.ID{})
		return leads
	})
}

// section describes the partition as each broker sees it. reason, if not empty, says why the report shows it.
func (p clusterPartition) section(reason string) story.Section {
	s := story.Section{Title: fmt.Sprint("PARTITION ", p)}
	if reason != "" {
		s.Title += " (" + reason + ")"
	}
	if m := p.reassignment(); m != nil {
		step := "not switched yet"
		if m.Decided {
			step = "switched"
		}
		if m.Truncation != nil {
			step += ", truncates the log"
		}
		s.Lines = append(s.Lines, fmt.Sprintf("reassignment from %v in shard %d to %v in shard %d: %s",
			m.Was, m.From, m.Replicas, m.To, step))
	}
	if owner, ok := p.image.Shard(p.topic.Partitions[p.index].Shard); ok && holderOf(owner) != 0 {
		s.Lines = append(s.Lines, fmt.Sprintf("broker %d has taken over from the other replica", holderOf(owner)))
	}
	s.Lines = append(s.Lines, p.table()...)
	return s
}

// maxBrokerColumn keeps a long list of brokers from widening every row of a table.
const maxBrokerColumn = 40

// table has a row for each distinct view of the partition, with those of its replicas first.
func (p clusterPartition) table() []string {
	var replicas, others []*broker
	for _, b := range p.brokers {
		if slices.Contains(p.topic.Partitions[p.index].Replicas, int32(b.id)) {
			replicas = append(replicas, b)
		} else {
			others = append(others, b)
		}
	}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "broker\tleader\tepoch\treplicas\tISR\tlocal log")
	for _, g := range groupBrokers(append(replicas, others...), p.row) {
		names := g.names()
		if len(names) > maxBrokerColumn {
			names = fmt.Sprintf("%s and %d more", g.brokers[0].node.Name(), len(g.brokers)-1)
		}
		fmt.Fprintf(table, "\n%s\t%s", names, g.text)
	}
	table.Flush()
	return strings.Split(text.String(), "\n")
}

// row returns a broker's view of the partition, as cells that are separated by tabs.
func (p clusterPartition) row(b *broker) string {
	const noView = "-\t-\t-\t-\t"
	if !b.up() {
		return noView + "the broker is " + b.condition()
	}
	l, known := node.LeadershipOf(b.running, p.topic.Name, p.index)
	if !known {
		return noView + "not in the broker's metadata"
	}
	shards := []uint64{l.Shard}
	if m := p.reassignment(); m != nil {
		shards = append(shards, m.From, m.To)
	}
	slices.Sort(shards)
	var logs []string
	for _, id := range slices.Compact(shards) {
		place, leads := node.Stage(b.running, id, partition.ID{Topic: l.Topic, Index: p.index})
		if place != nil {
			logs = append(logs, describeReplica(id, place, leads))
		}
	}
	if logs == nil {
		logs = []string{"none"}
	}
	return fmt.Sprintf("%d\t%d\t%v\t%v\t%s", l.Leader, l.Epoch, l.Replicas, l.InSync, strings.Join(logs, "; "))
}

var stageSuffixes = map[shard.Stage]string{
	shard.Expected: ", outgoing", shard.Sealed: ", sealed", shard.Incoming: ", incoming", shard.Arrived: ", copied",
}

func describeReplica(in uint64, place *shard.Place, leads bool) string {
	view, role := place.Log.View(), "in"
	if leads {
		role = "leads"
	}
	text := fmt.Sprintf("start %d, end %d", view.LogStart, view.End)
	if view.LastStable < view.End {
		text += fmt.Sprint(", last stable ", view.LastStable)
	}
	if !view.Whole {
		text += ", has gaps"
	}
	return fmt.Sprintf("%s, %s shard %d%s", text, role, in, stageSuffixes[place.Stage])
}

// groupSections describes the group concerned on each broker that acts as its coordinator, and its partition of the
// offsets topic, whose leader should be that broker.
func (t *trial) groupSections(r *story.Report) []story.Section {
	brokers := t.clustersByRelevance(r.Message)[0]
	name := groupConcerned(r.Message, brokers)
	if name == "" {
		return nil
	}
	s := story.Section{Title: "GROUP " + name}
	for _, b := range brokers {
		s.Lines = append(s.Lines, b.describeGroup(name)...)
	}
	if s.Lines == nil {
		s.Lines = []string{"no coordinator has the group"}
	}
	image := newestMetadata(brokers)
	if topic, ok := image.Topic("__consumer_offsets"); ok {
		p := clusterPartition{brokers, image, topic, group.PartitionOf(name, int32(len(topic.Partitions)))}
		s.Title += fmt.Sprint(", stored in ", p)
		s.Lines = append(s.Lines, p.table()...)
	}
	for _, g := range workloadOf[*consumerGroups](t).groups {
		if g.name == name && !strings.Contains(r.Message, g.states()) {
			s.Lines = append(s.Lines, strings.Split(strings.TrimSpace(g.states()), "\n")...)
		}
	}
	return []story.Section{s}
}

// describeGroup returns the state of a group if the broker coordinates it.
func (b *broker) describeGroup(name string) (lines []string) {
	if !b.up() {
		return nil
	}
	for _, g := range node.PeekGroups(b.running) {
		if g.GroupID != name {
			continue
		}
		lines = append(lines, fmt.Sprintf("coordinator %s: %s group, %s, epoch %d, %s",
			b.node.Name(), g.Type, g.State, g.Epoch, plural(g.Members, "member")))
		for _, w := range g.Waiting {
			lines = append(lines, fmt.Sprintf("waits for %s: %s", w.MemberID, w.What))
		}
	}
	return lines
}
