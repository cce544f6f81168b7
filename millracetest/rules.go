package millracetest

import "millrace/internal/testkit/faultrule"

// Rule selects requests and says what happens to them. Its fields:
//
//	API, Topic, ClientID string  what to match; empty matches all. API is Kafka's name, such as "Produce"
//	Broker int32                 0 matches all
//	Nth, Times int               hit from the nth match on, and at most so often; 0 is no limit
//	Chance float64               the probability of a hit; 0 is always
//	Action Action                may be left out if Error or Delay implies it
//	Error string                 an error that the API can return, such as "NOT_LEADER_OR_FOLLOWER"
//	Delay time.Duration          how long the response is held, or a dropped connection is silent before it closes
//	Force bool                   allows an error that the API never returns
type Rule = faultrule.Rule

// Action is what a rule does to a request.
type Action = faultrule.Action

// The actions of a rule.
const (
	Error        = faultrule.Error        // the request is not applied, and the response has Rule.Error
	Delay        = faultrule.Delay        // the request is applied, and the response is held for Rule.Delay
	DropRequest  = faultrule.DropRequest  // the request is not applied, and the connection closes
	DropResponse = faultrule.DropResponse // the request is applied, and the connection closes instead of responding
)

// Inject applies a rule from now on, also to open connections. Of several rules the first that hits a request counts.
func (c *Cluster) Inject(r Rule) *Injection {
	c.t.Helper()
	return inject(c.t, c.injector, r, 1, int32(len(c.Addrs())))
}

// inject adds a rule for brokers with the ids first to last.
func inject(t TB, injector *faultrule.Injector, r Rule, first, last int32) *Injection {
	t.Helper()
	if r.Broker != 0 && (r.Broker < first || r.Broker > last) {
		t.Fatalf("inject a fault: there is no broker %d", r.Broker)
	}
	id, hits, err := injector.Track(r)
	if err != nil {
		t.Fatalf("inject a fault: %v", err)
	}
	return &Injection{injector, id, hits}
}

// ClearRules removes all rules.
func (c *Cluster) ClearRules() { c.injector.Clear() }

// Injection is a rule in force. Any goroutine may call its methods.
type Injection struct {
	injector *faultrule.Injector
	id       int
	hits     func() int
}

// Hits returns how many requests the rule has acted on. It keeps its value after the rule is removed.
func (i *Injection) Hits() int { return i.hits() }

// Remove removes the rule, and ends the delays that it has begun.
func (i *Injection) Remove() { i.injector.Remove(i.id) }
