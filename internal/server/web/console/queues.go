package console

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/access"
	"millrace/node/config"
)

func queueRoutes() []route {
	return slices.Concat(
		[]route{
			{pattern: "GET queues", handler: withAdmin(listQueues)},
			{pattern: "GET queues/{group}", handler: withAdmin(showQueue)},
			{pattern: "GET queues/{group}/explain", handler: withAdmin(explainQueue)},
		},
		formRoutes("queues/{group}/replay", withAdmin(replayLetters)),
	)
}

func listQueues(q *request, k admin.Client) (*page, error) {
	coordinators := q.coordinatorsOf(offsetsTopic)
	groups, responded, err := k.ReachableGroups(q.ctx, "share")
	if err != nil {
		return nil, err
	}
	type summary = admin.GroupSummary
	groups = q.visibleGroups(groups)
	groups, l := paginate(q, "queues", groups, func(g summary) string { return g.Group }, orders[summary]{
		"name": func(a, b summary) int { return cmp.Compare(a.Group, b.Group) },
	})
	l.Partial, l.Unknown = !q.seesAll(access.Group), coordinators.missing(responded)
	return &page{Template: "queues", Section: "Queues", Title: "Queues", Refresh: refreshSeconds, Data: struct {
		Queues []admin.QueueSummary `json:"queues"`
		List   *listing             `json:"list"`
	}{k.SummarizeQueues(q.ctx, groups), l}}, nil
}

// asQueue moves a page of groupPage to the section of share groups.
func asQueue(q *request, p *page, name string) {
	p.Section, p.Crumbs = "Queues", []anchor{{Label: "Queues", URL: link("queues")}}
	p.Tabs = []anchor{
		{Label: "Partitions", URL: link("queues", name)},
		{Label: "Explain", URL: link("queues", name, "explain")},
		{Label: "Rebalances", URL: link("groups", name, "rebalances")},
	}
	letterTopic, _ := admin.GroupOverrides(q.image(), name).Get(config.DeadLetterTopic)
	if letterTopic != "" && q.may(access.Read, access.Group, name) && q.may(access.Read, access.Topic, letterTopic) {
		p.Actions = append(p.Actions, anchor{"Replay dead letters", link("queues", name, "replay"), ""})
	}
}

// queuePage is groupPage, and fails unless the group is a share group.
func queuePage(q *request, k admin.Client, tab string) (*page, *admin.Group, error) {
	p, g, err := groupPage(q, k, tab)
	if err == nil && g.Type != "share" {
		err = admin.NotShareGroup(g.Group, g.Type)
	}
	return p, g, err
}

func showQueue(q *request, k admin.Client) (*page, error) {
	p, g, err := queuePage(q, k, "Partitions")
	if err != nil {
		return nil, err
	}
	return queueDetails(q, k, p, g), nil
}

type queueMemberRow struct {
	admin.QueueMember
	Partitions string `json:"-"`
}

func queueDetails(q *request, k admin.Client, p *page, g *admin.Group) *page {
	d := k.DescribeQueue(q.ctx, g)
	members := make([]queueMemberRow, len(d.Members))
	for i, m := range d.Members {
		members[i] = queueMemberRow{m, human.Partitions(m.Assigned)}
	}
	var l *listing
	d.Partitions, l = paginate(q, "partitions", d.Partitions, nil, orders[admin.QueuePartition]{
		"lag": func(a, b admin.QueuePartition) int { return cmp.Compare(a.Lag, b.Lag) },
	})
	l.Partial = !q.seesAll(access.Topic)
	p.Template, p.Tab, p.Data = "queue", "Partitions", struct {
		*admin.Queue
		List     *listing                 `json:"list"`
		Rows     []queueMemberRow         `json:"-"`
		Blocking []admin.BlockedPartition `json:"-"`
	}{d, l, members, d.Transactions[:min(len(d.Transactions), 3)]}
	return p
}

// awaitingText formats the number of dead letters that await a replay.
func awaitingText(c admin.LetterCounts) string {
	switch {
	case c.LetterTopic == "":
		return "–"
	case c.Awaiting() < 0:
		return "Unknown"
	case c.AwaitingAtMost:
		return "≤ " + number(c.Awaiting())
	}
	return number(c.Awaiting())
}

func explainQueue(q *request, k admin.Client) (*page, error) {
	p, g, err := queuePage(q, k, "Explain")
	if err != nil {
		return nil, err
	}
	f := &form{Fields: []*field{
		{Name: "topic", Label: "Topic", Required: true},
		{Name: "partition", Label: "Partition", Value: "0", Required: true},
		{Name: "offset", Label: "Offset", Placeholder: "All unfinished"},
	}}
	d := &struct {
		Form        *form                   `json:"form"`
		Explanation *admin.QueueExplanation `json:"explanation,omitempty"`
	}{Form: f}
	p.Template, p.Data, p.Refresh = "queue-explain", d, 0
	if !q.query.Has("topic") {
		if len(g.Partitions) > 0 {
			f.Field("topic").Value = g.Partitions[0].Topic
		}
		return p, nil
	}
	for _, in := range f.Fields {
		in.Value = strings.TrimSpace(q.query.Get(in.Name))
	}
	if f.value("topic") == "" {
		f.Field("topic").Error = "This field is required."
	}
	partition := f.integer("partition", 0, math.MaxInt32, 0)
	var offset *int64
	if n := f.integer("offset", 0, math.MaxInt64, -1); n >= 0 {
		offset = &n
	}
	if f.valid() {
		d.Explanation, err = k.ExplainQueue(q.ctx, g.Group, f.value("topic"), int32(partition), offset)
		f.succeeded(err)
	}
	p.Status = f.status()
	return p, nil
}
