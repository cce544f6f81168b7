package copyguard

import (
	"math"
	"testing"
	"time"
)

func TestBeat(t *testing.T) {
	recorded := Beat{Sequence: 7, Nonce: 1}
	for _, c := range []struct {
		name         string
		stored       Beat
		ahead, lacks bool
	}{
		{"the recorded one", recorded, false, false},
		{"an empty bucket", Beat{}, false, true},
		{"the last write has failed", Beat{6, 9}, false, true},
		{"another copy has gone on", Beat{8, 9}, true, false},
		{"another copy has reached the same number", Beat{7, 9}, true, false},
	} {
		ahead, lacks := c.stored.AheadOf(recorded), c.stored.Lacks(recorded)
		if ahead != c.ahead || lacks != c.lacks {
			t.Errorf("%s: got ahead %t and lacks %t, want %t and %t", c.name, ahead, lacks, c.ahead, c.lacks)
		}
	}
}

// A takeover watches a heartbeat for three intervals, and must not take a restarted owner for a stopped one.
func TestSilenceIsBetweenTwoAndThreeIntervals(t *testing.T) {
	for _, interval := range []time.Duration{500 * time.Millisecond, 5 * time.Second, 30 * time.Second} {
		if got := Silence(interval); got <= 2*interval || got > 3*interval {
			t.Errorf("got a silence of %v for the interval %v, want more than two intervals and at most three", got, interval)
		}
	}
}

func TestGrace(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		name    string
		grace   Grace
		overdue time.Duration
		want    bool
	}{
		{"no grace period", Grace{}, 0, false},
		{"right after the start", Grace{day, time.Second}, 0, true},
		{"due since before the start", Grace{day, time.Second}, 6 * day, true},
		{"the end of the period", Grace{day, day}, 0, false},
		{"restarted daily for a week", Grace{day, time.Second}, MaxHolds * day, false},
		{"the longest period", Grace{math.MaxInt64, day}, 1000 * day, true},
	} {
		if got := c.grace.Holds(c.overdue); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}
