package admin

import (
	"context"
	"errors"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
)

// verdictTimeout is how long one broker gets to judge the partitions before the next is asked.
const verdictTimeout = 5 * time.Second

// maxVerdictAttempts limits the brokers that are asked. Without a controller, all of them would fail alike.
const maxVerdictAttempts = 3

// Verdicts returns what the selected partitions without a leader wait for, or with q.Lost which partitions may lose
// records with the disks of those brokers.
func (k Client) Verdicts(ctx context.Context, q adminapi.VerdictRequest) (adminapi.Verdicts, error) {
	ids, err := k.brokerIDs(ctx)
	if err != nil {
		return adminapi.Verdicts{}, err
	}
	// A broker that has just failed is still listed.
	isLost := func(id int32) bool { return slices.Contains(q.Lost, id) }
	if others := slices.DeleteFunc(slices.Clone(ids), isLost); len(others) > 0 {
		ids = others
	}
	err = errors.New("the cluster lists no broker")
	for _, id := range ids[:min(len(ids), maxVerdictAttempts)] {
		limited, cancel := context.WithTimeout(ctx, verdictTimeout)
		response, failure := Call(limited, k, id, adminapi.CallPartitionVerdicts, &q)
		cancel()
		if failure == nil {
			return *response, nil
		}
		err = failure
		if refusal, ok := errors.AsType[*Error](err); ok && refusal.Kind == NotFound {
			break
		}
	}
	return adminapi.Verdicts{}, err
}

// verdictOf returns the verdict of a partition, or nil if it is served or the cluster cannot tell.
func (k Client) verdictOf(ctx context.Context, topic string, partition int32) *adminapi.Verdict {
	ctx, cancel := context.WithTimeout(ctx, min(verdictTimeout, k.timeout/2))
	defer cancel()
	all, err := k.Verdicts(ctx, adminapi.VerdictRequest{Topics: map[string][]int32{topic: {partition}}})
	if err != nil || len(all.Verdicts) == 0 {
		return nil
	}
	return &all.Verdicts[0]
}

// SelectedVerdicts is Verdicts for arguments of the form TOPIC[:PARTITION,...]. It fails if one of them does not exist.
func (k Client) SelectedVerdicts(ctx context.Context, args []string) ([]adminapi.Verdict, error) {
	topics, err := k.selectPartitions(ctx, args)
	if err != nil {
		return nil, err
	}
	all, err := k.Verdicts(ctx, adminapi.VerdictRequest{Topics: topics})
	return all.Verdicts, err
}
