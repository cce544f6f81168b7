package batchorder

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"millrace/node/host"
)

// The model has one producer, one partition and two brokers. It explores every order of the producer's requests, the
// brokers' responses and a few faults. The brokers use the real table, and model_clients_test.go has the clients.
//
// It assumes what decision 93 states as limits. Only the first attempt of a batch overtakes another through a different
// broker. And it arrives within a Window of the election or restart that hides the earlier batch, if one does.

const (
	modelBatches = 3
	modelFaults  = 2
	modelPauses  = 1
)

// result is a broker's response to a batch.
type result int8

const (
	stored result = iota
	retriable
	outOfOrder
)

// response is a result on its way to the client.
type response struct {
	batch  int
	result result
}

// rules says which of the brokers' rules are left out. alwaysReject adds one: no unknown producer passes at once.
type rules struct {
	noNotes, noInquiry, noElection, noSilence, noRestart, noGaps, alwaysReject bool
}

// history is what the partition has seen of the producer before the run.
type history int8

const (
	newProducer history = iota
	expiredProducer
	// rememberedProducer has expired, and both brokers still know its next sequence.
	rememberedProducer
	knownProducer
)

type world struct {
	rules   rules
	history history
	now     host.Instant
	// The brokers. cut is set if they cannot reach each other.
	tables               [2]table
	startedAt            [2]host.Instant
	leader               int
	electedAt            host.Instant
	cut                  bool
	faults, pauses       int
	log                  []int
	requests             [2][]int
	responses            [2][]response
	client               client
	violation, lastEvent string
	parent               *world
}

func (w *world) next(event string) *world {
	c := *w
	c.parent, c.lastEvent, c.log = w, event, slices.Clone(w.log)
	for i := range 2 {
		c.tables[i].entries = maps.Clone(w.tables[i].entries)
		c.requests[i], c.responses[i] = slices.Clone(w.requests[i]), slices.Clone(w.responses[i])
	}
	return &c
}

// fingerprint identifies a state of the world.
type fingerprint struct {
	times    [4]host.Instant
	tables   [2]rejections
	counters [3]int
	cut      bool
	client   client
	lists    string
}

func (w *world) fingerprint() fingerprint {
	const separator = 0xff
	var lists []byte
	for _, list := range [][]int{w.log, w.requests[0], w.requests[1]} {
		for _, i := range list {
			lists = append(lists, byte(i))
		}
		lists = append(lists, separator)
	}
	for _, list := range w.responses {
		for _, r := range list {
			lists = append(lists, byte(r.batch), byte(r.result))
		}
		lists = append(lists, separator)
	}
	return fingerprint{
		times:    [4]host.Instant{w.now, w.electedAt, w.startedAt[0], w.startedAt[1]},
		tables:   [2]rejections{w.tables[0].entries[Key{}], w.tables[1].entries[Key{}]},
		counters: [3]int{w.leader, w.faults, w.pauses}, cut: w.cut, client: w.client, lists: string(lists),
	}
}

func (w *world) trace() string {
	var events []string
	for x := w; x.parent != nil; x = x.parent {
		events = append(events, x.lastEvent)
	}
	slices.Reverse(events)
	return strings.Join(events, "; ")
}

func (w *world) batch(i int) Batch {
	if w.history == newProducer {
		return Batch{Sequence: int32(i)}
	}
	return Batch{Sequence: int32(i) + 70}
}

func (w *world) moment() moment              { return moment{w.now, longestMemory} }
func (w *world) recent(at host.Instant) bool { return at != 0 && w.now.Sub(at) < Window }

func (w *world) reject(broker, i int) result {
	if !w.rules.noNotes {
		w.tables[broker].note(w.batch(i), w.moment())
	}
	return retriable
}

// judge is what the leader does with a batch.
func (w *world) judge(i int) result {
	expected := 0
	if len(w.log) > 0 {
		expected = w.log[len(w.log)-1] + 1
	}
	known := len(w.log) > 0 || w.history == knownProducer
	switch {
	case slices.Contains(w.log, i):
		return stored
	case !known && !w.mayStart(i):
		return retriable
	case !known || i == expected:
		w.log = append(w.log, i)
		return stored
	case i < expected || w.rules.noGaps:
		return outOfOrder
	case w.tables[w.leader].gapMayClose(w.batch(i), w.batch(expected).Sequence, true, w.moment()):
		return retriable
	}
	return outOfOrder
}

func (w *world) mayStart(i int) bool {
	own, other := &w.tables[w.leader], 1-w.leader
	unsure := w.rules.alwaysReject || (w.recent(w.electedAt) && !w.rules.noElection)
	if v := own.start(w.batch(i), unsure, w.moment()); v != Ask {
		return v == Accept
	}
	cleared := w.rules.noInquiry || w.tables[other].clears(w.batch(i), w.moment())
	if w.recent(w.startedAt[other]) && !w.rules.noRestart {
		cleared = false
	}
	if w.cut {
		cleared = w.rules.noSilence
	}
	if !cleared {
		own.note(w.batch(i), w.moment())
	}
	return cleared
}

// deliver lets a broker process its next request. With full it rejects that for a cause of its own.
func (w *world) deliver(broker int, full bool) {
	i := w.requests[broker][0]
	w.requests[broker] = w.requests[broker][1:]
	var r result
	if broker == w.leader && !full {
		r = w.judge(i)
	} else {
		r = w.reject(broker, i)
	}
	w.responses[broker] = append(w.responses[broker], response{i, r})
}

