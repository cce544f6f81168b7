package console

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/catalog"
)

func topicRoutes() []route {
	return slices.Concat(
		[]route{
			{pattern: "GET topics", handler: withAdmin(listTopics)},
			{pattern: "GET topics/{topic}", handler: orDeleted(showPartitions)},
			{pattern: "GET topics/{topic}/consumers", handler: orDeleted(showConsumers)},
			{pattern: "GET topics/{topic}/configs", handler: orDeleted(showTopicConfigs)},
		},
		recordRoutes(), deletedTopicRoutes(),
		formRoutes("new-topic", withAdmin(createTopic)),
		formRoutes("topics/{topic}/partitions", withAdmin(addPartitions)),
		formRoutes("topics/{topic}/configs/{config}", withAdmin(editTopicConfig)),
		formRoutes("topics/{topic}/empty", emptyTopic),
		formRoutes("topics/{topic}/delete", withAdmin(deleteTopic)),
	)
}

// topicRow is a topic in a list. Sizes and rates are -1 if they are unknown.
type topicRow struct {
	Name       string  `json:"name"`
	Partitions int     `json:"partitions"`
	Replicas   int     `json:"replicationFactor"`
	Bytes      int64   `json:"bytes"`
	Produced   float64 `json:"producedBytesPerSecond"`
	Fetched    float64 `json:"fetchedBytesPerSecond"`
	// Consumers are the names of the groups among Readers.
	Consumers []string           `json:"consumers"`
	Readers   admin.TopicReaders `json:"readers"`
	State     badge              `json:"-"`
	// NamespaceFull means that the topic's producers are refused.
	NamespaceFull bool `json:"namespaceFull,omitempty"`
}

// topicNames returns the topics that the user may describe, with their partition counts. It reads the broker's own metadata, since
// a Metadata request would describe every partition.
func (q *request) topicNames(internal bool) []topicRow {
	var rows []topicRow
	for _, t := range node.Newest(q.server.Broker()).Topics.All {
		if (internal || (t.Name != offsetsTopic && t.Name != transactionsTopic)) && q.user.Allowed(access.Describe, access.Topic, t.Name) {
			rows = append(rows, topicRow{Name: t.Name, Partitions: len(t.Partitions)})
		}
	}
	return rows
}

// pageOfTopics returns the topics to show, with their placement. The load of all topics is only fetched to sort by it.
func (q *request) pageOfTopics(k admin.Client) (rows []topicRow, l *listing, placed map[string]*admin.Topic, err error) {
	rows = q.topicNames(q.query.Has("internal"))
	if slices.Contains([]string{"size", "produced", "consumed"}, q.sortKey()) {
		a := k.Activity(q.ctx, adminapi.ActivityQuery{Load: true, AllTopics: true})
		for i := range rows {
			rows[i].measure(a)
		}
	}
	rows, l = paginate(q, "topics", rows, func(t topicRow) string { return t.Name }, orders[topicRow]{
		"name":       func(a, b topicRow) int { return cmp.Compare(a.Name, b.Name) },
		"partitions": func(a, b topicRow) int { return cmp.Compare(a.Partitions, b.Partitions) },
		"size":       func(a, b topicRow) int { return cmp.Compare(a.Bytes, b.Bytes) },
		"produced":   func(a, b topicRow) int { return cmp.Compare(a.Produced, b.Produced) },
		"consumed":   func(a, b topicRow) int { return cmp.Compare(a.Fetched, b.Fetched) },
	})
	l.Partial = !q.seesAll(access.Topic)
	if placed, err = k.Placements(q.ctx, namesOf(rows)...); placed == nil {
		return nil, nil, nil, err
	}
	return slices.DeleteFunc(rows, func(t topicRow) bool { return placed[t.Name] == nil }), l, placed, nil // just deleted
}

func namesOf(rows []topicRow) (names []string) {
	for _, t := range rows {
		names = append(names, t.Name)
	}
	return names
}

func (t *topicRow) measure(a admin.Activity) {
	load := a.Topic(t.Name)
	t.Bytes, t.Produced, t.Fetched = -1, -1, -1
	if load.Leads > 0 && int(load.Leads) >= t.Partitions { // the sum of some partitions is not the size
		t.Bytes = load.LedBytes
	}
	if a.Measured() {
		t.Produced, t.Fetched = load.Produced, load.Fetched
	}
}

func (t *topicRow) describe(topic *admin.Topic, a admin.Activity) {
	t.measure(a)
	t.Partitions, t.State = len(topic.Partitions), partitionsState(topic.Partitions...)
	for _, p := range topic.Partitions {
		t.Replicas = max(t.Replicas, len(p.Replicas))
		if a[p.Leader] == nil { // the sum lacks a partition that has no leader, or one that has not responded
			t.Produced, t.Fetched = -1, -1
		}
	}
}

// partitionsState returns the worst state of some partitions.
func partitionsState(partitions ...admin.Partition) badge {
	switch {
	case slices.ContainsFunc(partitions, func(p admin.Partition) bool { return p.Leader < 0 }):
		return badge{"Offline", "bad"}
	case slices.ContainsFunc(partitions, func(p admin.Partition) bool { return len(p.ISR) < len(p.Replicas) }):
		return badge{"Under-replicated", "warn"}
	}
	return badge{"In sync", "good"}
}

// refreshFor returns page.Refresh for a page with rates. The brokers' first reading has none, so the second comes soon.
func (q *request) refreshFor(a admin.Activity) int {
	if len(a) > 0 && !a.Measured() && q.seesCluster() {
		return 1
	}
	return refreshSeconds
}

