package peer

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"millrace/node/host"
	"millrace/sim"
)

// copyCase has node 1, and two processes of node 2. The first runs at that node's address, and the second starts later.
type copyCase struct {
	// unlinked means that node 1 and the first process need no link with each other.
	unlinked bool
	// disturb, if not nil, happens to the first process just before the second starts.
	disturb func(first *sim.Node)
	// refused means that the second process must be refused. Otherwise it must be admitted within limit.
	refused bool
	limit   time.Duration
}

func TestStartedCopies(t *testing.T) {
	const prompt, linkTimeout = 50 * time.Millisecond, 500 * time.Millisecond
	for name, c := range map[string]copyCase{
		"beside a linked original":    {refused: true},
		"beside an unlinked original": {unlinked: true, refused: true},
		"beside a briefly paused one": {disturb: func(n *sim.Node) { n.Pause(200 * time.Millisecond) }, refused: true},
		"beside a paused one":         {disturb: func(n *sim.Node) { n.Pause(time.Minute) }, limit: linkTimeout},
		"after a kill":                {disturb: func(n *sim.Node) { n.Crash(sim.Kill) }, limit: prompt},
		"after a power loss":          {disturb: func(n *sim.Node) { n.Crash(sim.Power) }, limit: linkTimeout},
		"after one without a link":    {unlinked: true, disturb: func(n *sim.Node) { n.Crash(sim.Power) }, limit: linkTimeout},
	} {
		for seed := range uint64(5) {
			if err := c.run(seed); err != nil {
				t.Errorf("%s, seed %d: %v", name, seed, err)
			}
		}
	}
}

func (c copyCase) run(seed uint64) error {
	w := sim.New(seed, sim.Options{})
	defer w.Close()
	boot := func(name string, o Options, then func(host.Host, *Links, *witness)) *sim.Node {
		n := w.AddNode(name)
		o.Listen = name + ":9"
		n.Boot(func(h host.Host) {
			seen := newWitness(h, w.Fail)
			l, err := Start(h, o, seen)
			if err != nil {
				w.Fail(err)
			} else if then != nil {
				then(h, l, seen)
			}
		})
		return n
	}
	one, two := simOptions(1, 1), simOptions(2, 1)
	one.StartedLater = func(h Hello) bool { return h.Boots > 1 }
	if c.unlinked {
		one.Interests.Default, two.Interests.Default = OnDemand, OnDemand
		one.Reachable = func(int32) bool { return true }
	}
	boot("n1", one, nil)
	first := boot("n2", two, nil)
	w.After(time.Second, func() {
		if c.disturb != nil {
			c.disturb(first)
		}
		boot("elsewhere", simOptions(2, 2), func(h host.Host, l *Links, seen *witness) {
			h.Clock.Sleep(cmp.Or(c.limit, 3*time.Second))
			if got := seen.get(1); l.Connected(1) == c.refused || got.oldCopy != c.refused {
				w.Fail(fmt.Errorf("got connected=%t and the refusal %q, want refused=%t", l.Connected(1), got.refused, c.refused))
			}
			w.Stop()
		})
	})
	return w.Run()
}
