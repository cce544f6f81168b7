package console

import (
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// readerRow is a reader of a topic. URL is empty if the console has no page for it.
type readerRow struct {
	adminapi.Reader
	Label, URL string  `json:"-"`
	Behind     float64 `json:"-"`
	NoLag      bool    `json:"-"`
}

func newReaderRow(r adminapi.Reader) readerRow {
	row := readerRow{Reader: r, Label: r.Name, Behind: -1}
	switch r.Kind {
	case adminapi.ReaderMirror:
		row.Label = admin.ReaderName(r)
	case adminapi.ReaderTable:
		row.URL = link("tables", r.Name)
	case adminapi.ReaderShareGroup:
		row.URL = link("queues", r.Name)
	case admin.ReaderReplay:
		row.URL, row.NoLag = link("groups", r.Name), true
	default:
		row.URL, row.Behind = link("groups", r.Name), r.LagSeconds
	}
	return row
}

func isGroup(r adminapi.Reader) bool {
	return r.Kind != adminapi.ReaderTable && r.Kind != adminapi.ReaderMirror
}

func (t *topicRow) setReaders(readers admin.TopicReaders) {
	t.Readers, t.Consumers = readers, []string{}
	for _, r := range readers.Known {
		if isGroup(r) {
			t.Consumers = append(t.Consumers, r.Name)
		}
	}
}

// readerCounts summarizes readers, as in "2 groups, table". It is empty if the topic is known to have none.
func readerCounts(r admin.TopicReaders) string {
	var groups int64
	var parts []string
	kinds := map[adminapi.ReaderKind]bool{}
	for _, reader := range r.Known {
		kinds[reader.Kind] = true
		if isGroup(reader) {
			groups++
		}
	}
	if groups > 0 {
		parts = append(parts, count(groups, "group"))
	}
	for _, kind := range []adminapi.ReaderKind{adminapi.ReaderTable, adminapi.ReaderMirror} {
		if kinds[kind] {
			parts = append(parts, string(kind))
		}
	}
	switch {
	case len(r.Unknown) == 0:
	case len(parts) == 0:
		return "Unknown"
	default:
		parts = append(parts, "others unknown")
	}
	return strings.Join(parts, ", ")
}

// readersText is the paragraph about a topic's readers in a form that deletes records.
func readersText(q *request, k admin.Client, topic string) string {
	const ungrouped = " Consumers without a group cannot be listed."
	sentence := k.Readers(q.ctx, admin.ReadersQuery{Topics: []string{topic}})[topic].Sentence()
	if sentence == "" {
		return "No group, table or mirror reads this topic." + ungrouped
	}
	return strings.ToUpper(sentence[:1]) + sentence[1:] + "." + ungrouped
}

func showConsumers(q *request, k admin.Client) (*page, error) {
	p, t, err := topicPage(q, k, "Consumers")
	if err != nil {
		return nil, err
	}
	readers := k.Readers(q.ctx, admin.ReadersQuery{Topics: []string{t.Name}, Lag: true})[t.Name]
	shown, l := paginate(q, "readers", readers.Known, nil, nil)
	l.Partial = !q.seesAll(access.Group)
	rows, groups := []readerRow{}, []admin.GroupLag{}
	for _, r := range shown {
		rows = append(rows, newReaderRow(r))
		if isGroup(r) {
			groups = append(groups, admin.GroupLag{Group: r.Name, Records: r.Lag, Seconds: r.LagSeconds, Incomplete: r.LagIncomplete})
		}
	}
	p.Template, p.Refresh, p.Data = "topic-consumers", refreshSeconds, struct {
		Topic   string           `json:"topic"`
		Groups  []admin.GroupLag `json:"groups"`
		Readers []readerRow      `json:"readers"`
		Unknown []string         `json:"unknown"`
		List    *listing         `json:"list"`
	}{t.Name, groups, rows, readers.Unknown, l}
	return p, nil
}