// mayDeliver applies the assumption about batches in transit.
func (w *world) mayDeliver(broker int) bool {
	if len(w.requests[broker]) == 0 {
		return false
	}
	other := w.requests[1-broker]
	overtakes := broker == w.leader && len(other) > 0 && other[0] < w.requests[broker][0]
	return !overtakes || w.cut || w.recent(w.electedAt)
}

// steps returns the worlds after each step that is no fault.
func (w *world) steps() (list []*world) {
	add := func(event string, do func(*world)) {
		list = append(list, w.next(event))
		do(list[len(list)-1])
	}
	if w.client.believed != w.leader {
		add("the client learns the leader", func(x *world) { x.client.believed = x.leader })
	}
	for broker := range 2 {
		if len(w.responses[broker]) > 0 {
			add(fmt.Sprint("the client gets ", w.responses[broker][0]), func(x *world) { x.receive(broker) })
		}
	}
	for _, broker := range []int{1 - w.leader, w.leader} {
		if w.mayDeliver(broker) {
			add(fmt.Sprint("broker ", broker, " gets ", w.requests[broker][0]), func(x *world) { x.deliver(broker, false) })
		}
	}
	if i, ok := w.client.nextBatch(); ok {
		add(fmt.Sprint("the client sends ", i, " to ", w.client.believed), func(x *world) { x.send(i) })
	}
	return list
}

// disturbances returns the worlds after each fault or pause.
func (w *world) disturbances() (list []*world) {
	other := 1 - w.leader
	add := func(event string, possible bool, do func(*world)) {
		if possible && w.faults > 0 {
			x := w.next(event)
			x.faults--
			do(x)
			list = append(list, x)
		}
	}
	add("election", true, func(x *world) { x.leader, x.electedAt = other, x.now })
	add("the client is told of a false leader", true, func(x *world) { x.client.believed = other })
	add("the link between the brokers fails", !w.cut, func(x *world) { x.cut = true })
	add("the leader's disk is full", w.mayDeliver(w.leader), func(x *world) { x.deliver(x.leader, true) })
	// The batches on the broken connection fail. No pause follows, by the assumption above.
	add("the follower restarts", w.pauses == 0, func(x *world) {
		for _, i := range x.requests[other] {
			x.responses[other] = append(x.responses[other], response{i, retriable})
		}
		x.tables[other], x.startedAt[other], x.requests[other] = table{}, x.now, nil
	})
	// A gap is reported as true after a Window, which is the limit that the manual states.
	if w.pauses > 0 && w.tables[w.leader].entries[Key{}].gapAt == 0 {
		x := w.next("a Window passes")
		x.pauses--
		x.now = x.now.Add(Window)
		list = append(list, x)
	}
	return list
}

// finishes reports whether all batches are acknowledged if no further fault occurs.
func (w *world) finishes() bool {
	for range 100 {
		if w.client.done() || w.violation != "" {
			return true
		}
		steps := w.steps()
		if len(steps) == 0 {
			return false
		}
		w = steps[0]
	}
	return false
}

// explore returns the first violation, with its trace, or "".
func explore(r rules, library library, h history) string {
	start := &world{
		rules: r, history: h, now: host.Instant(time.Hour), faults: modelFaults, pauses: modelPauses,
		client: client{library: library},
	}
	if h == rememberedProducer {
		start.tables[0].expired.add(start.batch(0), 1)
		start.tables[1].expired.add(start.batch(0), 1)
	}
	seen := map[fingerprint]bool{}
	for queue := []*world{start}; len(queue) > 0; queue = queue[1:] {
		w := queue[0]
		disturbances := w.disturbances()
		if len(disturbances) == 0 && !w.finishes() {
			w.violation = "the producer makes no progress"
		}
		if w.violation != "" {
			return w.violation + ": " + w.trace()
		}
		for _, x := range append(w.steps(), disturbances...) {
			if key := x.fingerprint(); !seen[key] || x.violation != "" {
				seen[key] = true
				queue = append(queue, x)
			}
		}
	}
	return ""
}

func TestRulesPassTheModel(t *testing.T) {
	if testing.Short() {
		t.Skip("takes several seconds")
	}
	for _, l := range []library{java, librdkafka, kafkaJS} {
		for _, h := range []history{newProducer, expiredProducer, rememberedProducer, knownProducer} {
			if got := explore(rules{}, l, h); got != "" {
				t.Errorf("%s, history %d: got %q, want no violation", l, h, got)
			}
		}
	}
}

func TestEachRuleIsNeeded(t *testing.T) {
	for _, c := range []struct {
		rules   rules
		library library
		history history
		want    string
	}{
		{rules{noNotes: true}, librdkafka, newProducer, lostRecord},
		{rules{noInquiry: true}, librdkafka, expiredProducer, lostRecord},
		{rules{noSilence: true}, librdkafka, expiredProducer, lostRecord},
		{rules{noRestart: true}, librdkafka, newProducer, lostRecord},
		{rules{noElection: true}, java, newProducer, reordered},
		{rules{noGaps: true}, librdkafka, knownProducer, bumpedEpoch},
		{rules{alwaysReject: true}, kafkaJS, expiredProducer, needlessError},
	} {
		if got := explore(c.rules, c.library, c.history); !strings.HasPrefix(got, c.want) {
			t.Errorf("%+v with %s: got %q, want %q", c.rules, c.library, got, c.want)
		}
	}
}
