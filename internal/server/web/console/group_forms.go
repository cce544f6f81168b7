package console

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
)

// groupForm returns the page of a change to the route's group, if the user may make it.
func groupForm(q *request, k admin.Client, to access.Operation, title string) (*page, *admin.Group, error) {
	p, g, err := groupPage(q, k, "")
	if err == nil {
		err = q.require(to, access.Group, g.Group)
	}
	if err != nil {
		return nil, nil, err
	}
	q.shows("Type of the group", g.Type)
	q.showGroupConfigs(g.Group)
	return p.below(title, link("groups", g.Group)), g, nil
}

func deleteGroup(q *request, k admin.Client) (*page, error) {
	p, g, err := groupForm(q, k, access.Delete, "Delete group")
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Delete group", Danger: true, Cancel: link("groups", g.Group), Fields: []*field{confirmation(g.Group)},
		Text: []string{"This deletes the group's committed offsets. Consumers that join it later start where their `auto.offset.reset` says."}}
	if g.Type == "share" {
		f.Text = []string{"This deletes the group's acknowledgements, delivery counts and waiting dead letters. Consumers that join it later " +
			"start where its `share.auto.offset.reset` says."}
	}
	if g.ReplayOf != "" {
		f.Text = []string{"This group holds the position of the replays of queue " + text(g.ReplayOf) +
			". Without it, the next replay takes up all dead letters, and repeats the jobs that were replayed before."}
	}
	if len(g.Members) > 0 {
		members := count(int64(len(g.Members)), "active member")
		f.Text = append(f.Text, "The group has "+members+". Stop its consumers first.")
		f.Blocked, f.Fields[0].Type = true, "hidden"
	}
	q.showOffsets(g)
	q.shows("Topic IDs", q.topicIDs(topicsOf(g)))
	if q.confirmed(f, g.Group) {
		if _, err := k.DeleteGroups(q.ctx, []string{g.Group}, false); f.succeeded(err) {
			return q.done(link("groups"), "Deleted group %s.", g.Group)
		}
	}
	return f.show(p)
}

// showGroupConfigs declares the configs that are set on a group as facts, if the user may see them. They tell a queue
// from a later one at the same offsets.
func (q *request) showGroupConfigs(group string) {
	if !q.user.Allowed(access.DescribeConfigs, access.Group, group) {
		return
	}
	configs := admin.GroupOverrides(node.Newest(q.server.Broker()), group)
	for _, name := range configs.Names() {
		value, _ := configs.Get(name)
		q.shows(name, value)
	}
}

// topicsOf returns the topic of each of a group's partitions.
func topicsOf(g *admin.Group) (topics []string) {
	for _, p := range g.Partitions {
		topics = append(topics, p.Topic)
	}
	return topics
}

// committedText describes the committed offset of a partition, which is -1 if there is none.
func committedText(topic string, partition int32, offset int64) string {
	if offset < 0 {
		return fmt.Sprintf("%s-%d without one", topic, partition)
	}
	return fmt.Sprintf("%s-%d at %d", topic, partition, offset)
}

// showOffsets declares a group's committed offsets as a fact. A group has no ID, so these tell it from a later one.
func (q *request) showOffsets(g *admin.Group) {
	var offsets []string
	for _, p := range g.Partitions {
		if p.Committed >= 0 {
			offsets = append(offsets, committedText(p.Topic, p.Partition, p.Committed))
		}
	}
	slices.Sort(offsets)
	q.shows("Committed offsets", strings.Join(offsets, ", "))
}
