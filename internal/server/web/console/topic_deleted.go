package console

import (
	"cmp"
	"errors"
	"html/template"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
)

func deletedTopicRoutes() []route {
	return slices.Concat(
		formRoutes("deleted-topics/{id}/undelete", withAdmin(undeleteTopic)),
		formRoutes("deleted-topics/{id}/purge", withAdmin(purgeTopic)),
		[]route{{pattern: "GET deleted-topics", handler: withAdmin(listDeletedTopics)}},
	)
}

// deletedTopics is the data of topics-deleted.html.
type deletedTopics struct {
	// problem is set at the address of a topic that does not exist. The list then has those of its name.
	*problem
	Topics []adminapi.DeletedTopic `json:"deletedTopics"`
	List   *listing                `json:"list,omitempty"`
	// Sizes means that the user may see them.
	Sizes, MayUndelete bool `json:"-"`
	// Purgeable has the names that the user may purge, and Window the address of the brokers' undelete window.
	Purgeable map[string]bool `json:"-"`
	Window    string          `json:"-"`
}

// deletedTopics returns the topics that can be restored and that the user may describe, the latest deletion first.
func (q *request) deletedTopics(k admin.Client) (*deletedTopics, error) {
	all, err := k.DeletedTopics(q.ctx)
	if err != nil {
		return nil, err
	}
	d := &deletedTopics{Sizes: q.seesCluster(), MayUndelete: q.mayCreateTopics(), Purgeable: map[string]bool{}}
	if q.user.Allowed(access.DescribeConfigs, access.Cluster, access.ClusterName) {
		d.Window = link("brokers", allBrokers, "configs") + "?q=undelete"
	}
	d.Topics = slices.DeleteFunc(all, func(t adminapi.DeletedTopic) bool { return !q.sees(access.Topic, t.Name) })
	slices.SortStableFunc(d.Topics, func(a, b adminapi.DeletedTopic) int {
		return cmp.Compare(b.DeletedAt, a.DeletedAt)
	})
	for i := range d.Topics {
		if name := d.Topics[i].Name; q.mayPurge(name) {
			d.Purgeable[name] = true
		}
		if !d.Sizes {
			d.Topics[i].Bytes = -1
		}
	}
	return d, nil
}

func listDeletedTopics(q *request, k admin.Client) (*page, error) {
	d, err := q.deletedTopics(k)
	if err != nil {
		return nil, err
	}
	name := func(t adminapi.DeletedTopic) string { return t.Name }
	d.Topics, d.List = paginate(q, "deleted topics", d.Topics, name, nil)
	d.List.Partial = !q.seesAll(access.Topic)
	return &page{Template: "topics-deleted", Section: "Topics", Title: "Topics", Refresh: refreshSeconds, Data: d}, nil
}

// orDeleted adapts the handler of a topic's page, so that the address of a deleted topic offers to restore it.
func orDeleted(h func(*request, admin.Client) (*page, error)) handler {
	return withAdmin(func(q *request, k admin.Client) (*page, error) {
		p, err := h(q, k)
		if err == nil || explain(err).Status != http.StatusNotFound {
			return p, err
		}
		name := q.name("topic")
		d, listErr := q.deletedTopics(k)
		if listErr != nil {
			return nil, err
		}
		d.Topics = slices.DeleteFunc(d.Topics, func(t adminapi.DeletedTopic) bool { return t.Name != name })
		if _, exists := node.Newest(q.server.Broker()).Topic(name); exists || len(d.Topics) == 0 {
			return nil, err
		}
		d.problem = &problem{Status: http.StatusNotFound, Message: "topic " + name + " was deleted, and can be restored"}
		return &page{Template: "topics-deleted", Status: d.Status, Section: "Topics", Title: name, Data: d,
			Crumbs: []anchor{{Label: "Topics", URL: link("topics")}}, Badges: []badge{{"Deleted", "bad"}}}, nil
	})
}

