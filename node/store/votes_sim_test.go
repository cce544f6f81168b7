package store

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/sim"
)

const movedVoteSeeds = 30

// TestAVoteThatHasMovedStaysThere cuts the power of all in the moment when the leader says that the vote of a lost disk is with another
// broker. The leader's disk is lost next. Two of three voters are left, and must know that they are.
func TestAVoteThatHasMovedStaysThere(t *testing.T) {
	for seed := range seedCount(movedVoteSeeds, 2) {
		if err := loseAfterMovedVote(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func loseAfterMovedVote(seed uint64) error {
	c := newWorldOfFour(seed)
	return c.drive(func(h host.Host) error {
		if err := c.giveThirdUp(h); err != nil {
			return err
		}
		leader, err := c.toldMoved(h)
		if err != nil {
			return err
		}
		left := slices.DeleteFunc([]int{0, 1, 3}, func(i int) bool {
			c.crash(i, sim.Power)
			return i == leader
		})
		return c.up(h, left...)
	})
}

// newWorldOfFour is for three founders and one that joins.
func newWorldOfFour(seed uint64) *clusterWorld {
	c := newClusterWorld(seed, 4, clusterLimit)
	c.options = func(i int, o *Options) {
		soon(i, o)
		if o.Peers = o.Peers[:3]; i == 3 {
			o.Peers, o.PeerListen = nil, "n4:19100"
		}
	}
	return c
}

// giveThirdUp starts four brokers, takes the disk of the third, and gives it up.
func (c *clusterWorld) giveThirdUp(h host.Host) error {
	if err := errors.Join(c.up(h, 0, 1, 2), c.joinFourth(h)); err != nil {
		return err
	}
	was := c.sets[2].Identity().Directory
	c.crash(2, sim.Power)
	c.nodes[2].ReplaceDisk()
	if err := until(h, time.Minute, "the lost broker is fenced", func() bool {
		b, ok := c.sets[0].Catalog().Broker(3)
		return ok && b.Fenced
	}); err != nil {
		return err
	}
	if r, err := c.change(h, 0, catalog.LoseDirectory{Node: 3, Directory: was}); err != nil || r.Error != wire.ErrNone {
		return fmt.Errorf("give the directory up: %v %w", r, err)
	}
	return nil
}

// toldMoved returns the leader of the catalog as soon as it no longer names the third broker.
func (c *clusterWorld) toldMoved(h host.Host) (int, error) {
	for deadline := h.Clock.Now().Add(time.Minute); h.Clock.Now() < deadline; h.Clock.Sleep(100 * time.Microsecond) {
		for _, i := range []int{0, 1, 3} {
			q, code := c.sets[i].ownQuorum()
			if code == wire.ErrNone && !slices.ContainsFunc(q.Voters, func(v Voter) bool { return v.Node == 3 }) {
				return i, nil
			}
		}
	}
	return 0, errors.New("the vote of the lost disk does not move")
}
