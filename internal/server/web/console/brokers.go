package console

import (
	"math"
	"net"
	"slices"
	"strconv"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
)

func brokerRoutes() []route {
	return append(brokerConfigRoutes(), []route{
		{pattern: "GET brokers", handler: withAdmin(listBrokers)},
		{pattern: "GET brokers/reassignments", handler: withAdmin(showReassignments)},
		{pattern: "GET brokers/transactions", handler: withAdmin(showTransactions)},
	}...)
}

func brokersPage(tab, template string, data any) *page {
	return &page{Template: template, Data: data, Section: "Brokers", Title: "Brokers", Tab: tab, Refresh: refreshSeconds, Tabs: []anchor{
		{Label: "Load", URL: link("brokers")},
		{Label: "Reassignments", URL: link("brokers", "reassignments")},
		{Label: "Transactions", URL: link("brokers", "transactions")},
		{Label: "Configs", URL: link("brokers", allBrokers, "configs")},
	}}
}

// brokerRow is a broker. Numbers are -1 if it did not report them.
type brokerRow struct {
	ID          int32   `json:"broker"`
	Address     string  `json:"address"`
	Rack        string  `json:"rack,omitempty"`
	Up          bool    `json:"up"`
	Controller  bool    `json:"controller"`
	Leads       int     `json:"leads"`
	Bytes       int64   `json:"bytes"`
	Produced    float64 `json:"producedBytesPerSecond"`
	Fetched     float64 `json:"fetchedBytesPerSecond"`
	DiskPercent float64 `json:"diskPercent"`
}

// mapRow is a topic in the map, with a cell for each broker.
type mapRow struct {
	Topic string    `json:"topic"`
	Cells []mapCell `json:"brokers"`
}

type mapCell struct {
	Broker   int32 `json:"broker"`
	Leads    int   `json:"leads"`
	Replicas int   `json:"replicas"`
	// Traffic is the produced and fetched bytes per second, or -1. Heat is its share of the busiest cell, from 0 to 4.
	Traffic float64 `json:"bytesPerSecond"`
	Heat    int     `json:"-"`
}

func listBrokers(q *request, k admin.Client) (*page, error) {
	if err := q.require(access.Describe, access.Cluster, access.ClusterName); err != nil {
		return nil, err
	}
	h, err := k.Health(q.ctx)
	if err != nil {
		return nil, err
	}
	topics, l, placed, err := q.pageOfTopics(k)
	if err != nil {
		return nil, err
	}
	a := k.Activity(q.ctx, adminapi.ActivityQuery{History: true, Load: true, Topics: namesOf(topics)})
	brokers := make([]brokerRow, len(h.Brokers))
	for i, b := range h.Brokers {
		brokers[i] = q.brokerRow(b, a[b.Broker])
		brokers[i].Controller = b.Broker == h.Controller
	}
	p := brokersPage("Load", "brokers", struct {
		Brokers []brokerRow `json:"brokers"`
		Map     []mapRow    `json:"map"`
		List    *listing    `json:"list"`
	}{brokers, topicMap(topics, placed, brokers, a), l})
	p.Refresh = q.refreshFor(a)
	return p, nil
}

func (q *request) brokerRow(b health.Broker, r *adminapi.ActivityReport) brokerRow {
	row := brokerRow{ID: b.Broker, Up: b.Up, Leads: -1, Bytes: -1, Produced: -1, Fetched: -1, DiskPercent: -1}
	// The user's client knows brokers by internal names, so the addresses come from the metadata.
	if known, ok := node.Newest(q.server.Broker()).Broker(b.Broker); ok {
		row.Rack = known.Rack
		if len(known.Listeners) > 0 && known.Listeners[0].Host != "" {
			row.Address = net.JoinHostPort(known.Listeners[0].Host, strconv.Itoa(int(known.Listeners[0].Port)))
		}
	}
	if row.Address == "" && b.Broker == q.server.Broker().NodeID() {
		row.Address = q.server.Broker().Addr()
	}
	if r == nil || r.Total == nil {
		return row
	}
	row.Leads, row.Bytes = r.Total.Leads, r.Total.Bytes
	if r.Measured {
		row.Produced, row.Fetched = r.Total.Produced, r.Total.Fetched
	}
	if n := len(r.Samples); n > 0 {
		row.DiskPercent = admin.DiskPercent(&r.Samples[n-1])
	}
	return row
}

func topicMap(topics []topicRow, placed map[string]*admin.Topic, brokers []brokerRow, a admin.Activity) []mapRow {
	rows, busiest := make([]mapRow, len(topics)), 1.0
	for i, t := range topics {
		rows[i].Topic = t.Name
		for _, b := range brokers {
			cell := mapCell{Broker: b.ID, Traffic: -1}
			for _, p := range placed[t.Name].Partitions {
				if p.Leader == b.ID {
					cell.Leads++
				}
				if slices.Contains(p.Replicas, b.ID) {
					cell.Replicas++
				}
			}
			if r := a[b.ID]; r != nil && r.Measured {
				cell.Traffic = r.Topics[t.Name].Produced + r.Topics[t.Name].Fetched
			}
			rows[i].Cells, busiest = append(rows[i].Cells, cell), max(busiest, cell.Traffic)
		}
	}
	for _, row := range rows {
		for i := range row.Cells {
			row.Cells[i].Heat = int(math.Ceil(4 * max(row.Cells[i].Traffic, 0) / busiest))
		}
	}
	return rows
}