// deletedTopic returns the route's deleted topic, and declares it as the form's object.
func (q *request) deletedTopic(k admin.Client) (t adminapi.DeletedTopic, _ error) {
	d, err := q.deletedTopics(k)
	if err != nil {
		return t, err
	}
	i := slices.IndexFunc(d.Topics, func(t adminapi.DeletedTopic) bool { return t.ID == q.name("id") })
	if i < 0 {
		return t, &problem{http.StatusNotFound, "there is no such deleted topic",
			"it has been restored already, or was purged"}
	}
	t = d.Topics[i]
	// A topic keeps its ID when it is restored, so only the time tells one of its deletions from the next.
	q.shows("Deleted topic", t.Name)
	q.shows("Deleted at", human.TimestampUTC(t.DeletedAt))
	return t, nil
}

func (q *request) mayPurge(topic string) bool {
	return q.may(access.Delete, access.Topic, topic) || q.mayOnCluster(access.Delete)
}

func purgeTopic(q *request, k admin.Client) (*page, error) {
	t, err := q.deletedTopic(k)
	if err == nil && !q.mayPurge(t.Name) {
		err = q.require(access.Delete, access.Topic, t.Name)
	}
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Purge topic", Danger: true, Cancel: link("deleted-topics"),
		Fields: []*field{confirmation(t.Name)}}
	f.Text = []string{"This removes the topic that was deleted at " + human.TimestampUTC(t.DeletedAt) + ", with the " +
		"records of its " + count(int64(t.Partitions), "partition") + ", and frees its disk space. " +
		"It cannot be restored afterwards."}
	if _, taken := q.image().Topic(t.Name); taken {
		f.Text = append(f.Text, "The present topic named `"+t.Name+"` is another one, and stays.")
	}
	if q.confirmed(f, t.Name) && f.succeeded(k.PurgeTopic(q.ctx, t)) {
		return q.done(f.Cancel, "Purged topic %s.", t.Name)
	}
	crumbs := []anchor{{Label: "Topics", URL: link("topics")}, {Label: "Deleted", URL: f.Cancel}}
	return f.show(&page{Section: "Topics", Title: "Purge " + t.Name, Crumbs: crumbs})
}

func undeleteTopic(q *request, k admin.Client) (*page, error) {
	t, err := q.deletedTopic(k)
	if err != nil {
		return nil, err
	}
	f := &form{Submit: "Undelete topic", Cancel: link("deleted-topics"), Text: []string{
		"This restores the topic with its " + count(int64(t.Partitions), "partition") + ", records, configs and " +
			"committed offsets. It was deleted at " + human.TimestampUTC(t.DeletedAt) + ".",
	}}
	name := &field{Name: "name", Label: "Name", Value: t.Name, Required: true, Focus: true,
		Hint: "Committed offsets and ACLs do not follow the topic to another name."}
	f.Fields = []*field{name}
	if _, taken := node.Newest(q.server.Broker()).Topic(t.Name); taken {
		f.Text = append(f.Text, "Another topic is named `"+t.Name+"`; a client may have created it automatically. "+
			"Restore this one beside it, or first stop the clients and delete the other.")
		name.Value += "-restored"
	}
	if q.submitted(f) {
		as := name.Value
		switch err := k.UndeleteTopic(q.ctx, t, as); {
		case errors.Is(err, kerr.TopicAlreadyExists):
			f.fail(&problem{http.StatusConflict, "another topic has this name", "nothing was restored"})
		case !f.succeeded(err):
		case q.sees(access.Topic, as):
			return q.done(link("topics", as), "Restored topic %s.", as)
		default:
			return q.done(link("topics"), "Restored topic %s.", as)
		}
	}
	crumbs := []anchor{{Label: "Topics", URL: link("topics")}, {Label: "Deleted", URL: f.Cancel}}
	return f.show(&page{Section: "Topics", Title: "Undelete " + t.Name, Crumbs: crumbs})
}

// purged says when a deleted topic can no longer be restored, from its PurgeAt.
func purged(at int64) template.HTML {
	switch {
	case at < 0:
		return "Only by command"
	case time.Until(time.UnixMilli(at)) < time.Minute: // or it is overdue, because it waits for its table
		return "At any moment"
	}
	return ago(at)
}
