package store_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/storetest"
	"millrace/node/store"
	"millrace/sim"
)

const movedVoteSeeds = 30

// TestAVoteThatHasMovedStaysThere cuts all power as soon as the controller reports that a lost disk's vote was
// transferred, and never restarts that controller. The other two voters must know the new configuration and form a
// quorum.
func TestAVoteThatHasMovedStaysThere(t *testing.T) {
	for seed := range storetest.SeedCount(testing.Short(), movedVoteSeeds, 2) {
		if err := loseAfterMovedVote(seed); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

func loseAfterMovedVote(seed uint64) error {
	c := newWorldOfFour(seed)
	return c.Drive(func(h host.Host) error {
		if err := loseThirdDisk(c, h); err != nil {
			return err
		}
		leader, err := awaitVoteTransfer(c, h)
		if err != nil {
			return err
		}
		left := slices.DeleteFunc([]int{0, 1, 3}, func(i int) bool {
			c.Crash(i, sim.Power)
			return i == leader
		})
		return c.Up(h, left...)
	})
}

// newWorldOfFour returns a cluster of three initial nodes and a fourth that joins.
func newWorldOfFour(seed uint64) *storetest.Cluster {
	c := storetest.NewCluster(seed, 4, storetest.Limit)
	c.Options = func(i int, o *store.Options) {
		storetest.ShortTimeouts(i, o)
		o.Peers = o.Peers[:3]
		if i == 3 {
			o.Peers, o.PeerListen = nil, "n4:19100"
		}
	}
	return c
}

// loseThirdDisk starts four brokers, wipes the disk of the third, and declares its directory lost.
func loseThirdDisk(c *storetest.Cluster, h host.Host) error {
	if err := errors.Join(c.Up(h, 0, 1, 2), joinFourth(c, h)); err != nil {
		return err
	}
	previous := c.Sets[2].Identity().Directory
	c.Crash(2, sim.Power)
	c.Nodes[2].ReplaceDisk()
	if err := storetest.Until(h, time.Minute, "the lost broker is fenced", func() bool {
		b, ok := c.Sets[0].Catalog().Broker(3)
		return ok && b.Fenced
	}); err != nil {
		return err
	}
	if r, err := c.Change(h, 0, catalog.LoseDirectory{Node: 3, Directory: previous}); err != nil ||
		r.Error != wire.ErrNone {
		return fmt.Errorf("declare the directory lost: got %v, %w; want success", r, err)
	}
	return nil
}

// awaitVoteTransfer returns the index of the active controller as soon as its quorum no longer lists broker 3.
func awaitVoteTransfer(c *storetest.Cluster, h host.Host) (int, error) {
	for deadline := h.Clock.Now().Add(time.Minute); h.Clock.Now() < deadline; h.Clock.Sleep(100 * time.Microsecond) {
		for _, i := range []int{0, 1, 3} {
			q, code := c.Sets[i].OwnQuorum()
			if code == wire.ErrNone && !slices.ContainsFunc(q.Voters, func(v store.Voter) bool { return v.Node == 3 }) {
				return i, nil
			}
		}
	}
	return 0, errors.New("the vote of the lost disk does not move")
}
