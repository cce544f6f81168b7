package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/catalog"
)

type overview struct {
	// Health is nil for a user without DESCRIBE on the cluster, who sees only the topics and groups.
	Health   *health.Report `json:"health"`
	Findings []findingRow   `json:"findings"`
	Topics   int            `json:"topics"`
	// Partial is set if the user's ACLs may hide topics.
	Partial bool `json:"partial,omitempty"`
	Up      int  `json:"brokersUp"`
	// Bytes is what the responding brokers store. BytesIncomplete is set if there are others.
	Bytes           int64            `json:"bytes"`
	BytesIncomplete bool             `json:"bytesIncomplete,omitempty"`
	History         *admin.History   `json:"history,omitempty"`
	Lagging         []admin.GroupLag `json:"laggingGroups"`
	// LagUnknown is why Lagging may lack groups, or empty.
	LagUnknown string `json:"lagUnknown,omitempty"`

	Produced, Fetched float64 `json:"-"`
	Charts            []chart `json:"-"`
}

type findingRow struct {
	admin.Finding
	Links []anchor `json:"-"`
}

// laggingGroups is how many groups the overview lists.
const laggingGroups = 5

func showOverview(q *request, k admin.Client) (*page, error) {
	query := admin.DiagnosisQuery()
	query.Lag = true
	coordinators := q.coordinatorsOf(offsetsTopic)
	a := k.Activity(q.ctx, query)
	d := &overview{Topics: len(q.topicNames(false)), Partial: !q.seesAll(access.Topic)}
	d.LagUnknown = coordinators.missing(a.Brokers())
	lag := a.Lag()
	maps.Copy(lag, laggingQueues(q, k, a))
	d.Lagging = slices.SortedFunc(maps.Values(lag), func(x, y admin.GroupLag) int {
		return cmp.Or(cmp.Compare(y.Records, x.Records), cmp.Compare(x.Group, y.Group))
	})
	d.Lagging = d.Lagging[:min(len(d.Lagging), laggingGroups)]
	p := &page{Template: "overview", Data: d, Section: "Overview", Title: "Overview", Refresh: refreshSeconds}
	p.Space = new(q.ownSpace(k, catalog.BudgetFilling))
	if !q.seesCluster() {
		return p, nil
	}
	var err error
	if d.Health, err = k.Health(q.ctx); err != nil {
		return nil, err
	}
	q.hideTopicsOfHealth(d.Health)
	d.Findings = []findingRow{}
	for _, f := range k.Diagnose(q.ctx, d.Health, a) {
		d.Findings = append(d.Findings, findingRow{f, q.findingLinks(f)})
	}
	switch {
	case !d.Health.Healthy:
		p.Badges = []badge{{"Not healthy", "bad"}}
	case len(d.Findings) > 0:
		p.Badges = []badge{{"Healthy", "good"}, {count(int64(len(d.Findings)), "warning"), "warn"}}
	default:
		p.Badges = []badge{{"Healthy", "good"}}
	}
	d.addLoad(a)
	p.Refresh = q.refreshFor(a)
	return p, nil
}

// addLoad sets the figures and charts of the brokers. The rates are the sums of those on the page of brokers.
func (d *overview) addLoad(a admin.Activity) {
	h := a.History()
	var disks []series
	measured := a.Measured()
	for _, b := range d.Health.Brokers {
		if b.Up {
			d.Up++
		}
		disk := h.Disk[b.Broker]
		if r := a[b.Broker]; r != nil && r.Total != nil {
			d.Bytes += r.Total.Bytes
			d.Produced, d.Fetched = d.Produced+r.Total.Produced, d.Fetched+r.Total.Fetched
		} else {
			d.BytesIncomplete, measured = true, measured && !b.Up
			disk = slices.Repeat([]float64{-1}, len(h.Produced))
		}
		disks = append(disks, series{fmt.Sprint("Broker ", b.Broker), disk})
	}
	if !measured {
		d.Produced, d.Fetched = -1, -1
	}
	lag := h.LagRecords
	if d.LagUnknown != "" {
		lag = endWith(lag, -1)
	}
	d.History, d.Charts = h, []chart{
		historyChart(h, "Throughput", byteRate,
			series{"Produced", endWith(h.Produced, d.Produced)}, series{"Consumed", endWith(h.Fetched, d.Fetched)}),
		historyChart(h, "Produce latency", duration, series{"Median", h.Median}, series{"99th percentile", h.P99}),
		historyChart(h, "Disk used", percent, disks...),
		historyChart(h, "Consumer lag", compact, series{"Records, without queues, where known", lag}),
	}
}

// findingLinks returns the pages of what a finding concerns.
func (q *request) findingLinks(f admin.Finding) (links []anchor) {
	add := func(label string, path ...any) {
		if to := (anchor{Label: label, URL: link(path...)}); !slices.Contains(links, to) {
			links = append(links, to)
		}
	}
	if f.Subject.Group != "" && q.sees(access.Group, f.Subject.Group) {
		add("Group "+f.Subject.Group, "groups", f.Subject.Group)
	}
	if f.Subject.Transaction != "" {
		add("Transactions", "brokers", "transactions")
	}
	if f.Subject.Mirror != "" {
		add("Mirrors", "mirrors")
	}
	if f.Subject.Namespace != "" {
		add("Namespaces", "namespaces")
	}
	if f.Kind == health.RecordLimit.Name && q.mayOnCluster(access.AlterConfigs) {
		add("message.max.bytes of all brokers", "brokers", allBrokers, "configs", "message.max.bytes")
	}
	topics := []string{f.Subject.Topic}
	for _, example := range f.Examples {
		topics = append(topics, health.ExampleTopic(example))
	}
	for _, topic := range topics {
		if _, exists := node.Newest(q.server.Broker()).Topic(topic); exists && q.sees(access.Topic, topic) {
			add("Topic "+topic, "topics", topic)
		}
	}
	if f.Subject.Broker != nil || len(links) == 0 {
		add("Brokers", "brokers")
	}
	return links
}

// laggingQueues returns the share groups with the most lag.
func laggingQueues(q *request, k admin.Client, a admin.Activity) map[string]admin.GroupLag {
	totals, _ := a.QueueTotals()
	maps.DeleteFunc(totals, func(_ string, t admin.QueueTotals) bool { return t.Lag == 0 })
	names := slices.SortedFunc(maps.Keys(totals), func(x, y string) int {
		return cmp.Or(cmp.Compare(totals[y].Lag, totals[x].Lag), cmp.Compare(x, y))
	})
	return k.ShareLags(q.ctx, names[:min(len(names), laggingGroups)])
}

func historyChart(h *admin.History, title string, format func(float64) string, all ...series) chart {
	return newChart(title, h.End, time.Duration(h.StepSeconds*float64(time.Second)), format, all...)
}
