package console

import (
	"net/http"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
)

// deleteTopic reads the protection and the undelete window from the broker, and not as the user: one who may delete the
// topic must know what that does, even without DESCRIBE_CONFIGS.
func deleteTopic(q *request, k admin.Client) (*page, error) {
	p, t, err := topicForm(q, k, access.Delete, "Delete topic")
	if err != nil {
		return nil, err
	}
	if admin.Protected(node.Newest(q.server.Broker()), t.Name) {
		return q.showProtection(p, t.Name)
	}
	window, outlook := "None", "This deletion is final: the topic has no undelete window, and cannot be restored."
	if ms := q.server.Broker().Gateway().UndeleteWindowMs(t.Name); ms > 0 {
		window = duration(float64(ms) / 1000)
		outlook = "The topic can be restored for " + window + ", under Topics > Deleted. " +
			"Until then it keeps its disk space, unless you purge it there."
	}
	f := &form{Submit: "Delete topic", Danger: true, Cancel: link("topics", t.Name),
		Fields: []*field{confirmation(t.Name)}}
	deleted := countDeleted(q, k, t, nil)
	f.Text = []string{
		"This deletes " + count(int64(len(t.Partitions)), "partition") + " with all records. " +
			"Producers and consumers of the topic will fail.",
		deleted.text(),
		dependantsText(q, k, t.Name),
	}
	if warning := k.CopyWarnings(q.ctx, []string{t.Name})[t.Name]; warning != "" {
		f.Text = append(f.Text, "Warning: "+warning+".")
	}
	f.Text = append(f.Text, outlook)
	q.shows("Partitions", number(int64(len(t.Partitions))))
	q.shows("Undelete window", window)
	q.shows(lossLabel, lossText(deleted.total()))
	// The window is that of the broker that gets the request, and brokers' configs can differ.
	if q.confirmed(f, t.Name) && f.succeeded(k.DeleteTopicByID(q.ctx, t, q.server.Broker().NodeID())) {
		return q.done(link("topics"), "Deleted topic %s.", t.Name)
	}
	return f.show(p)
}

// protection is the data of topic-protected.html.
type protection struct {
	*problem
	// Edit is the address of the config's form, if the user may change it.
	Edit string `json:"-"`
}

// showProtection takes the place of the form, which the brokers would refuse.
func (q *request) showProtection(p *page, topic string) (*page, error) {
	d := protection{problem: &problem{http.StatusUnprocessableEntity, "topic " + topic + " is protected from deletion",
		"to delete it, first set `" + admin.ProtectionConfig + "` to `false`, which needs ALTER_CONFIGS on the topic"}}
	if holds := adminapi.OwnTopicHolds(topic); holds != "" {
		d.Hint = "it holds " + holds + "; " + d.Hint
	}
	if q.may(access.AlterConfigs, access.Topic, topic) {
		d.Edit = link("topics", topic, "configs", admin.ProtectionConfig)
	}
	p.Template, p.Data = "topic-protected", d
	if q.posted() {
		p.Status = d.Status
	}
	return p, nil
}

// dependantsText says what a topic's deletion affects. Millrace reads its own topics without being listed as a reader.
func dependantsText(q *request, k admin.Client, topic string) string {
	if holds := adminapi.OwnTopicHolds(topic); holds != "" {
		return "It holds " + holds + "."
	}
	return readersText(q, k, topic)
}
