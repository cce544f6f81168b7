package console

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

func groupRoutes() []route {
	return slices.Concat(
		[]route{
			{pattern: "GET groups", handler: withAdmin(listGroups)},
			{pattern: "GET groups/{group}", handler: withAdmin(showLag)},
			{pattern: "GET groups/{group}/members", handler: withAdmin(showMembers)},
			{pattern: "GET groups/{group}/rebalances", handler: withAdmin(showRebalances)},
		},
		formRoutes("groups/{group}/reset", withAdmin(resetOffsets)),
		formRoutes("groups/{group}/delete", withAdmin(deleteGroup)),
	)
}

type groupRow struct {
	admin.GroupSummary
	// Members is -1 if unknown.
	Members int     `json:"members"`
	Lag     int64   `json:"lag"`
	Behind  float64 `json:"behindSeconds"`
	// LagIncomplete is set if Lag and Behind omit partitions whose lag is unknown.
	LagIncomplete bool  `json:"lagIncomplete"`
	Badge         badge `json:"-"`
	// ReplayOf is the queue whose replay position the group holds.
	ReplayOf string `json:"replayOf,omitempty"`
}

func groupState(state string) badge {
	switch state {
	case "Stable":
		return badge{state, "good"}
	case "Empty", "Dead":
		return badge{state, ""}
	case "NotReady":
		return badge{"Not ready", "warn"}
	}
	return badge{"Rebalancing", "warn"}
}

func listGroups(q *request, k admin.Client) (*page, error) {
	coordinators := q.coordinatorsOf(offsetsTopic)
	groups, responded, err := k.ReachableGroups(q.ctx)
	if err != nil {
		return nil, err
	}
	a := k.Activity(q.ctx, adminapi.ActivityQuery{Lag: true, Queues: &adminapi.QueueQuery{Totals: true}})
	lag := a.Lag()
	replays := admin.ReplayGroups(groups)
	queues, _ := a.QueueTotals()
	for _, g := range groups {
		if g.Protocol == "share" {
			lag[g.Group] = admin.GroupLag{Group: g.Group, Records: queues[g.Group].Lag, Seconds: -1}
		}
	}
	type summary = admin.GroupSummary
	groups = q.visibleGroups(groups)
	groups, l := paginate(q, "groups", groups, func(g summary) string { return g.Group }, orders[summary]{
		"name":   func(a, b summary) int { return cmp.Compare(a.Group, b.Group) },
		"state":  func(a, b summary) int { return cmp.Compare(a.State, b.State) },
		"lag":    func(a, b summary) int { return cmp.Compare(lag[a.Group].Records, lag[b.Group].Records) },
		"behind": func(a, b summary) int { return cmp.Compare(lag[a.Group].Seconds, lag[b.Group].Seconds) },
	})
	l.Partial, l.Unknown = !q.seesAll(access.Group), coordinators.missing(responded)
	members, rows := k.CountMembers(q.ctx, groups), make([]groupRow, len(groups))
	var shares []string
	for _, g := range groups {
		if g.Protocol == "share" {
			shares = append(shares, g.Group)
		}
	}
	// The leaders' totals suffice for sorting, but do not show that a leader is missing.
	maps.Copy(lag, k.ShareLags(q.ctx, shares))
	for i, g := range groups {
		n, known := members[g.Group]
		if !known {
			n = -1
		}
		sum := lag[g.Group]
		unmeasured := g.Protocol != "share" && !a.LagComplete(g.Coordinator)
		rows[i] = groupRow{g, n, sum.Records, sum.Seconds, sum.Incomplete || unmeasured, groupState(g.State),
			replays[g.Group]}
	}
	return &page{Template: "groups", Section: "Consumer groups", Title: "Consumer groups", Refresh: refreshSeconds, Data: struct {
		Groups []groupRow `json:"groups"`
		List   *listing   `json:"list"`
	}{rows, l}}, nil
}

