package store

import (
	"errors"
	"fmt"
	"testing"

	"millrace/node/catalog"
)

// TestJudge says whose log counts in a fenced shard, and whether something may be missing.
func TestJudge(t *testing.T) {
	if err := judgeAll(); err != nil {
		t.Error(err)
	}
}

func judgeAll() error {
	const fence = 7
	at := func(node int32, term, index uint64) remnant {
		return remnant{node: node, replica: uint64(10 + node), fence: fence, term: term, index: index}
	}
	with := func(r remnant, change func(*remnant)) remnant { change(&r); return r }
	silent := func(r *remnant) { r.fence = 0 }
	holed := func(r *remnant) { r.gaps = []gap{{catalog.PartitionID{}, 3}} }
	lost := func(r *remnant) { r.fence, r.lost = 0, true }
	var failed []error
	for _, c := range []struct {
		what    string
		members int
		left    []remnant
		source  uint64
		clean   bool
	}{
		{"nobody has promised", 2, []remnant{with(at(1, 3, 9), silent)}, 0, false},
		{"nobody is there", 2, nil, 0, false},
		{"a promise to another fence", 2, []remnant{with(at(1, 3, 9), func(r *remnant) { r.fence = 6 })}, 0, false},
		{"one of two", 2, []remnant{at(1, 3, 9)}, 11, true},
		{"one of two, whose files have holes", 2, []remnant{with(at(1, 3, 9), holed)}, 11, false},
		{"one of two that has lost its log", 2, []remnant{with(at(1, 3, 9), lost)}, 0, false},
		{"both of two, one of them without its log", 2, []remnant{with(at(1, 4, 9), lost), at(2, 3, 9)}, 12, true},
		{"one of three", 3, []remnant{at(1, 3, 9)}, 11, false},
		{"two of three", 3, []remnant{at(1, 3, 9), at(3, 3, 10)}, 13, true},
		{"one of four", 4, []remnant{at(1, 3, 9)}, 11, false},
		{"two of four, the later term wins", 4, []remnant{at(1, 3, 90), at(2, 4, 20)}, 12, true},
		{"two of four, one of them silent", 4, []remnant{at(1, 3, 9), with(at(2, 3, 10), silent)}, 11, false},
		{"two of four, the best log has holes", 4, []remnant{with(at(1, 3, 10), holed), at(2, 3, 9)}, 11, false},
		{"two of four, the same logs", 4, []remnant{with(at(1, 3, 9), holed), at(2, 3, 9)}, 12, true},
		{"two of five", 5, []remnant{at(1, 3, 9), at(2, 3, 9)}, 11, false},
		{"three of five", 5, []remnant{at(1, 3, 9), at(2, 3, 9), at(5, 3, 9)}, 11, true},
	} {
		best, clean := bestRemnant(c.members, fence, c.left)
		if best.replica != c.source || clean != c.clean {
			failed = append(failed, fmt.Errorf("%s: replica %d, clean %v", c.what, best.replica, clean))
		}
	}
	return errors.Join(failed...)
}

// TestRemnantsTravel encodes and decodes what a member says.
func TestRemnantsTravel(t *testing.T) {
	r := remnant{replica: 11, fence: 7, lost: true, term: 3, index: 1 << 40, gaps: []gap{{catalog.PartitionID{Topic: catalog.ID{1}, Index: 2}, 300}}}
	b := r.encode()
	if got, err := decodeRemnant(b); err != nil || fmt.Sprint(got) != fmt.Sprint(r) {
		t.Errorf("%+v is read as %+v, %v", r, got, err)
	}
	for n := range b {
		if _, err := decodeRemnant(b[:n]); err == nil {
			t.Errorf("%d of %d bytes are read", n, len(b))
		}
	}
}
