package core

import (
	"encoding/json"
	"strings"
	"time"

	"millrace/node/access"
	"millrace/node/host"
)

// AuditLine says who has changed what, or who was refused. Fields may be added; none changes its meaning.
type AuditLine struct {
	Time     string `json:"time"`  // RFC 3339, UTC
	Event    string `json:"event"` // changed, refused, or authentication-failed
	Node     int32  `json:"node"`
	User     string `json:"user"`
	Host     string `json:"host"`
	ClientID string `json:"clientId,omitempty"`
	API      string `json:"api"`
	// Operation, ResourceType and Resource are the right that was needed, in Kafka's words.
	Operation    string `json:"operation"`
	ResourceType string `json:"resourceType"`
	Resource     string `json:"resource"`
	// Entry is the access entry that denied it; none when no entry allowed it.
	Entry string `json:"entry,omitempty"`
	// Change says what was changed. It never holds a secret.
	Change string `json:"change,omitempty"`
	// Mechanism and Reason describe failed authentication. Reason names the user that the client claimed to be, if it came that far.
	Mechanism string `json:"mechanism,omitempty"`
	Reason    string `json:"reason,omitempty"`
	// Times is how often more the same was refused since the last such line.
	Times int `json:"times,omitempty"`
}

const (
	// denialInterval is the least time between two lines about equal refusals.
	denialInterval = time.Minute
	// maxDenials bounds how many refusals are told apart. Further ones are told without the resource.
	maxDenials = 10_000
	// maxAuthenticationFailures is lower, so that unauthenticated clients cannot use up the room for refusals. Further failures are
	// counted by mechanism alone.
	maxAuthenticationFailures = 1000
)

const eventAuthenticationFailed = "authentication-failed"

// auditor writes the lines. Nil is one that nobody has asked for.
type auditor struct {
	node  int32
	clock host.Clock
	lines *host.Queue[AuditLine]
	write func([]byte)
	ended *host.Future[struct{}]
	// seen are the refusals of late; of the auditor's task.
	seen   map[AuditLine]*denials
	summed host.Instant
}

// denials are equal ones: when a line told of them, and how many came since.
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

// take writes a line, unless it is a refusal that was told a moment ago.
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
		key.Resource, key.Entry, key.ClientID = "", "", ""
	}
	if was := a.seen[key]; was != nil {
		was.more++
		return
	}
	a.seen[key] = &denials{logged: a.clock.Now()}
	key.Time = l.Time
	a.put(key)
}

// sum tells of refusals that were repeated, once their time is over or at the end.
func (a *auditor) sum(last bool) {
	now := a.clock.Now()
	if !last && now.Sub(a.summed) < denialInterval/6 {
		return
	}
	a.summed = now
	for key, r := range a.seen { //door:ordered lines of one moment have no order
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
		return // strings and numbers always have a form
	}
	a.write(append(text, '\n'))
}

func (a *auditor) time() string { return a.clock.Wall().UTC().Format(time.RFC3339Nano) }

// line begins a line about a call.
func (a *auditor) line(c *Request, event string, n Permission) AuditLine {
	return AuditLine{
		Time: a.time(), Event: event, Node: a.node, User: c.Principal.User(), Host: access.HostOf(c.Connection.RemoteAddr), ClientID: c.ClientID, API: c.route.API.Name,
		Operation: n.Operation.String(), ResourceType: n.Resource.String(), Resource: n.Name,
	}
}

// AuditDenial notes that a client lacks a right. It never waits: a client that is refused all the time is not worth it.
func (c *Request) AuditDenial(n Permission) {
	a := c.Broker.auditor
	if a == nil {
		return
	}
	l := a.line(c, "refused", n)
	l.Resource, l.ClientID = Truncate(l.Resource), Truncate(l.ClientID)
	if d := c.Broker.decide(c.Broker.Store.Catalog(), c.Principal, n); d.Reason == access.EntryDecides {
		l.Entry = d.Entry.String()
	}
	a.lines.TryPut(l)
}

// Truncate cuts a name short that a client has made up. Those of topics stay whole.
func Truncate(name string) string {
	if len(name) <= maxTopicNameLength {
		return name
	}
	return strings.ToValidUTF8(name[:maxTopicNameLength], "") + "..."
}
