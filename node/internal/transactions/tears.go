package transactions

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
	"millrace/partition"
)

// tearsTimeout limits the time for asking all coordinators.
const tearsTimeout = 5 * time.Second

// tearsCall is the peer call for a txn.TearsRequest to the coordinator of a partition.
type tearsCall struct {
	Index  int32
	Accept bool
}

func (s *Service) tearsCall() core.LeaderCall[tearsCall, txn.Response] {
	return core.NewLeaderCall(s.broker, callTears, func(q *tearsCall) txn.Response {
		all := s.coordinators.Current()
		if q.Index < 0 || int(q.Index) >= all.Len() {
			return txn.Refusal(nil, wire.ErrNotCoordinator)
		}
		response := all.Ask(q.Index, &txn.TearsRequest{Accept: q.Accept})
		if r, ok := response.GetUntil(s.broker.Host.Clock.Now().Add(markerTimeout)); ok {
			return r
		}
		return txn.Refusal(nil, wire.ErrCoordinatorNotAvailable)
	})
}

// serveTears returns the handler that collects the tears of all coordinators, and optionally clears them.
func (s *Service) serveTears(accept bool) core.AdminHandler[struct{}, adminapi.TransactionCheck] {
	return func(c *core.Request, _ *struct{}) (*adminapi.TransactionCheck, error) {
		defer c.EndWait(c.BeginWait())
		image, err := s.broker.Latest()
		if err != nil {
			return nil, err
		}
		check := &adminapi.TransactionCheck{Tears: []adminapi.TransactionTear{}}
		check.NotCompared = failedOverTopics(c, image)
		topic, used := image.Topic(core.TransactionsTopic)
		if !used {
			return check, nil
		}
		clock := s.broker.Host.Clock
		deadline := clock.Now().Add(tearsTimeout)
		for index := range int32(len(topic.Partitions)) {
			var r txn.Response
			if clock.Now() < deadline {
				r, err = s.tearsCall().ToLeader(partition.ID{Topic: topic.ID, Index: index}, &tearsCall{index, accept})
			}
			if err != nil || r.Compared == nil {
				check.UnavailableCoordinators++
				continue
			}
			addComparisons(check, r.Compared)
		}
		slices.SortStableFunc(check.Tears, func(a, b adminapi.TransactionTear) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		return check, nil
	}
}

var tearKinds = map[txn.TearKind]string{
	txn.PartitionBehind: "partition-behind", txn.CoordinatorBehind: "coordinator-behind", txn.Hanging: "hanging",
}

func addComparisons(check *adminapi.TransactionCheck, c *txn.Comparisons) {
	check.Compared += c.Compared
	check.Pending += c.Pending
	for _, t := range c.Tears {
		check.Tears = append(check.Tears, adminapi.TransactionTear{
			Kind: tearKinds[t.Kind], Topic: t.Topic, Partition: t.Index, Offset: t.Offset, TransactionalID: t.ID,
			Found: time.UnixMilli(t.FoundMillis).UTC(), Message: describeTear(t),
		})
	}
}

func describeTear(t txn.Tear) string {
	switch name := fmt.Sprintf("%s:%d", t.Topic, t.Index); t.Kind {
	case txn.PartitionBehind:
		return fmt.Sprintf("%s has lost records below offset %d, up to which a coordinator has completed transactions there", name, t.Offset)
	case txn.CoordinatorBehind:
		return fmt.Sprintf("%s has a transaction of %.200q that has ended after offset %d without its coordinator's knowledge", name, t.ID, t.Offset-1)
	default:
		return fmt.Sprintf("%s has an open transaction of %.200q from offset %d on, which its coordinator does not know", name, t.ID, t.Offset)
	}
}
