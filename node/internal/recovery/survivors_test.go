package recovery

import (
	"errors"
	"fmt"
	"testing"

	"millrace/node/catalog"
)

// TestBestSurvivor checks which replica of a fenced shard becomes authoritative, and whether it provably has all records.
func TestBestSurvivor(t *testing.T) {
	if err := checkBestSurvivor(); err != nil {
		t.Error(err)
	}
}

func checkBestSurvivor() error {
	const fence = 7
	at := func(node int32, term, index uint64) Survivor {
		return Survivor{Node: node, Replica: uint64(10 + node), Fence: fence, Term: term, Index: index}
	}
	with := func(r Survivor, change func(*Survivor)) Survivor {
		change(&r)
		return r
	}
	silent := func(r *Survivor) { r.Fence = 0 }
	holed := func(r *Survivor) { r.Gaps = []Gap{{catalog.PartitionID{}, 3}} }
	lost := func(r *Survivor) { r.Fence, r.Lost = 0, true }
	dropped := func(r *Survivor) { r.DroppedTail = true }
	var failed []error
	for _, c := range []struct {
		what    string
		members int
		left    []Survivor
		source  uint64
		clean   bool
	}{
		{"nobody has promised", 2, []Survivor{with(at(1, 3, 9), silent)}, 0, false},
		{"nobody is there", 2, nil, 0, false},
		{"a promise to another fence", 2, []Survivor{with(at(1, 3, 9), func(r *Survivor) {
			r.Fence = 6
		})}, 0, false},
		{"one of two", 2, []Survivor{at(1, 3, 9)}, 11, true},
		{"one of two, whose files have holes", 2, []Survivor{with(at(1, 3, 9), holed)}, 11, false},
		{"one of two that has lost its log", 2, []Survivor{with(at(1, 3, 9), lost)}, 0, false},
		{"both of two, one of them without its log", 2, []Survivor{with(at(1, 4, 9), lost), at(2, 3, 9)}, 12, true},
		{"one of three", 3, []Survivor{at(1, 3, 9)}, 11, false},
		{"two of three", 3, []Survivor{at(1, 3, 9), at(3, 3, 10)}, 13, true},
		{"two of three, one with a dropped tail", 3, []Survivor{at(1, 3, 9), with(at(3, 3, 10), dropped)}, 13, false},
		{"all three, two with dropped tails", 3, []Survivor{
			at(1, 3, 9), with(at(2, 3, 9), dropped), with(at(3, 3, 10), dropped),
		}, 13, true},
		{"three of four, one with a dropped tail", 4, []Survivor{
			at(1, 3, 9), at(2, 3, 9), with(at(3, 3, 9), dropped),
		}, 11, true},
		{"one of four", 4, []Survivor{at(1, 3, 9)}, 11, false},
		{"two of four, the later term wins", 4, []Survivor{at(1, 3, 90), at(2, 4, 20)}, 12, true},
		{"two of four, one of them silent", 4, []Survivor{at(1, 3, 9), with(at(2, 3, 10), silent)}, 11, false},
		{"two of four, the best log has holes", 4, []Survivor{with(at(1, 3, 10), holed), at(2, 3, 9)}, 11, false},
		{"two of four, the same logs", 4, []Survivor{with(at(1, 3, 9), holed), at(2, 3, 9)}, 12, true},
		{"two of five", 5, []Survivor{at(1, 3, 9), at(2, 3, 9)}, 11, false},
		{"three of five", 5, []Survivor{at(1, 3, 9), at(2, 3, 9), at(5, 3, 9)}, 11, true},
	} {
		best, clean := bestSurvivor(c.members, fence, c.left)
		if best.Replica != c.source || clean != c.clean {
			failed = append(failed,
				fmt.Errorf("%s: got replica %d, clean %v; want %d, %v", c.what, best.Replica, clean, c.source, c.clean))
		}
	}
	return errors.Join(failed...)
}

func TestSourceIsFinal(t *testing.T) {
	source := Survivor{Replica: 1, Term: 2, Index: 10}
	older, newer := Survivor{Replica: 2, Term: 2, Index: 9}, Survivor{Replica: 3, Term: 3, Index: 4}
	for name, c := range map[string]struct {
		clean     bool
		survivors []Survivor
		want      bool
	}{
		"beside an older log":           {false, []Survivor{source, older}, true},
		"beside a newer log":            {false, []Survivor{source, newer}, false},
		"clean, beside a newer log":     {true, []Survivor{source, newer}, true},
		"beside a log that is unusable": {false, []Survivor{source, {Replica: 3, Term: 3, Lost: true}}, true},
		"without a response":            {true, []Survivor{older}, false},
	} {
		if got := SourceIsFinal(&catalog.Fence{Source: 1, Clean: c.clean}, c.survivors); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
