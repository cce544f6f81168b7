package console

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/internal/server/web/endpoint"
	"millrace/node/access"
)

// tableRow is a row of the page of Iceberg tables.
type tableRow struct {
	adminapi.TableStatus
	Badge badge `json:"-"`
}

type tablePartitionRow struct {
	adminapi.TablePartition
	Remark string `json:"-"`
}

var tableBadges = map[adminapi.TableState]badge{
	adminapi.TableStarting: {"Starting", "info"}, adminapi.TableActive: {"Active", "good"}, adminapi.TableRetrying: {"Retrying", "warn"},
	adminapi.TablePaused: {"Paused", "bad"}, adminapi.TableStopped: {"Stopped", ""},
}

func showTables(q *request, k admin.Client) (*page, error) {
	tables, err := k.Tables(q.ctx)
	unknown, err := q.failedList(err)
	if err != nil {
		return nil, err
	}
	var failing, others []tableRow
	for _, t := range tables {
		row := tableRow{t, tableBadges[t.State]}
		if t.State == adminapi.TablePaused || t.State == adminapi.TableRetrying || len(t.Warnings) > 0 {
			failing = append(failing, row)
		} else {
			others = append(others, row)
		}
	}
	rows, l := paginate(q, "tables", slices.Concat(failing, others), func(t tableRow) string { return t.Topic }, orders[tableRow]{
		"topic": func(a, b tableRow) int { return cmp.Compare(a.Topic, b.Topic) },
		"lag":   func(a, b tableRow) int { return cmp.Compare(a.Lag, b.Lag) },
		"rows":  func(a, b tableRow) int { return cmp.Compare(a.Rows, b.Rows) },
		"size":  func(a, b tableRow) int { return cmp.Compare(a.Bytes, b.Bytes) },
	})
	l.Partial, l.Unknown = !q.seesAll(access.Topic), unknown
	return &page{Template: "tables", Section: "Tables", Title: "Iceberg tables", Refresh: refreshSeconds, Data: struct {
		Tables []tableRow `json:"tables"`
		List   *listing   `json:"list"`
	}{rows, l}}, nil
}

func showTable(q *request, k admin.Client) (*page, error) {
	t, err := k.DescribeTable(q.ctx, q.name("topic"))
	if err != nil {
		return nil, err
	}
	catalog := admin.CatalogAccess{BaseURL: endpoint.BaseURL(q.r)}
	if q.server.Secured() {
		catalog.Auth = "basic"
	}
	var partitions []tablePartitionRow
	for _, p := range t.Partitions {
		partitions = append(partitions, tablePartitionRow{p, admin.TablePartitionRemark(p)})
	}
	partitions, l := paginate(q, "partitions", partitions, nil, nil)
	data := struct {
		*admin.Table
		Badge      badge                `json:"-"`
		Findings   []admin.TableFinding `json:"findings"`
		Readers    []admin.TableReader  `json:"readers"`
		Partitions []tablePartitionRow  `json:"partitions"`
		List       *listing             `json:"list"`
	}{t, tableBadges[t.State], t.Explain(), t.Readers(catalog), partitions, l}
	return &page{Template: "table", Section: "Tables", Title: t.Name, Refresh: refreshSeconds, Data: data,
		Crumbs: []anchor{{Label: "Tables", URL: link("tables")}}}, nil
}
