package console

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

type overview struct {
	// Health is nil for a user without DESCRIBE on the cluster, who sees only the topics and groups.
	Health   *health.Report  `json:"health"`
	Findings []admin.Finding `json:"findings"`
	Topics   int             `json:"topics"`
	// Partial is set if the user's ACLs may hide topics.
	Partial bool             `json:"partial,omitempty"`
	Up      int              `json:"brokersUp"`
	Bytes   int64            `json:"bytes"`
	History *admin.History   `json:"history,omitempty"`
	Lagging []admin.GroupLag `json:"laggingGroups"`

	Produced, Fetched float64 `json:"-"`
	Charts            []chart `json:"-"`
}

// laggingGroups is how many groups the overview lists.
const laggingGroups = 5

func showOverview(q *request, k admin.Client) (*page, error) {
	query := admin.DiagnosisQuery()
	query.Lag = true
	a := k.Activity(q.ctx, query)
	d := &overview{Topics: len(q.topicNames(false)), Partial: !q.seesAll(access.Topic)}
	lag := a.Lag()
	maps.Copy(lag, laggingQueues(q, k, a))
	d.Lagging = slices.SortedFunc(maps.Values(lag), func(x, y admin.GroupLag) int {
		return cmp.Or(cmp.Compare(y.Records, x.Records), cmp.Compare(x.Group, y.Group))
	})
	d.Lagging = d.Lagging[:min(len(d.Lagging), laggingGroups)]
	p := &page{Template: "overview", Data: d, Section: "Overview", Title: "Overview", Refresh: refreshSeconds}
	if !q.seesCluster() {
		return p, nil
	}
	var err error
	if d.Health, err = k.Health(q.ctx); err != nil {
		return nil, err
	}
	q.hideTopicsOfHealth(d.Health)
	d.Findings, d.History = k.Diagnose(q.ctx, d.Health, a), a.History()
	switch {
	case !d.Health.Healthy:
		p.Badges = []badge{{"Not healthy", "bad"}}
	case len(d.Findings) > 0:
		p.Badges = []badge{{"Healthy", "good"}, {count(int64(len(d.Findings)), "warning"), "warn"}}
	default:
		p.Badges = []badge{{"Healthy", "good"}}
	}
	for _, b := range d.Health.Brokers {
		if b.Up {
			d.Up++
		}
	}
	h := d.History
	var disks []series
	for _, id := range a.Brokers() {
		disks = append(disks, series{fmt.Sprint("Broker ", id), h.Disk[id]})
		if total := a[id].Total; total != nil {
			d.Bytes += total.Bytes
		}
	}
	d.Produced, d.Fetched = latest(h.Produced), latest(h.Fetched)
	d.Charts = []chart{
		historyChart(h, "Throughput", byteRate, series{"Produced", h.Produced}, series{"Consumed", h.Fetched}),
		historyChart(h, "Produce latency", duration, series{"Median", h.Median}, series{"99th percentile", h.P99}),
		historyChart(h, "Disk used", percent, disks...),
		historyChart(h, "Consumer lag", compact, series{"Records, where known", h.LagRecords}),
	}
	return p, nil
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
