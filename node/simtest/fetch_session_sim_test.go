package simtest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node"
)

func TestFetchSessionFollowsItsPartition(t *testing.T) {
	for seed := range seedsOf(4) {
		if err := runSessionAcrossMoves(seed); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// runSessionAcrossMoves continues a fetch session after its partition has left the broker and returned, with another log and epoch.
func runSessionAcrossMoves(seed uint64) error {
	x := newSimBrokers(seed, 10*time.Minute, 3, node.Config{Lanes: 1})
	return x.drive(time.Minute, func() error {
		moveTo := func(broker int) error {
			return errors.Join(x.moveTo(0, broker), x.eventually("the reassignment", func() error { return x.ledBy(broker) }),
				x.eventually("produce", func() error { return x.produceValue("t", 0, 10) }))
		}
		q := wire.NewFetchRequest()
		fetch := func(offset int64) error {
			p := wire.NewFetchRequestPartition()
			p.FetchOffset, p.PartitionMaxBytes = offset, 1<<20
			q.Topics = []wire.FetchRequestTopic{{Topic: "t", TopicId: x.c.Topic("t").ID, Partitions: []wire.FetchRequestPartition{p}}}
			m, err := x.c.Do(x.listens[0], q)
			if err != nil {
				return err
			}
			a := m.(*wire.FetchResponse)
			if a.SessionId == 0 || len(a.Responses) != 1 || a.Responses[0].Partitions[0].Records.Size() == 0 {
				return fmt.Errorf("fetch %d of the session, at offset %d: got %+v, want records", q.SessionEpoch, offset, a)
			}
			q.SessionId, q.SessionEpoch = a.SessionId, q.SessionEpoch+1
			return nil
		}
		q.SessionEpoch = 0
		if err := errors.Join(x.awaitBrokers(), x.createTopic("t", 1)); err != nil {
			return err
		}
		return errors.Join(moveTo(0), fetch(0), fetch(0), fetch(0), moveTo(1), moveTo(0), fetch(2))
	})
}
