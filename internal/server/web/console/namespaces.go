package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/access"
	"millrace/node/catalog"
)

// shownNamespaces limits the first table, so that the topics stay within reach. The fullest are shown.
const shownNamespaces = 20

// namespaceRow is a row of the table of namespaces.
type namespaceRow struct {
	adminapi.NamespaceUsage
	Percent int64  `json:"-"`
	Badge   badge  `json:"-"`
	Limits  string `json:"-"`
	// Remarks are about deleted topics, holds and the limit on partitions.
	Remarks []string `json:"-"`
}

// topicUsageRow is a row of the table of topics.
type topicUsageRow struct {
	adminapi.NamespaceTopic
	Violations []string `json:"violations,omitempty"`
}

type namespacesPage struct {
	Namespaces []namespaceRow `json:"namespaces"`
	// MoreNamespaces counts those beyond shownNamespaces. JSON has them all.
	MoreNamespaces int                 `json:"-"`
	Topics         []topicUsageRow     `json:"topics"`
	Holders        adminapi.Holders    `json:"holders,omitempty"`
	List           *listing            `json:"list"`
	Quotas         []adminapi.OwnQuota `json:"quotas"`
	OwnQuotas      string              `json:"-"`
	Warnings       []string            `json:"warnings,omitempty"`
	// Unused is the selected period, and Periods are those that the page offers.
	Unused  string   `json:"unused,omitempty"`
	Periods []string `json:"-"`
}

func showNamespaces(q *request, k admin.Client) (*page, error) {
	prefix := q.query.Get("prefix")
	r, err := k.NamespaceUsage(q.ctx, prefix)
	if err != nil {
		return nil, err
	}
	data := &namespacesPage{Quotas: r.Quotas, Unused: q.query.Get("unused"), Periods: []string{"7d", "30d", "90d"}}
	topics, err := data.selectTopics(r)
	if err != nil {
		return nil, err
	}
	data.Topics, data.List = paginate(q, "topics", topicUsageRows(r, topics),
		func(t topicUsageRow) string { return t.Topic + " " + t.Owner }, topicUsageOrders)
	data.List.Partial = !q.seesAll(access.Topic)
	data.Namespaces = namespaceRows(r, data.List.Search)
	if len(data.Namespaces) > shownNamespaces && !q.wantsJSON() {
		data.Namespaces, data.MoreNamespaces = data.Namespaces[:shownNamespaces], len(data.Namespaces)-shownNamespaces
	}
	data.OwnQuotas, data.Holders = admin.DescribeOwnQuotas(r.Quotas), r.Holders
	p := &page{Template: "namespaces", Section: "Namespaces", Title: "Namespaces", Refresh: refreshSeconds, Data: data}
	if prefix != "" {
		p.Title, p.Crumbs = prefix, []anchor{{Label: "Namespaces", URL: link("namespaces")}}
		p.Space = &spaceReport{Detailed: true}
		if n, exists := q.image().Namespace(prefix); exists && q.image().BudgetOf(n) >= catalog.BudgetFilling {
			p.Space.Namespaces = []shortage{q.shortageOf(k, n, r)}
		}
	} else {
		p.Space = new(q.ownSpace(k, catalog.BudgetFull))
	}
	return p, nil
}

// selectTopics returns the topics that the parameter unused selects, and adds the warnings about them.
func (p *namespacesPage) selectTopics(r *adminapi.NamespaceUsageReport) ([]adminapi.NamespaceTopic, error) {
	if r.Unconfirmed {
		p.Warnings = append(p.Warnings, admin.UnconfirmedUsage)
	}
	if p.Unused == "" {
		return r.Topics, nil
	}
	period, err := human.ParseDuration(p.Unused)
	if err != nil || period <= 0 {
		return nil, &problem{Status: http.StatusBadRequest, Message: "`unused` must be a duration, such as `30d`"}
	}
	found, err := admin.Unused(r, period)
	if err != nil {
		return nil, err
	}
	if caveat := found.Caveat(); caveat != "" {
		p.Warnings = append(p.Warnings, caveat)
	}
	return found.Unused, nil
}

func topicUsageRows(r *adminapi.NamespaceUsageReport, topics []adminapi.NamespaceTopic) (rows []topicUsageRow) {
	violations := map[string][]string{}
	for _, n := range r.Namespaces {
		for _, v := range n.Violations {
			violations[v.Topic] = append(violations[v.Topic], v.Message)
		}
	}
	for _, t := range topics {
		rows = append(rows, topicUsageRow{t, violations[t.Topic]})
	}
	return rows
}

var topicUsageOrders = orders[topicUsageRow]{
	"topic":      func(a, b topicUsageRow) int { return cmp.Compare(a.Topic, b.Topic) },
	"partitions": func(a, b topicUsageRow) int { return cmp.Compare(a.Partitions, b.Partitions) },
	"size":       func(a, b topicUsageRow) int { return cmp.Compare(a.Bytes, b.Bytes) },
	"write":      func(a, b topicUsageRow) int { return compareDays(a.LastWrite, b.LastWrite) },
	"read":       func(a, b topicUsageRow) int { return compareDays(a.LastRead, b.LastRead) },
}

// compareDays puts the topics without a recorded use before all dates.
func compareDays(a, b string) int {
	sortable := func(day string) string {
		if day == adminapi.UseNever || day == adminapi.UseUnknown {
			return " " + day
		}
		return day
	}
	return cmp.Compare(sortable(a), sortable(b))
}

// namespaceRows returns the namespaces whose prefix or owner has each word of a search, the fullest first.
func namespaceRows(r *adminapi.NamespaceUsageReport, search string) []namespaceRow {
	rows, words := []namespaceRow{}, strings.Fields(strings.ToLower(search))
	holders := admin.HoldersByNamespace(r)
	for _, u := range r.Namespaces {
		searched := strings.ToLower(u.Namespace.Prefix + " " + u.Namespace.Owner)
		if slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(searched, word) }) {
			continue
		}
		row := namespaceRow{
			NamespaceUsage: u, Percent: admin.BudgetPercent(&u), Limits: admin.DescribeTopicLimits(u.Namespace),
		}
		if u.Full {
			row.Badge = badge{"Full", "bad"}
			row.Remarks = append(row.Remarks, "its producers are refused")
		} else if u.Filling {
			row.Badge = badge{"Nearly full", "warn"}
		}
		if u.DeletedBytes > 0 {
			row.Remarks = append(row.Remarks, byteSize(float64(u.DeletedBytes))+" in deleted topics, until purged")
		}
		if held := holders[u.Namespace.Prefix]; len(held) > 0 {
			row.Remarks = append(row.Remarks, held.String())
		}
		for _, v := range u.Violations {
			if v.Topic == "" {
				row.Remarks = append(row.Remarks, v.Message)
			}
		}
		rows = append(rows, row)
	}
	slices.SortStableFunc(rows, func(a, b namespaceRow) int { return cmp.Compare(b.Percent, a.Percent) })
	return rows
}
