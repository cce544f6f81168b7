package statememory

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// testBand is that of segments under a limit of 8,000.
var testBand = Band{From: 7000, To: 8000, Limit: 8000}

func ledgerWith(held map[string]int64) *Ledger {
	l := NewLedger(oneTask{})
	for holder, bytes := range held {
		l.Add(holder, bytes)
	}
	return l
}

// fill lets a holder grow until it is stopped, and returns what it has gained.
func fill(l *Ledger, holder string) (gained int64) {
	for ; !l.Stops(holder, testBand); gained += 10 {
		l.Add(holder, 10)
	}
	return gained
}

func TestHowFarAHolderGrows(t *testing.T) {
	for _, c := range []struct {
		name   string
		others map[string]int64
		want   int64
	}{
		{"alone", nil, 7000},
		{"beside a flood", map[string]int64{"a": 7000}, 880},
		{"beside a flood far beyond the limit", map[string]int64{"a": 80_000}, 500},
		{"beside three such floods", map[string]int64{"a": 80_000, "b": 9000, "c": 9000}, 250},
		{"beside small holders", map[string]int64{"a": 100, "b": 100}, 6830},
	} {
		if got := fill(ledgerWith(c.others), "new"); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

func TestLargerHoldersStopFirstAndTheTotalIsLimited(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := ledgerWith(nil)
		for range 50 {
			holder := fmt.Sprint(rapid.IntRange(0, 30).Draw(t, "holder"))
			for n := rapid.IntRange(1, 300).Draw(t, "steps"); n > 0 && !l.Stops(holder, testBand); n-- {
				l.Add(holder, 10)
			}
			for other, bytes := range l.held {
				if bytes >= l.held[holder] && l.Stops(holder, testBand) && !l.Stops(other, testBand) {
					t.Fatalf("got %s stopped before %s, want the larger first: %v", holder, other, l.held)
				}
			}
		}
		// The n-th largest holder has got at most 1/n of the reserve, and a last step beyond it.
		want := testBand.To
		for n := range int64(len(l.held)) {
			want += testBand.Limit/reserveDivisor/(n+2) + 10
		}
		if l.total > want {
			t.Fatalf("got a total of %d, want at most %d", l.total, want)
		}
	})
}

func TestDescribeLargest(t *testing.T) {
	l := ledgerWith(map[string]int64{"User:a": 700, "": 200, "User:b": 20, "User:c": 20, "User:d": 1})
	if got, want := l.DescribeLargest(1000), "largest holders: User:a (70%), unknown (20%), User:b (2%)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	l.Add("User:d", -1)
	if _, kept := l.held["User:d"]; kept {
		t.Error("got an entry for a holder without state, want none")
	}
}

func TestOnePrincipalFillsTheWholeLimit(t *testing.T) {
	a := newPool().Account(Groups)
	refusals := func() string {
		return fmt.Sprint(
			a.RefusesNew("large"), a.RefusesGrowth("large"), a.RefusesNew("small"), a.RefusesGrowth("small"))
	}
	for _, step := range []struct {
		add  int64
		want string
	}{
		{a.Limit() - 1, "false false false false"},
		{1, "true false false false"},
		{a.Limit() / 16, "true true false false"},
		{a.Limit(), "true true false false"},
	} {
		a.Add("large", step.add)
		if got := refusals(); got != step.want {
			t.Errorf("at a usage of %.2f: got the refusals %s, want %s", a.Used(), got, step.want)
		}
	}
}
