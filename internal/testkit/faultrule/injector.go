package faultrule

import (
	"bufio"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// Exchange is a request and its response. It is valid only during the call of the observer, which may be concurrent with other
// calls, and precedes the delivery of the response.
type Exchange struct {
	Broker int32
	// Conn numbers the connections of an Injector from 1.
	Conn         uint64
	ClientID     string
	Key, Version int16
	// Request and Response are what the broker got and answered, so both lack a topic that got an injected error. Fetched
	// records are left out. Response is nil if there was none: with acks=0, if the connection ended first, or if a rule kept
	// the whole request from the broker.
	Request, Response wire.Message
	// Withheld says that the broker never got Request.
	Withheld     bool
	Began, Ended time.Time
	// Fault is the action of the rule that hit, or "".
	Fault Action
}

// Injector holds the rules for any number of brokers. Its methods are safe for concurrent use.
type Injector struct {
	seed    uint64
	observe func(Exchange)
	conns   atomic.Uint64
	open    sync.Map // the numbers of the connections that neither side has ended
	topics  sync.Map // wire.UUID to name
	// active are the rules that can still hit. The slice is immutable, and is replaced under mu.
	active atomic.Pointer[[]*rule]

	mu     sync.Mutex
	rules  []*rule
	lastID int
}

// rule is a validated Rule. Injector.mu guards its counters and random.
type rule struct {
	Status
	api     *api // nil matches all
	code    wire.ErrorCode
	random  *rand.Rand
	removed chan struct{}
	selects func(wire.Message) bool // nil matches all
}

// NewInjector returns an injector without rules. The seed determines which matches of a rule with a Chance are hit. observe may
// be nil.
func NewInjector(seed uint64, observe func(Exchange)) *Injector {
	i := &Injector{seed: seed, observe: observe}
	i.publish()
	return i
}

// Wrap returns the connection that a broker must use instead of c, which it has just accepted from a client.
func (i *Injector) Wrap(broker int32, c host.Conn) host.Conn {
	id := i.conns.Add(1)
	i.open.Store(id, true)
	return &conn{
		Conn: c, injector: i, broker: broker, id: id, gone: make(chan struct{}),
		in: bufio.NewReaderSize(c, headBytes), sendDeadline: host.Never,
	}
}

// Open reports whether the connection of an Exchange is still open, as far as its broker has read.
func (i *Injector) Open(conn uint64) bool {
	_, open := i.open.Load(conn)
	return open
}

// Idle reports whether no connection is open.
func (i *Injector) Idle() bool {
	for range i.open.Range {
		return false
	}
	return true
}

// Add validates a rule and applies it from now on, also to open connections. Ids start at 1.
func (i *Injector) Add(r Rule) (id int, err error) {
	id, _, err = i.Track(r)
	return id, err
}

// Track is Add, and also returns a function that counts the rule's hits, even after its removal.
func (i *Injector) Track(r Rule) (id int, hits func() int, err error) {
	return i.TrackIf(r, nil)
}

// TrackIf is Track for a rule that matches only the requests that selects accepts. That is called, possibly concurrently, before
// the broker gets a request that the rule otherwise matches. It must neither keep nor modify the request.
func (i *Injector) TrackIf(r Rule, selects func(wire.Message) bool) (id int, hits func() int, err error) {
	compiled, err := compile(r)
	if err != nil {
		return 0, nil, err
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	compiled.selects = selects
	i.lastID++
	compiled.ID, compiled.random = i.lastID, rand.New(rand.NewPCG(i.seed, uint64(i.lastID)))
	i.rules = append(i.rules, compiled)
	i.publish()
	return compiled.ID, func() int {
		i.mu.Lock()
		defer i.mu.Unlock()
		return compiled.Hits
	}, nil
}

// Remove deletes a rule, ends the delays that it has begun, and reports whether it existed.
func (i *Injector) Remove(id int) bool {
	return i.remove(func(r *rule) bool { return r.ID == id })
}

// Clear removes all rules.
func (i *Injector) Clear() { i.remove(func(*rule) bool { return true }) }

func (i *Injector) remove(selected func(*rule) bool) (found bool) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.rules = slices.DeleteFunc(i.rules, func(r *rule) bool {
		if !selected(r) {
			return false
		}
		close(r.removed)
		found = true
		return true
	})
	i.publish()
	return found
}

// Rules returns the rules in order, including those that have reached their Times.
func (i *Injector) Rules() []Status {
	i.mu.Lock()
	defer i.mu.Unlock()
	all := make([]Status, len(i.rules))
	for n, r := range i.rules {
		all[n] = r.Status
	}
	return all
}

// Rule returns the rule with that id, if it exists.
func (i *Injector) Rule(id int) (Status, bool) {
	for _, s := range i.Rules() {
		if s.ID == id {
			return s, true
		}
	}
	return Status{}, false
}

// TopicName returns the name of a topic whose id a broker has told any client, or "".
func (i *Injector) TopicName(id wire.UUID) string {
	value, _ := i.topics.Load(id)
	name, _ := value.(string)
	return name
}

// learnTopics records the topic ids in a response. A client can only use an id that it has learned this way.
func (i *Injector) learnTopics(m wire.Message) {
	learn := func(id wire.UUID, name *string) {
		if !id.IsZero() && name != nil && i.TopicName(id) == "" {
			i.topics.Store(id, *name)
		}
	}
	switch m := m.(type) {
	case *wire.MetadataResponse:
		for _, t := range m.Topics {
			learn(t.TopicId, t.Name)
		}
	case *wire.DescribeTopicPartitionsResponse:
		for _, t := range m.Topics {
			learn(t.TopicId, t.Name)
		}
	case *wire.CreateTopicsResponse:
		for _, t := range m.Topics {
			learn(t.TopicId, &t.Name)
		}
	}
}

func hasTopicIDs(key int16) bool {
	return key == wire.KeyMetadata || key == wire.KeyDescribeTopicPartitions || key == wire.KeyCreateTopics
}

func (i *Injector) publish() {
	active := slices.DeleteFunc(slices.Clone(i.rules), (*rule).exhausted)
	i.active.Store(&active)
}

func (r *rule) exhausted() bool { return r.Times > 0 && r.Hits >= r.Times }

// candidates returns the rules that may match a request with that header.
func (i *Injector) candidates(broker int32, h wire.RequestHeader) []*rule {
	var rules []*rule
	for _, r := range *i.active.Load() {
		if (r.api == nil || r.api.key == h.APIKey) && (r.Broker == 0 || r.Broker == broker) && (r.ClientID == "" || r.ClientID == clientID(h)) {
			rules = append(rules, r)
		}
	}
	return rules
}

// count counts a match, and reports whether it is a hit.
func (i *Injector) count(r *rule) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if r.exhausted() {
		return false
	}
	r.Matches++
	if r.Matches < r.Nth || (r.Chance > 0 && r.random.Float64() >= r.Chance) {
		return false
	}
	r.Hits++
	if r.exhausted() {
		i.publish()
	}
	return true
}

func clientID(h wire.RequestHeader) string {
	if h.ClientID == nil {
		return ""
	}
	return *h.ClientID
}
