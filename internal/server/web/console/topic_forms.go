package console

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
)

func createTopic(q *request, k admin.Client) (*page, error) {
	f := &form{Submit: "Create topic", Cancel: link("topics"), Fields: []*field{
		{Name: "name", Label: "Name", Required: true, Focus: true, Hint: "Letters, digits, dots, underscores and hyphens."},
		{Name: "partitions", Label: "Partitions", Type: "number", Placeholder: "Cluster default", Hint: "A group can have one consumer for each. You can add partitions later, but not remove them."},
		{Name: "replicas", Label: "Replication factor", Type: "number", Placeholder: "Cluster default", Hint: "With 3, the topic stays available while one broker is down."},
		{Name: "configs", Label: "Configs", Type: "textarea", Hint: "Optional, one per line, such as `retention.ms=7d` or `cleanup.policy=compact`."},
	}}
	if q.submitted(f) {
		name := f.value("name")
		partitions, replicas := f.integer("partitions", 1, math.MaxInt32, -1), f.integer("replicas", 1, math.MaxInt16, -1)
		configs, err := parseConfigs(f.value("configs"))
		if err != nil {
			f.Field("configs").Error = err.Error()
		}
		if f.valid() && q.approved(k, f, changecheck.NewTopicConfigs(name, configs)...) {
			if _, err := k.CreateTopics(q.ctx, []string{name}, int32(partitions), int16(replicas), configs, false); f.succeeded(err) {
				if !q.user.Allowed(access.Describe, access.Topic, name) {
					return q.done(link("topics"), "Created topic %s.", name)
				}
				return q.done(link("topics", name), "Created topic %s.", name)
			}
		}
	}
	return f.show(&page{Section: "Topics", Title: "Create a topic", Crumbs: []anchor{{Label: "Topics", URL: link("topics")}}})
}

func parseConfigs(list string) (map[string]*string, error) {
	configs := map[string]*string{}
	for line := range strings.Lines(list) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		if !ok {
			return nil, fmt.Errorf("%q is not of the form NAME=VALUE", line)
		}
		name = strings.TrimSpace(name)
		value, err := human.ConfigValue(name, strings.TrimSpace(value))
		if err != nil {
			return nil, err
		}
		if earlier := configs[name]; earlier != nil && *earlier != value {
			return nil, fmt.Errorf("`%s` is given twice, with different values", name)
		}
		configs[name] = &value
	}
	return configs, nil
}

// topicForm returns the page of a change to the route's topic, if the user may make it.
func topicForm(q *request, k admin.Client, to access.Operation, title string) (*page, *admin.Topic, error) {
	p, t, err := topicPage(q, k, "")
	if err == nil {
		err = q.require(to, access.Topic, t.Name)
	}
	if err != nil {
		return nil, nil, err
	}
	q.shows("Topic ID", t.ID)
	return p.below(title, link("topics", t.Name)), t, nil
}

// below returns a page one level below p, which is at the address.
func (p *page) below(title, address string) *page {
	return &page{Section: p.Section, Title: title, Crumbs: append(p.Crumbs, anchor{Label: p.Title, URL: address})}
}

func addPartitions(q *request, k admin.Client) (*page, error) {
	p, t, err := topicForm(q, k, access.Alter, "Add partitions")
	if err != nil {
		return nil, err
	}
	has := int64(len(t.Partitions))
	f := &form{Submit: "Add partitions", Cancel: link("topics", t.Name),
		Text:   []string{"The topic has " + count(has, "partition") + ". Partitions cannot be removed, and with more of them a key's new records may go to another partition than its old ones."},
		Fields: []*field{{Name: "partitions", Label: "New total", Type: "number", Value: strconv.FormatInt(has+1, 10), Required: true, Focus: true}},
	}
	q.shows("Partitions", number(has))
	if q.submitted(f) {
		total := f.integer("partitions", has+1, math.MaxInt32, 0)
		if f.valid() {
			if _, err := k.AddPartitions(q.ctx, []string{t.Name}, int32(total)); f.succeeded(err) {
				return q.done(f.Cancel, "Topic %s now has %s.", t.Name, count(total, "partition"))
			}
		}
	}
	return f.show(p)
}
