package activity

import (
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// reportedTopics limits the topics of each client in a response.
const reportedTopics = 8

// clients serves adminapi.CallClients.
func (s *Service) clients(c *core.Request, q *adminapi.ClientsRequest) (*adminapi.ClientsReport, error) {
	user, ownOnly := q.User, !c.Allowed(core.OnCluster(access.Describe))
	if ownOnly && user == "" {
		user = c.User()
	}
	if ownOnly && (user == "" || user != c.User()) { // to the table, "" means all users
		c.AuditDenial(core.OnCluster(access.Describe))
		return nil, wire.ErrClusterAuthorizationFailed
	}
	if q.Topic != "" && !c.Authorized(core.OnTopic(access.Describe, q.Topic)) {
		return nil, wire.ErrTopicAuthorizationFailed
	}
	r := s.broker.ClientUsage.Report(c.Now(), user)
	r.OwnOnly = ownOnly
	if ownOnly {
		r.Unattributed = adminapi.ClientCounts{}
	}
	v := visibility{c, map[core.Permission]bool{}}
	for i := range r.Clients {
		v.filter(&r.Clients[i], q.Topic)
	}
	return r, nil
}

// visibility remembers which topics and groups a caller may describe.
type visibility struct {
	request *core.Request
	allowed map[core.Permission]bool
}

// name returns the name of a resource if the caller may describe that, and otherwise "".
func (v visibility) name(resource access.Resource, name string) string {
	p := core.On(resource, access.Describe, name)
	allowed, known := v.allowed[p]
	if !known {
		allowed = v.request.Allowed(p)
		v.allowed[p] = allowed
	}
	if !allowed {
		return ""
	}
	return name
}

// filter removes the names that the caller may not see, and all topics but the wanted one, if there is one.
func (v visibility) filter(u *adminapi.ClientUsage, wanted string) {
	u.Topics = slices.DeleteFunc(u.Topics, func(t adminapi.TopicUsage) bool {
		return (wanted != "" && t.Topic != wanted) || v.name(access.Topic, t.Topic) == ""
	})
	u.Topics = u.Topics[:min(len(u.Topics), reportedTopics)]
	for i := range u.Symptoms {
		s := &u.Symptoms[i]
		s.Topic, s.Group = v.name(access.Topic, s.Topic), v.name(access.Group, s.Group)
	}
}
