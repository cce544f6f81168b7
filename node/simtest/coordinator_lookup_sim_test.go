package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
	"millrace/sim"
)

// findCoordinator asks one broker, and returns the error code and the time that the response took.
func (x *simBrokers) findCoordinator(broker int, keyType int8, key string) (wire.ErrorCode, time.Duration, error) {
	q := wire.NewFindCoordinatorRequest()
	q.KeyType, q.Key, q.CoordinatorKeys = keyType, key, []string{key}
	began := x.h.Clock.Now()
	m, err := x.c.Do(x.listens[broker], q)
	if err != nil {
		return 0, 0, err
	}
	return m.(*wire.FindCoordinatorResponse).Coordinators[0].ErrorCode, x.h.Clock.Now().Sub(began), nil
}

// TestIsolatedBrokerDoesNotHoldFindCoordinator asks a broker that has not yet noticed that it is cut off, for both key types.
func TestIsolatedBrokerDoesNotHoldFindCoordinator(t *testing.T) {
	for keyType := range uint64(2) {
		if err := findOnIsolatedBroker(keyType); err != nil {
			t.Errorf("key type %d: %v", keyType, err)
		}
	}
}

func findOnIsolatedBroker(seed uint64) error {
	x := newSimBrokers(seed, 10*time.Minute, 3, node.Config{Lanes: 1})
	return x.drive(30*time.Second, func() error {
		if err := x.prepare(3); err != nil {
			return err
		}
		x.cut(0, 1)
		x.cut(0, 2)
		code, took, err := x.findCoordinator(0, int8(seed%2), "key")
		if err != nil || code != wire.ErrCoordinatorNotAvailable || took > 3*time.Second {
			return fmt.Errorf("got %v after %v (error %v), want COORDINATOR_NOT_AVAILABLE within 3s", code, took, err)
		}
		return nil
	})
}

// TestOfflinePartitionHidesOnlyItsOwnGroups loses a third of an offsets topic that has one replica.
func TestOfflinePartitionHidesOnlyItsOwnGroups(t *testing.T) {
	properties := map[string]string{"offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "3"}
	x := newSimBrokers(1, 10*time.Minute, 3, node.Config{Lanes: 1, Properties: properties})
	if err := x.drive(30*time.Second, func() error {
		if err := x.prepare(3); err != nil {
			return err
		}
		if _, err := x.c.Coordinator("a"); err != nil {
			return err
		}
		x.brokers[2].Crash(sim.Kill)
		x.h.Clock.Sleep(15 * time.Second)
		found := 0
		for _, group := range []string{"a", "b", "c"} { // one in each partition
			code, took, err := x.findCoordinator(0, 0, group)
			if err != nil || took > 2*time.Second {
				return fmt.Errorf("group %s: got %v after %v (error %v), want a response within 2s", group, code, took, err)
			}
			if code == wire.ErrNone {
				found++
			}
		}
		if found != 2 {
			return fmt.Errorf("found the coordinators of %d groups, want 2", found)
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}
