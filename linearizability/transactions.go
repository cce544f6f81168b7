package linearizability

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// A transaction is named by its produces, by the polls that were made in it, and by the Decide operations that ask for its end. It is
// visible to readers of committed records whole or not at all, and not before its commit was asked for.

// transaction is what a history says of one.
type transaction struct {
	name string
	// asked is when its commit was asked for first, math.MaxInt64 for one of which only the abort was, or nothing.
	asked int64
	// committed says that somebody was told so, aborted that an abort was asked for.
	committed, aborted bool
	given, passed      *reading
}

// refusal says why its records must not be read.
func (t *transaction) refusal() string {
	if t.aborted {
		return "which was aborted"
	}
	return "which was never committed"
}

// reading is a record as a reader of committed ones met it.
type reading struct {
	op     *Operation
	record uint64
	at     int64
}

func (r *reading) String() string {
	return fmt.Sprintf("record %d at offset %d of %s (%s)", r.record, r.at, r.op.Log, r.op)
}

// transactions are those of a history, with the logs that they have written to.
type transactions struct {
	list map[string]*transaction
	logs map[string]bool
	of   map[uint64]*transaction // by record
	// wrote has who wrote behind a transaction in some log, as far as both were committed.
	wrote map[string][]string
	log   *log // for what is found
}

// newTransactions gathers them.
func newTransactions(history []Operation, o Options) *transactions {
	x := &transactions{list: make(map[string]*transaction), logs: make(map[string]bool), of: make(map[uint64]*transaction),
		wrote: make(map[string][]string), log: newLog("transactions", o)}
	for i := range history {
		op := &history[i]
		if op.Kind == Decide {
			if err := op.check(); err != nil || op.Transaction == "" {
				x.log.report(Malformed, "%s: it names no transaction, or %v", op, err)
			}
		}
		if op.Transaction == "" {
			continue
		}
		t := x.list[op.Transaction]
		if t == nil {
			t = &transaction{name: op.Transaction, asked: math.MaxInt64}
			x.list[op.Transaction] = t
		}
		switch {
		case op.Kind == Produce:
			x.logs[op.Log] = true
			for _, r := range op.Records {
				x.of[r] = t
			}
		case op.Kind == Decide && op.Aborts && !op.Refused:
			t.aborted = true
		case op.Kind == Decide && !op.Refused:
			t.asked, t.committed = min(t.asked, op.Call), t.committed || !op.Unknown
		}
	}
	return x
}

// direct runs the checks of a log to which transactions were written. Their markers take offsets, so that no search is
// possible, and what was aborted is rightly passed by.
func (x *transactions) direct(l *log, list []*Operation) {
	if !l.wellFormed(list) {
		return
	}
	l.gather(list)
	l.checkOrder(list)
	l.checkSessions(list)
	l.checkTime(list)
	l.checkEpochs()
	known := slices.Sorted(maps.Keys(l.holds))
	if l.options.WriteCycles {
		x.follow(l, known)
	}
	for _, op := range list {
		if op.Kind == Fetch || op.Kind == Final {
			x.read(l, op, known)
		}
	}
}

// read compares what one read gave with what is known of the range that it covers.
func (x *transactions) read(l *log, op *Operation, known []int64) {
	has := make(map[int64]bool, len(op.Records))
	for i, r := range op.Records {
		has[op.at(i)] = true
		sent, t := l.sent[r], x.of[r]
		switch {
		case sent == nil:
			l.report(NeverSent, "%s has record %d at offset %d", op, r, op.at(i))
		case sent.Refused:
			l.report(AbortedRead, "%s has record %d at offset %d; %s was refused", op, r, op.at(i), sent)
		case t == nil || !op.Isolated:
		case t.asked == math.MaxInt64:
			l.report(AbortedRead, "%s has record %d at offset %d, of transaction %s, %s", op, r, op.at(i), t.name, t.refusal())
		case op.Transaction == t.name:
			l.report(PrecommittedRead, "%s has record %d at offset %d, of transaction %s, from inside that transaction", op, r, op.at(i), t.name)
		case op.Return < t.asked:
			l.report(PrecommittedRead, "%s has record %d at offset %d, of transaction %s, whose commit was requested at %d", op, r, op.at(i), t.name, t.asked)
		default:
			t.given = cmp.Or(t.given, &reading{op, r, op.at(i)})
		}
	}
	if l.options.Compacted {
		return
	}
	from, _ := slices.BinarySearch(known, op.Offset)
	for _, offset := range known[from:] {
		if offset >= op.proves() {
			break
		}
		r := l.holds[offset]
		switch t := x.of[r]; {
		case has[offset]:
		case t != nil && op.Isolated:
			t.passed = cmp.Or(t.passed, &reading{op, r, offset})
		default:
			l.report(LostWrite, "%s does not have offset %d (record %d)", op, offset, r)
		}
	}
}

