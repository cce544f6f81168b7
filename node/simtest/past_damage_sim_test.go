package simtest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
)

// TestPastDamage flips bits in the only replica of __consumer_offsets until its coordinator cannot load it. It stays so until
// the broker is started with PastDamage: then groups have what they had, but for what the damaged batches held. The next
// start needs no option.
func TestPastDamage(t *testing.T) {
	for seed := range seedsOf(6) {
		lost, err := runPastDamage(seed)
		if err != nil {
			t.Errorf("seed %d: %v", seed, err)
			continue
		}
		t.Logf("seed %d: %d commits lost", seed, lost)
		if lost == 0 || lost > 3 {
			t.Errorf("seed %d: %d commits of %d were lost", seed, lost, damagedGroups)
		}
	}
}

const damagedGroups = 20

func runPastDamage(seed uint64) (lost int, err error) {
	x := newSimBrokers(seed, 5*time.Minute, 1, node.Config{Lanes: 1, CheckpointInterval: 200 * time.Millisecond,
		Properties: map[string]string{"offsets.topic.num.partitions": "1"}})
	err = x.drive(5*time.Second, func() error {
		if err := x.createTopic("t", 1); err != nil {
			return err
		}
		for i := range int64(damagedGroups) {
			if err := x.eventually("commit", func() error { return x.c.CommitOffset(fmt.Sprint("g", i), "t", 0, 100+i, strings.Repeat("m", 300)) }); err != nil {
				return err
			}
		}
		for refused := false; !refused; refused = x.refuses(3) {
			x.h.Clock.Sleep(5 * time.Second) // until a checkpoint has the commits
			x.brokers[0].Rot(func(path string) bool {
				return strings.HasPrefix(path, "partitions/") && strings.HasSuffix(path, ".log")
			})
			x.restart()
		}
		if !x.refuses(20) {
			return errors.New("the damage is passed over though nobody said so")
		}
		if a, err := x.c.Do(x.listens[0], wire.NewListGroupsRequest()); err != nil || a.(*wire.ListGroupsResponse).ErrorCode != wire.ErrCoordinatorNotAvailable {
			return fmt.Errorf("groups are listed though they cannot be loaded: %+v, %w", a, err)
		}
		x.config.PastDamage = true
		x.restart()
		first, err := x.lostCommits()
		if err != nil {
			return err
		}
		x.config.PastDamage = false
		x.restart()
		if lost, err = x.lostCommits(); err == nil && lost != first {
			err = fmt.Errorf("%d commits are lost at first, %d after another start", first, lost)
		}
		return err
	})
	return lost, err
}

func (x *simBrokers) restart() {
	x.brokers[0].Crash(sim.Kill)
	x.boot(0)
}

// refuses says whether the coordinator of groups refuses requests for so many seconds.
func (x *simBrokers) refuses(seconds int) bool {
	for range seconds {
		if _, _, err := x.c.FetchOffset("g0", "t", 0); err == nil {
			return false
		}
		x.h.Clock.Sleep(time.Second)
	}
	return true
}

// lostCommits counts the groups without a committed offset.
func (x *simBrokers) lostCommits() (lost int, err error) {
	for i := range int64(damagedGroups) {
		var offset int64
		err := x.eventually("fetch offset", func() (err error) {
			offset, _, err = x.c.FetchOffset(fmt.Sprint("g", i), "t", 0)
			return err
		})
		switch {
		case err != nil:
			return 0, err
		case offset < 0:
			lost++
		case offset != 100+i:
			return 0, fmt.Errorf("group %d has committed %d", i, offset)
		}
	}
	return lost, nil
}
