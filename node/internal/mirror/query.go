package mirror

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/level"
)

// Operation is what a Query does.
type Operation string

// The operations. Without one, a query asks for the status, which needs DESCRIBE on the cluster; they need ALTER.
const (
	Create   Operation = "create"
	Alter    Operation = "alter"
	Delete   Operation = "delete"
	Resume   Operation = "resume"
	FailOver Operation = "failover"
	// Verify concerns only the partitions that the broker leads.
	Verify Operation = "verify"
)

// Query is a request about mirrors, to any broker.
type Query struct {
	Operation Operation `json:"operation,omitempty"`
	// Token identifies an operation. The client repeats the query while the report says Running.
	Token string `json:"token,omitempty"`
	// Link has the mirror's name, which is empty for the status of all. Create and Alter use its settings too.
	Link Link `json:"mirror"`
	// Failback has Create turn existing topics into mirrors.
	Failback bool `json:"failback,omitempty"`
	// Topics is a pattern for Resume, FailOver and Verify; empty for all.
	Topics  string `json:"topics,omitempty"`
	Planned bool   `json:"planned,omitempty"`
}

// Report is the response to a Query.
type Report struct {
	core.Outcome
	Running bool        `json:"running,omitempty"`
	Mirrors []Status    `json:"mirrors,omitempty"`
	Lost    []LostTopic `json:"lost,omitempty"`
	// Topics is the number of topics that Create, Alter or Resume concerns.
	Topics   int        `json:"topics"`
	Failover *Failover  `json:"failover,omitempty"`
	Verified []Verified `json:"verified,omitempty"`
}

// LostTopic is a topic that keeps what a mirror has truncated from another one.
type LostTopic struct {
	Mirror string `json:"mirror"`
	Topic  string `json:"topic"`
	KeptIn string `json:"keptIn"`
}

// Serve responds to a query.
func (s *Service) Serve(c *core.Request, q *Query) *Report {
	defer c.EndWait(c.BeginWait())
	if q.Operation == "" {
		r := new(Report)
		r.Outcome = core.OutcomeOf(s.describe(c, q.Link.Name, r))
		return r
	}
	if err := c.Permit(access.Alter, level.Six); err != nil {
		return &Report{Outcome: core.OutcomeOf(err)}
	}
	if q.Operation != Verify && !s.jobs().Has(q.Token) {
		change, _ := json.Marshal(Query{Link: q.Link, Failback: q.Failback, Topics: q.Topics, Planned: q.Planned})
		c.AuditChange(core.OnCluster(access.Alter), fmt.Sprintf("mirror %.20s %.1000s", q.Operation, change))
	}
	r, done := s.jobs().Poll(q.Token, func() (r Report) {
		r.Outcome = core.OutcomeOf(s.operate(q, &r))
		return r
	})
	r.Running = !done
	return &r
}

func (s *Service) describe(c *core.Request, name string, r *Report) error {
	if err := c.Permit(access.Describe, level.One); err != nil {
		return err
	}
	image := c.LatestCatalog()
	hidden := func(topic string) bool { return !c.Allowed(core.OnTopic(access.Describe, topic)) }
	for _, t := range image.Topics.All {
		if x := image.Importing(t.ID); x != nil && x.Kind == catalog.Truncated && (name == "" || x.Mirror == name) && !hidden(t.Name) {
			_, of, _ := strings.Cut(strings.TrimPrefix(t.Name, lostPrefix), ".")
			r.Lost = append(r.Lost, LostTopic{x.Mirror, of, t.Name})
		}
	}
	names := []string{name}
	if name == "" {
		names = linkNames(image)
	}
	for _, name := range names {
		l, err := linkOf(image, name)
		if err != nil {
			return err
		}
		status := s.statusOf(image, l)
		status.Topics = slices.DeleteFunc(status.Topics, func(t TopicStatus) bool { return hidden(t.Topic) })
		status.GroupsInUse = slices.DeleteFunc(status.GroupsInUse, func(g string) bool { return !c.Allowed(core.OnGroup(access.Describe, g)) })
		r.Mirrors = append(r.Mirrors, status)
	}
	return nil
}

func (s *Service) operate(q *Query, r *Report) error {
	image, err := s.broker.Latest()
	if err != nil {
		return err
	}
	l, err := linkOf(image, q.Link.Name)
	switch {
	case q.Operation == Create && err == nil:
		return fmt.Errorf("mirror %s already exists", l.Name)
	case q.Operation == Create:
		r.Topics, err = s.define(image, &Link{Name: q.Link.Name}, q)
	case err != nil:
	case q.Operation == Delete:
		err = s.delete(image, l)
	case q.Operation == FailOver:
		r.Failover, err = s.failOver(l, q)
	case q.Operation == Verify:
		r.Verified, err = s.verify(l, q.Topics)
	case l.Ended:
		err = fmt.Errorf("mirror %s has failed over: to copy its source again, create a mirror with --failback", l.Name)
	case q.Operation == Alter:
		r.Topics, err = s.define(image, l, q)
	case q.Operation == Resume:
		r.Topics, err = s.resume(image, l, q.Topics)
	default:
		err = fmt.Errorf("unknown operation %.20q", q.Operation)
	}
	return err
}