// judge finds what concerns a transaction as a whole.
func (x *transactions) judge(history []Operation) []Violation {
	for _, name := range slices.Sorted(maps.Keys(x.list)) {
		switch t := x.list[name]; {
		case t.passed == nil:
		case t.given != nil:
			x.log.report(TornTransaction, "transaction %s was read in part: a consumer received %s, and one skipped %s", name, t.given, t.passed)
		case t.committed:
			x.log.report(LostWrite, "transaction %s was committed, but a consumer skipped %s", name, t.passed)
		}
	}
	x.findCycles(history)
	x.cycles(x.wrote, func(circle string) {
		x.log.report(WriteCycle, "each of these committed transactions has a record directly after one of the previous transaction: %s", circle)
	})
	return x.log.violations
}

// follow notes which committed transactions wrote behind each other in a log.
func (x *transactions) follow(l *log, known []int64) {
	last := ""
	for _, offset := range known {
		t := x.of[l.holds[offset]]
		if t == nil || !t.committed || t.name == last {
			continue
		}
		if last != "" && !slices.Contains(x.wrote[last], t.name) {
			x.wrote[last] = append(x.wrote[last], t.name)
		}
		last = t.name
	}
}

// findCycles finds transactions that have read from each other, in a circle of any length.
func (x *transactions) findCycles(history []Operation) {
	reads := make(map[string][]string) // from whom a transaction has read
	for i := range history {
		op := &history[i]
		if op.Kind != Fetch || op.Transaction == "" || !op.Isolated {
			continue
		}
		for _, r := range op.Records {
			if from := x.of[r]; from != nil && from.name != op.Transaction && !slices.Contains(reads[op.Transaction], from.name) {
				reads[op.Transaction] = append(reads[op.Transaction], from.name)
			}
		}
	}
	x.cycles(reads, func(circle string) {
		x.log.report(CircularRead, "each of these transactions has read from the next one: %s", circle)
	})
}

// cycles words the circles of a graph: at least one when there are any, and none twice.
func (x *transactions) cycles(edges map[string][]string, report func(circle string)) {
	w := walk{edges: edges, place: make(map[string]int)}
	for _, name := range slices.Sorted(maps.Keys(edges)) {
		w.way = w.way[:0]
		if circle := w.from(name); circle != nil {
			report(strings.Join(circle, ", "))
		}
	}
}

// walk is a way through a graph, in search of a circle.
type walk struct {
	edges map[string][]string
	way   []string
	// place is where each node came on a way, from 1 on; 0 is one that was not met yet.
	place map[string]int
}

// from goes on from a node, and returns the part of the way that is a circle.
func (w *walk) from(at string) []string {
	if i := w.place[at]; i > 0 {
		if i <= len(w.way) && w.way[i-1] == at {
			return append(slices.Clone(w.way[i-1:]), at)
		}
		return nil
	}
	w.way = append(w.way, at)
	w.place[at] = len(w.way)
	for _, next := range w.edges[at] {
		if circle := w.from(next); circle != nil {
			return circle
		}
	}
	w.way = w.way[:len(w.way)-1]
	return nil
}
