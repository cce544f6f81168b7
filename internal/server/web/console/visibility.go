package console

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/api/health"
	"millrace/internal/client/admin"
	"millrace/node"
	"millrace/node/access"
)

// Some of Kafka's responses name resources that the client may not describe: the assignments of a classic group, and
// with DESCRIBE on the cluster all groups and reassignments. Pages leave those out, and mark a list that may lack rows.

// sees reports whether the user may describe a resource.
func (q *request) sees(on access.Resource, name string) bool {
	return q.user.Allowed(access.Describe, on, name)
}

// seesAll reports whether the user may describe every possible resource of a type. It depends on the ACLs alone, so
// that it does not reveal whether hidden resources exist.
func (q *request) seesAll(on access.Resource) bool {
	const unusual = "\x00" // no more specific pattern matches a name that ends in it
	if !q.sees(on, unusual) {
		return false
	}
	for e := range node.Newest(q.server.Broker()).Entries.All {
		name := e.Name
		if e.Pattern == access.Prefixed {
			name += unusual
		}
		if e.Resource == on && !access.IsSubject(on, name) && !q.sees(on, name) {
			return false
		}
	}
	return true
}

// mayCreateTopics reports whether the user may create a topic of any name.
func (q *request) mayCreateTopics() bool {
	const unusual = "\x00"
	if q.mayOnCluster(access.Create) || q.may(access.Create, access.Topic, unusual) {
		return true
	}
	for e := range q.image().Entries.All {
		name := e.Name
		if e.Pattern == access.Prefixed {
			name += unusual
		}
		if e.Allow && e.Resource == access.Topic && q.may(access.Create, access.Topic, name) {
			return true
		}
	}
	return false
}

// seesAllSubjects is seesAll for the Schema Registry, where a subject's topic or the cluster decides unless an ACL
// denies it.
func (q *request) seesAllSubjects() bool {
	for e := range node.Newest(q.server.Broker()).Entries.All {
		if !e.Allow && access.IsSubject(e.Resource, e.Name) && q.user.Denied(access.Describe, e.Resource, e.Name) {
			return false
		}
	}
	return q.seesCluster() && q.seesAll(access.Topic)
}

func (q *request) visibleGroups(groups []admin.GroupSummary) []admin.GroupSummary {
	return slices.DeleteFunc(groups, func(g admin.GroupSummary) bool { return !q.sees(access.Group, g.Group) })
}

// visibleHolds removes the names of the groups that the user may not describe. Their holds stay, since they act on the
// topic.
func (q *request) visibleHolds(t admin.TopicHolds) admin.TopicHolds {
	for i, h := range t.Holds {
		if !q.sees(access.Group, h.Group) {
			t.Holds[i].Group = ""
		}
	}
	// The order must not reveal anything of the hidden names.
	slices.SortFunc(t.Holds, func(a, b admin.Hold) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Bytes, b.Bytes))
	})
	return t
}

// hideTopics removes the topics that the user may not describe from a group.
func (q *request) hideTopics(g *admin.Group) {
	g.TopicsHidden, g.DeniedTopics = len(g.DeniedTopics) > 0, nil
	hidden := func(topic string, _ []int32) bool { return !q.sees(access.Topic, topic) }
	for _, m := range g.Members {
		maps.DeleteFunc(m.Assigned, hidden)
		maps.DeleteFunc(m.Target, hidden)
	}
	if len(g.Rebalances) > 0 && !q.seesAll(access.Topic) {
		for i := range g.Rebalances { // clients name topics in the reasons that they send
			g.Rebalances[i].Reason, _, _ = strings.Cut(g.Rebalances[i].Reason, ", saying: ")
		}
	}
}

// hideTopicsOfHealth removes the names of topics that the user may not describe from a report, and keeps its problems.
func (q *request) hideTopicsOfHealth(h *health.Report) {
	lists := [][]health.Problem{h.Problems, h.Warnings}
	for _, b := range h.Brokers {
		lists = append(lists, b.Blockers)
	}
	for _, list := range lists {
		for i := range list {
			q.hideTopicsOfProblem(&list[i])
		}
	}
}

func (q *request) hideTopicsOfProblem(p *health.Problem) {
	q.hideTopicsIn(&p.Message, &p.Cause, &p.Action)
	q.hideTopicsInEach(p.Examples)
	if p.Subject.Topic != "" && !q.sees(access.Topic, p.Subject.Topic) {
		p.Subject.Topic = ""
	}
}

// nameLike matches a word that can be the name of a topic or partition, without a sentence's full stop.
var nameLike = regexp.MustCompile(`[\w.-]*[\w-]`)

// hideTopicsIn replaces the topics that the user may not describe in the brokers' prose. It goes by words, because a
// problem can list any topics, and can quote errors.
func (q *request) hideTopicsIn(texts ...*string) {
	image := node.Newest(q.server.Broker())
	isHidden := func(name string) bool {
		_, exists := image.Topic(name)
		return exists && !q.sees(access.Topic, name)
	}
	for _, text := range texts {
		*text = nameLike.ReplaceAllStringFunc(*text, func(word string) string {
			topic, index, _ := strings.CutLast(word, "-")
			if _, err := strconv.Atoi(index); isHidden(word) || (err == nil && isHidden(topic)) {
				return "[a topic that you may not describe]"
			}
			return word
		})
	}
}

func (q *request) hideTopicsInEach(texts []string) {
	for i := range texts {
		q.hideTopicsIn(&texts[i])
	}
}
