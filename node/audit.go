package node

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
	// sameRefusals is the least time between two lines about equal refusals.
	sameRefusals = time.Minute
	// mostRefusals bounds how many refusals are told apart. Further ones are told without the resource.
	mostRefusals = 10_000
	// mostLoginFailures is lower, so that unauthenticated clients cannot use up the room for refusals. Further failures are
	// counted by mechanism alone.
	mostLoginFailures = 1000
)

const eventLoginFailed = "authentication-failed"

// auditor writes the lines. Nil is one that nobody has asked for.
type auditor struct {
	node  int32
	clock host.Clock
	lines *host.Queue[AuditLine]
	write func([]byte)
	ended *host.Future[struct{}]
	// seen are the refusals of late; of the auditor's task.
	seen   map[AuditLine]*refusals
	summed host.Instant
}

// refusals are equal ones: when a line told of them, and how many came since.
type refusals struct {
	told host.Instant
	more int
}

func startAuditor(h host.Host, c *Config) *auditor {
	if c.Audit == nil {
		return nil
	}
	w := h.Tasks.NewWaiter()
	a := &auditor{node: c.NodeID, clock: h.Clock, lines: host.NewQueue[AuditLine](h.Tasks, 1000, w), write: c.Audit,
		ended: host.NewFuture[struct{}](h.Tasks), seen: map[AuditLine]*refusals{}}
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
				w.WaitUntil(h.Clock.Now().Add(sameRefusals))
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
	if l.Event == eventLoginFailed && len(a.seen) >= mostLoginFailures && a.seen[key] == nil {
		key.Host, key.Reason = "", ""
	}
	if len(a.seen) >= mostRefusals && a.seen[key] == nil {
		key.Resource, key.Entry, key.ClientID = "", "", ""
	}
	if was := a.seen[key]; was != nil {
		was.more++
		return
	}
	a.seen[key] = &refusals{told: a.clock.Now()}
	key.Time = l.Time
	a.put(key)
}

// sum tells of refusals that were repeated, once their time is over or at the end.
func (a *auditor) sum(last bool) {
	now := a.clock.Now()
	if !last && now.Sub(a.summed) < sameRefusals/6 {
		return
	}
	a.summed = now
	for key, r := range a.seen { //door:ordered lines of one moment have no order
		if !last && now.Sub(r.told) < sameRefusals {
			continue
		}
		if r.more == 0 {
			delete(a.seen, key)
			continue
		}
		key.Time, key.Times = a.time(), r.more
		a.put(key)
		r.told, r.more = now, 0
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
func (a *auditor) line(c *call, event string, n need) AuditLine {
	return AuditLine{
		Time: a.time(), Event: event, Node: a.node, User: c.who.User(), Host: access.HostOf(c.Connection.RemoteAddr), ClientID: c.clientID, API: c.route.api.Name,
		Operation: n.to.String(), ResourceType: n.on.String(), Resource: n.name,
	}
}

// refused notes that a client lacks a right. It never waits: a client that is refused all the time is not worth it.
func (c *call) refused(n need) {
	a := c.broker.auditor
	if a == nil {
		return
	}
	l := a.line(c, "refused", n)
	l.Resource, l.ClientID = beginning(l.Resource), beginning(l.ClientID)
	if d := c.broker.decide(c.broker.set.Catalog(), c.who, n); d.Reason == access.EntryDecides {
		l.Entry = d.Entry.String()
	}
	a.lines.TryPut(l)
}

// beginning cuts a name short that a client has made up. Those of topics stay whole.
func beginning(name string) string {
	if len(name) <= longestTopicName {
		return name
	}
	return strings.ToValidUTF8(name[:longestTopicName], "") + "..."
}