func listTopics(q *request, k admin.Client) (*page, error) {
	rows, l, placed, err := q.pageOfTopics(k)
	if err != nil {
		return nil, err
	}
	a := k.Activity(q.ctx, adminapi.ActivityQuery{Load: true, Topics: namesOf(rows)})
	readers := k.Readers(q.ctx, admin.ReadersQuery{Topics: namesOf(rows)})
	for i := range rows {
		rows[i].describe(placed[rows[i].Name], a)
		rows[i].setReaders(readers[rows[i].Name])
		rows[i].NamespaceFull = q.image().FullNamespaceOf(rows[i].Name) != nil
	}
	p := &page{Template: "topics", Section: "Topics", Title: "Topics", Refresh: q.refreshFor(a), Data: struct {
		Topics   []topicRow `json:"topics"`
		List     *listing   `json:"list"`
		Internal bool       `json:"-"`
		Load     bool       `json:"-"`
	}{rows, l, q.query.Has("internal"), q.seesCluster()}}
	p.Space = new(q.ownSpace(k, catalog.BudgetFull))
	if q.mayCreateTopics() {
		p.Actions = []anchor{{"Create topic", link("new-topic"), "primary"}}
	}
	return p, nil
}

// topicPage looks up the route's topic, and returns a page with its heading and tabs.
func topicPage(q *request, k admin.Client, tab string) (*page, *admin.Topic, error) {
	name := q.name("topic")
	if err := q.require(access.Describe, access.Topic, name); err != nil {
		return nil, nil, err
	}
	placed, err := k.Placements(q.ctx, name)
	t := placed[name]
	if t == nil {
		return nil, nil, cmp.Or(err, error(errNoPage))
	}
	p := &page{Section: "Topics", Title: name, Crumbs: []anchor{{Label: "Topics", URL: link("topics")}}, Badges: []badge{partitionsState(t.Partitions...)}, Tab: tab}
	if q.markReassignments(t) > 0 {
		p.Badges = append(p.Badges, badge{"Reassigning", "info"})
	}
	if q.image().FullNamespaceOf(name) != nil {
		p.Badges = append(p.Badges, badge{"Namespace full", "bad"})
	}
	p.Tabs = []anchor{
		{Label: "Partitions", URL: link("topics", name)},
		{Label: "Records", URL: link("topics", name, "records")},
		{Label: "Consumers", URL: link("topics", name, "consumers")},
		{Label: "Configs", URL: link("topics", name, "configs")},
	}
	if adminapi.OwnTopicHolds(name) == "" && q.isWritable(t) && q.may(access.Alter, access.Topic, name) {
		p.Actions = append(p.Actions, anchor{"Add partitions", link("topics", name, "partitions"), ""})
	}
	if q.mayEmpty(name) {
		p.Actions = append(p.Actions, anchor{"Empty", link("topics", name, "empty"), "danger"})
	}
	if !t.Internal && q.may(access.Delete, access.Topic, name) {
		p.Actions = append(p.Actions, anchor{"Delete", link("topics", name, "delete"), "danger"})
	}
	return p, t, nil
}

// isWritable is false for an internal topic, a mirror, and a topic that is being restored.
func (q *request) isWritable(t *admin.Topic) bool {
	stored, exists := q.image().Topic(t.Name)
	return !t.Internal && (!exists || q.image().ReadOnly(stored) == "")
}

// mayEmpty reports whether to offer emptying a topic.
func (q *request) mayEmpty(topic string) bool {
	return q.may(access.Delete, access.Topic, topic) && admin.NeverEmptiable(q.image(), topic) == nil
}

// markReassignments sets the reassignments of a topic's partitions, and counts them. It reads the broker's own metadata,
// since listing them would wait for the controller.
func (q *request) markReassignments(t *admin.Topic) int {
	image := node.Newest(q.server.Broker())
	stored, exists := image.Topic(t.Name)
	if !exists || !q.seesCluster() {
		return 0
	}
	changes := map[int32]*admin.ReplicaChange{}
	for id, m := range image.Moves.All {
		if id.Topic == stored.ID {
			changes[id.Index] = &admin.ReplicaChange{From: m.Was, To: m.Replicas}
		}
	}
	for i := range t.Partitions {
		t.Partitions[i].Reassignment = changes[t.Partitions[i].Partition]
	}
	return len(changes)
}

func showPartitions(q *request, k admin.Client) (*page, error) {
	p, t, err := topicPage(q, k, "Partitions")
	if err != nil {
		return nil, err
	}
	producers := q.findProducers(k, t.Name)
	a, summary := k.Activity(q.ctx, adminapi.ActivityQuery{Load: true, Topics: []string{t.Name}}), topicRow{Name: t.Name, Partitions: len(t.Partitions)}
	summary.describe(t, a)
	summary.setReaders(k.Readers(q.ctx, admin.ReadersQuery{Topics: []string{t.Name}})[t.Name])
	contents, rows := q.describeContents(k, t)
	p.Space = new(q.spaceOf(k, t.Name))
	rows, l := paginate(q, "partitions", rows, nil, nil)
	p.Template, p.Refresh, p.Data = "topic", q.refreshFor(a), struct {
		Topic      topicRow       `json:"topic"`
		Partitions []partitionRow `json:"partitions"`
		List       *listing       `json:"list"`
		Contents   topicContents  `json:"contents"`
		Producers  topicProducers `json:"producers"`
	}{summary, rows, l, contents, producers()}
	return p, nil
}
