package core

import (
	"encoding/json"
	"strings"
	"time"

	"millrace/internal/base/topicname"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
)

// AuditLine is one event of the audit log: a change, a denial or a failed authentication. Fields may be added; none changes its
// meaning.
type AuditLine struct {
	Time     string `json:"time"`  // RFC 3339, UTC
	Event    string `json:"event"` // changed, refused, or authentication-failed
	Node     int32  `json:"node"`
	User     string `json:"user"`
	Host     string `json:"host"`
	ClientID string `json:"clientId,omitempty"`
	API      string `json:"api"`
	// Operation, ResourceType and Resource are the required permission, in Kafka's terms.
	Operation    string `json:"operation"`
	ResourceType string `json:"resourceType"`
	Resource     string `json:"resource"`
	// Entry is the ACL that denied the request; empty if no ACL allowed it.
	Entry string `json:"entry,omitempty"`
	// Group is the user's group whose ACL, or entry in super.users, denied the request or allowed the change.
	Group string `json:"group,omitempty"`
	// Change describes the change. It never contains a secret.
	Change string `json:"change,omitempty"`
	// Mechanism and Reason describe failed authentication. Reason names the user that the client claimed to be, if it came that far.
	Mechanism string `json:"mechanism,omitempty"`
	Reason    string `json:"reason,omitempty"`
	// Times is the number of identical denials since the previous line.
	Times int `json:"times,omitempty"`
}

const (
	// denialInterval is the minimum time between two lines about identical denials.
	denialInterval = time.Minute
	// maxDenials limits the distinct denials that are tracked. Further ones are logged without the resource.
	maxDenials = 10_000
	// maxAuthenticationFailures is lower, so that unauthenticated clients cannot crowd out denials. Further failures are counted
	// by mechanism only.
	maxAuthenticationFailures = 1000
)

const eventAuthenticationFailed = "authentication-failed"

// auditor writes the audit log. It is nil if auditing is disabled.
type auditor struct {
	node  int32
	clock host.Clock
	lines *host.Queue[AuditLine]
	write func([]byte)
	ended *host.Future[struct{}]
	// seen holds the recent denials. It belongs to the auditor's task.
	seen   map[AuditLine]*denials
	summed host.Instant
}

// denials records when a denial was last logged and how often it has recurred since.
type denials struct {
	logged host.Instant
	more   int
}

func startAuditor(h host.Host, c *Config) *auditor {
	if c.Audit == nil {
		return nil
	}
	w := h.Tasks.NewWaiter()
	a := &auditor{node: c.NodeID, clock: h.Clock, lines: host.NewQueue[AuditLine](h.Tasks, 1000, w), write: c.Audit,
		ended: host.NewFuture[struct{}](h.Tasks), seen: map[AuditLine]*denials{}}
	h.Tasks.Go("node.audit", func() {
		defer a.ended.Set(struct{}{})
		var list []AuditLine
		for more := true; more; {
			list, more = a.lines.Drain(list[:0])
			for i := range list {
				a.take(list[i])
			}
			a.sum(!more)
			if more && len(list) == 0 {
				w.WaitUntil(h.Clock.Now().Add(denialInterval))
			}
		}
	})
	return a
}

func (a *auditor) stop() {
	if a != nil {
		a.lines.Close()
		a.ended.Get()
	}
}

// take writes a line, unless it repeats a recently logged denial.
func (a *auditor) take(l AuditLine) {
	if l.Event == "changed" {
		a.put(l)
		return
	}
	key := l
	key.Time = ""
	if l.Event == eventAuthenticationFailed && len(a.seen) >= maxAuthenticationFailures && a.seen[key] == nil {
		key.Host, key.Reason = "", ""
	}
	if len(a.seen) >= maxDenials && a.seen[key] == nil {
		key.Resource, key.Entry, key.Group, key.ClientID = "", "", "", ""
	}
	if was := a.seen[key]; was != nil {
		was.more++
		return
	}
	a.seen[key] = &denials{logged: a.clock.Now()}
	key.Time = l.Time
	a.put(key)
}

// sum logs the counts of repeated denials when their interval ends, and at shutdown.
func (a *auditor) sum(last bool) {
	now := a.clock.Now()
	if !last && now.Sub(a.summed) < denialInterval/6 {
		return
	}
	a.summed = now
	for key, r := range a.seen { //host:ordered lines of one moment have no order
		if !last && now.Sub(r.logged) < denialInterval {
			continue
		}
		if r.more == 0 {
			delete(a.seen, key)
			continue
		}
		key.Time, key.Times = a.time(), r.more
		a.put(key)
		r.logged, r.more = now, 0
	}
}

func (a *auditor) put(l AuditLine) {
	text, err := json.Marshal(l)
	if err != nil {
		return // strings and numbers always marshal
	}
	a.write(append(text, '\n'))
}

func (a *auditor) time() string { return a.clock.Wall().UTC().Format(time.RFC3339Nano) }

// line returns a line with the fields of a request.
func (a *auditor) line(c *Request, event string, n Permission) AuditLine {
	return AuditLine{
		Time: a.time(), Event: event, Node: a.node, User: c.Principal.User(), Host: access.HostOf(c.Connection.RemoteAddr), ClientID: c.ClientID, API: c.route.API.Name,
		Operation: n.Operation.String(), ResourceType: n.Resource.String(), Resource: n.Name,
	}
}

// AuditDenial records that the client lacks a permission. It drops the event rather than block, since a client can cause any
// number.
func (c *Request) AuditDenial(n Permission) {
	a := c.Broker.auditor
	if a == nil {
		return
	}
	c.Broker.auditDenial(a.line(c, "refused", n), c.Principal, n)
}

func (b *Broker) auditDenial(l AuditLine, who *access.Who, n Permission) {
	l.Resource, l.ClientID = Truncate(l.Resource), Truncate(l.ClientID)
	if d := b.decide(b.Store.Catalog(), who, n); d.Reason == access.EntryDecides {
		l.Entry, l.Group = d.Entry.String(), d.Group()
		if d.GroupsUnknown {
			l.Entry += "; it applies because the token's groups are unknown"
		}
	}
	b.auditor.lines.TryPut(l)
}

// allowingGroup returns the group that gives a client one of the permissions, or "" if the client has one without a group.
func (b *Broker) allowingGroup(image *catalog.Image, who *access.Who, any ...Permission) (group string) {
	if b.Rules == nil || who == nil || len(who.Groups()) == 0 {
		return ""
	}
	for _, n := range any {
		d := b.decide(image, who, n)
		if !d.Allowed {
			continue
		}
		if d.Group() == "" {
			return ""
		}
		group = d.Group()
	}
	return group
}

// Truncate shortens a client-supplied name. Valid topic names are never shortened.
func Truncate(name string) string {
	if len(name) <= topicname.MaxLength {
		return name
	}
	return strings.ToValidUTF8(name[:topicname.MaxLength], "") + "..."
}
