package browse

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
	"millrace/internal/system/ctxtime"
)

// TransactionWait is how long a copy waits for open transactions. A busy topic nearly always has one, which ends soon.
const TransactionWait = 3 * time.Second

// AwaitTransactions waits until no transaction is open before the end offsets of a topic's partitions, or until the
// deadline. It returns the last stable offset of each partition that still has one.
func AwaitTransactions(
	ctx context.Context, client *kgo.Client, topic string, ends map[int32]int64, deadline time.Time,
) (map[int32]int64, error) {
	s := newSource(client, topic, true)
	waiting := slices.Sorted(maps.Keys(ends))
	for len(waiting) > 0 {
		if err := s.locate(ctx); err != nil {
			return nil, err
		}
		stable, err := s.offsets(ctx, waiting, logread.LogEnd)
		if err != nil {
			return nil, err
		}
		waiting = slices.DeleteFunc(waiting, func(p int32) bool {
			offset, listed := stable[p]
			return listed && offset >= ends[p]
		})
		if len(waiting) == 0 || time.Now().After(deadline) {
			return stableOffsetsOf(topic, waiting, stable)
		}
		if err := ctxtime.Sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// stableOffsetsOf selects the offsets of some partitions, and fails if one is unknown.
func stableOffsetsOf(topic string, partitions []int32, stable map[int32]int64) (map[int32]int64, error) {
	selected := map[int32]int64{}
	for _, p := range partitions {
		offset, listed := stable[p]
		if !listed {
			return nil, admin.TopicError{Topic: topic, Err: kerr.LeaderNotAvailable}
		}
		selected[p] = offset
	}
	return selected, nil
}

// OpenTransaction explains why a reader of committed records cannot get past an offset.
func OpenTransaction(topic string, partition int32, offset int64) *admin.Error {
	return &admin.Error{Kind: admin.Rejected,
		Message: fmt.Sprintf("an open transaction holds back the records of %s-%d from offset %d on",
			topic, partition, offset),
		Hint: "try again when it has ended; `millrace transaction explain " + topic + "` names it"}
}