// groupPage describes the route's group, and returns a page with its heading and tabs.
func groupPage(q *request, k admin.Client, tab string) (*page, *admin.Group, error) {
	name := q.name("group")
	if err := q.require(access.Describe, access.Group, name); err != nil {
		return nil, nil, err
	}
	if err := q.requireCoordinators(); err != nil {
		return nil, nil, err
	}
	g, err := k.DescribeVisibleGroup(q.ctx, name)
	if err != nil {
		return nil, nil, err
	}
	q.hideTopics(g)
	needsMembers := g.Type == "share" || tab == "Members"
	if g.MembersHidden && needsMembers {
		return nil, nil, &problem{http.StatusForbidden, "this page needs DESCRIBE on every topic of the group", aclHint}
	}
	p := &page{Section: "Consumer groups", Title: typeable(name), Crumbs: []anchor{{Label: "Consumer groups", URL: link("groups")}},
		Badges: []badge{groupState(g.State)}, Tab: tab, Refresh: refreshSeconds}
	if about := g.StateDescription(); about != "" {
		p.Summary = g.State + ": " + about + "."
	}
	if g.ReplayOf != "" {
		p.Summary = "This group holds the position of the replays of queue " + text(g.ReplayOf) +
			", whose page counts the letters that await one."
	}
	p.Tabs = []anchor{
		{Label: "Lag", URL: link("groups", name)},
		{Label: "Members", URL: link("groups", name, "members")},
		{Label: "Rebalances", URL: link("groups", name, "rebalances")},
	}
	if g.Type == "share" {
		asQueue(q, p, name)
	}
	if q.may(access.Read, access.Group, name) {
		p.Actions = append(p.Actions, anchor{"Reset offsets", link("groups", name, "reset"), ""})
	}
	if q.may(access.Delete, access.Group, name) {
		p.Actions = append(p.Actions, anchor{"Delete", link("groups", name, "delete"), "danger"})
	}
	return p, g, nil
}

func showLag(q *request, k admin.Client) (*page, error) {
	p, g, err := groupPage(q, k, "Lag")
	if err != nil {
		return nil, err
	}
	if g.Type == "share" {
		return queueDetails(q, k, p, g), nil
	}
	if g.ReplayOf != "" {
		return replayPosition(q, p, g), nil
	}
	h, behind := k.Activity(q.ctx, adminapi.ActivityQuery{History: true, Group: &g.Group}).History(), g.Behind()
	var blocked []admin.BlockedPartition
	// Any transaction blocks for a moment, so a group that keeps up gets no notice. One without a commit has no age.
	mayBeBlocked := behind > refreshSeconds || g.LagIncomplete
	if len(g.Members) > 0 && mayBeBlocked {
		blocked = k.BlockingTransactions(q.ctx, g)
	}
	if len(blocked) > 0 {
		p.Badges = append(p.Badges, badge{"May wait for an open transaction", "warn"})
	}
	records, seconds := float64(g.Lag), behind
	if g.LagIncomplete && g.Lag == 0 {
		records, seconds = -1, -1
	}
	beyond, uncounted := g.BeyondEnd(), g.Uncounted() // of all partitions, before they are cut to a page
	type partition = admin.GroupPartition
	var l *listing
	g.Partitions, l = paginate(q, "partitions", g.AllPartitions(), nil, orders[partition]{
		"lag":    func(a, b partition) int { return cmp.Compare(a.Lag, b.Lag) },
		"behind": func(a, b partition) int { return cmp.Compare(float(a.Behind), float(b.Behind)) },
	})
	l.Partial = !q.seesAll(access.Topic)
	p.Template, p.Data = "group", struct {
		*admin.Group
		Behind  float64                  `json:"behindSeconds"`
		Blocked []admin.BlockedPartition `json:"blocked,omitempty"`
		History *admin.History           `json:"history"`
		List    *listing                 `json:"list"`
		Beyond  string                   `json:"-"`
		Omitted string                   `json:"-"`
		Charts  []chart                  `json:"-"`
	}{g, behind, blocked[:min(len(blocked), 3)], h, l, beyond, uncounted, []chart{
		historyChart(h, "Lag in records", compact, series{"Records, where known", endWith(h.LagRecords, records)}),
		historyChart(h, "Lag in seconds", duration,
			series{"Oldest unread record, where known", endWith(h.LagSeconds, seconds)}),
	}}
	return p, nil
}

type memberRow struct {
	admin.GroupMember
	Partitions string `json:"-"`
}

func showMembers(q *request, k admin.Client) (*page, error) {
	p, g, err := groupPage(q, k, "Members")
	if err != nil {
		return nil, err
	}
	if g.Type == "share" {
		return queueDetails(q, k, p, g), nil
	}
	members, l := paginate(q, "members", g.Members, nil, nil)
	rows := make([]memberRow, len(members))
	for i, m := range members {
		rows[i] = memberRow{m, human.Partitions(m.Assigned)}
	}
	p.Template, p.Data = "group-members", struct {
		Members   []memberRow `json:"members"`
		List      *listing    `json:"list"`
		Omissions string      `json:"omissions,omitempty"`
	}{rows, l, g.Omissions()}
	return p, nil
}

func showRebalances(q *request, k admin.Client) (*page, error) {
	p, g, err := groupPage(q, k, "Rebalances")
	if err != nil {
		return nil, err
	}
	p.Template, p.Data = "group-rebalances", struct {
		Rebalances []admin.GroupRebalance   `json:"rebalances"`
		Waiting    []adminapi.PendingMember `json:"waiting"`
	}{g.Rebalances, g.Waiting}
	return p, nil
}
