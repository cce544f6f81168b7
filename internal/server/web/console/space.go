package console

import (
	"cmp"
	"context"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
)

const (
	// A notice is for the first shownShortages namespaces, and lists shownUsers topics, deleted topics and holds each.
	shownShortages, shownUsers = 3, 5
	// usageLookup limits the wait for sizes, so that a broker that hangs does not hold up the page.
	usageLookup = 4 * time.Second
)

// spaceReport has the namespaces that lack space, with what the user can do about it.
type spaceReport struct {
	Namespaces []shortage `json:"namespaces,omitempty"`
	// More counts those beyond shownShortages. Detailed means that the page lists all topics of the namespace.
	More     int  `json:"-"`
	Detailed bool `json:"-"`
}

// shortage is a namespace that is full or nearly so.
type shortage struct {
	adminapi.NamespaceUsage
	Users  []spaceUser `json:"heldBy"`
	Advice []string    `json:"advice"`
}

// spaceUser is something that takes a namespace's space. Bytes is -1 if unknown, or if What has it.
type spaceUser struct {
	What     string   `json:"what"`
	Bytes    int64    `json:"bytes"`
	URL      string   `json:"-"`
	Remedies []anchor `json:"-"`
}

func (q *request) image() *catalog.Image { return node.Newest(q.server.Broker()) }

// ownSpace reports on the namespaces that have reached a state, and in which the user may describe a topic.
func (q *request) ownSpace(k admin.Client, from catalog.BudgetState) spaceReport {
	image, lacking := q.image(), map[*catalog.Namespace]bool{}
	for _, n := range image.Namespaces.All {
		if image.BudgetOf(n) >= from {
			lacking[n] = true
		}
	}
	if len(lacking) == 0 {
		return spaceReport{}
	}
	var own []*catalog.Namespace
	add := func(topic string) {
		if n := image.NamespaceOf(topic); lacking[n] && q.sees(access.Topic, topic) {
			own, lacking[n] = append(own, n), false
		}
	}
	for _, t := range image.Topics.All {
		add(t.Name)
	}
	for _, d := range image.Deleted.All {
		add(d.Topic.Name)
	}
	slices.SortFunc(own, func(a, b *catalog.Namespace) int {
		return cmp.Or(cmp.Compare(image.BudgetOf(b), image.BudgetOf(a)), cmp.Compare(a.Prefix, b.Prefix))
	})
	report := spaceReport{More: max(len(own)-shownShortages, 0)}
	for _, n := range own[:len(own)-report.More] {
		report.Namespaces = append(report.Namespaces, q.shortageOf(k, n, q.usageOf(k, n.Prefix)))
	}
	return report
}

// spaceOf reports on the namespace of a topic, if that is full.
func (q *request) spaceOf(k admin.Client, topic string) spaceReport {
	n := q.image().FullNamespaceOf(topic)
	if n == nil {
		return spaceReport{}
	}
	return spaceReport{Namespaces: []shortage{q.shortageOf(k, n, q.usageOf(k, n.Prefix))}}
}

// usageOf returns the report on a namespace, or on all for "". It is empty if that is not available in time.
func (q *request) usageOf(k admin.Client, prefix string) *adminapi.NamespaceUsageReport {
	ctx, cancel := context.WithTimeout(q.ctx, usageLookup)
	defer cancel()
	r, err := k.NamespaceUsage(ctx, prefix)
	if err != nil {
		return &adminapi.NamespaceUsageReport{}
	}
	return r
}

// shortageOf describes a namespace by its report. Without sizes it still has the state, from the cluster metadata.
func (q *request) shortageOf(k admin.Client, n *catalog.Namespace, r *adminapi.NamespaceUsageReport) shortage {
	var s shortage
	s.Namespace, s.Bytes = *n, q.image().RecordedBytes(n)
	if len(r.Namespaces) > 0 {
		s.NamespaceUsage = r.Namespaces[0]
	} else {
		s.Advice = []string{"the present sizes are not available, since a broker has not responded"}
	}
	s.Filling, s.Full = true, q.image().BudgetOf(n) == catalog.BudgetFull
	s.Users = slices.Concat(q.deletedUsers(k, n), q.holdingUsers(r.Holders), q.topicUsers(r, &s.NamespaceUsage))
	if slices.ContainsFunc(s.Users, func(u spaceUser) bool { return len(u.Remedies) > 0 }) {
		s.Advice = append(s.Advice, "emptying a topic frees all of its space, and deleting it does once it is purged; "+
			"a shorter retention frees the segments whose newest record has expired")
	} else if !q.ReadOnly {
		s.Advice = append(s.Advice, "to free space, you need DELETE or ALTER_CONFIGS on its topics; ask its owner, "+
			n.Owner)
	}
	s.Advice = append(s.Advice, "an administrator can raise the budget with `millrace namespace set "+
		human.ShellArgument(n.Prefix, "PREFIX")+" --max-bytes SIZE`")
	return s
}

// topicUsers returns the largest topics of a namespace, and the sum of the rest.
func (q *request) topicUsers(r *adminapi.NamespaceUsageReport, u *adminapi.NamespaceUsage) (users []spaceUser) {
	topics := slices.SortedStableFunc(slices.Values(r.Topics), func(a, b adminapi.NamespaceTopic) int {
		return cmp.Compare(b.Bytes, a.Bytes)
	})
	var shown, visible int64
	for _, t := range topics {
		visible += t.Bytes
		if len(users) < shownUsers && t.Bytes > 0 {
			shown += t.Bytes
			users = append(users, spaceUser{"Topic " + t.Topic, t.Bytes, link("topics", t.Topic),
				q.topicRemedies(t.Topic)})
		}
	}
	if visible > shown {
		users = append(users, spaceUser{What: "Smaller topics", Bytes: visible - shown})
	}
	if u.Topics > len(topics) {
		users = append(users, spaceUser{What: "Topics that you may not describe",
			Bytes: max(u.Bytes-u.DeletedBytes-visible, 0)})
	}
	return users
}

func (q *request) topicRemedies(topic string) (links []anchor) {
	stored, exists := q.image().Topic(topic)
	if !exists {
		return nil
	}
	if q.may(access.AlterConfigs, access.Topic, topic) {
		to := anchor{Label: "Shorten the retention", URL: link("topics", topic, "configs", "retention.ms")}
		if admin.SetToCompactOnly(stored) {
			to = anchor{Label: "Compact sooner", URL: link("topics", topic, "configs", "min.cleanable.dirty.ratio")}
		}
		links = append(links, to)
	}
	if q.mayEmpty(topic) {
		links = append(links, anchor{"Empty", link("topics", topic, "empty"), "danger"})
	}
	if q.may(access.Delete, access.Topic, topic) && !admin.Protected(q.image(), topic) {
		links = append(links, anchor{"Delete", link("topics", topic, "delete"), "danger"})
	}
	return links
}

// deletedUsers returns the largest deleted topics of a namespace, and the sum of the rest.
func (q *request) deletedUsers(k admin.Client, n *catalog.Namespace) (users []spaceUser) {
	image := q.image()
	if image.Deleted.Len() == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(q.ctx, usageLookup)
	defer cancel()
	deleted, err := k.DeletedTopics(ctx)
	if err != nil {
		return []spaceUser{{What: "Deleted topics, if any", Bytes: -1, URL: link("deleted-topics")}}
	}
	deleted = slices.DeleteFunc(deleted, func(t adminapi.DeletedTopic) bool {
		of := image.NamespaceOf(t.Name)
		return of == nil || of.Prefix != n.Prefix || !q.sees(access.Topic, t.Name)
	})
	slices.SortStableFunc(deleted, func(a, b adminapi.DeletedTopic) int { return cmp.Compare(b.Bytes, a.Bytes) })
	for i, t := range deleted {
		if i == shownUsers {
			users = append(users, spaceUser{What: "Smaller deleted topics", URL: link("deleted-topics")})
		}
		if i >= shownUsers {
			users[shownUsers].Bytes += t.Bytes
			continue
		}
		u := spaceUser{What: "Deleted topic " + t.Name + ", until it is purged", Bytes: t.Bytes}
		if q.mayPurge(t.Name) {
			u.Remedies = []anchor{{"Purge", link("deleted-topics", t.ID, "purge"), "danger"}}
		}
		users = append(users, u)
	}
	return users
}

// holdingUsers returns the largest holds. A queue's ends when its records are finished, or when it skips them.
func (q *request) holdingUsers(holders adminapi.Holders) (users []spaceUser) {
	for _, h := range holders[:min(len(holders), shownUsers)] {
		u := spaceUser{What: capitalized(h.String()), Bytes: -1}
		switch {
		case h.Table && h.Topic != "":
			u.URL = link("tables", h.Topic)
			if q.may(access.AlterConfigs, access.Topic, h.Topic) {
				to := link("topics", h.Topic, "configs", config.TableEnable)
				u.Remedies = []anchor{{Label: "Disable the table", URL: to}}
			}
		case h.Group != "":
			u.URL = link("queues", h.Group)
			if q.may(access.Read, access.Group, h.Group) {
				to := link("groups", h.Group, "reset") + "?strategy=to-latest&topics=" + h.Topic
				u.Remedies = []anchor{{Label: "Skip its records", URL: to}}
			}
			if q.may(access.Delete, access.Group, h.Group) {
				u.Remedies = append(u.Remedies, anchor{"Delete the queue", link("groups", h.Group, "delete"), "danger"})
			}
		}
		users = append(users, u)
	}
	return users
}
