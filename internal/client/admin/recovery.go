package admin

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
)

// Recover reports on partitions without a quorum, and with asked.Do recovers them. It is a tagged extension of ElectLeaders.
func (k Client) Recover(ctx context.Context, asked adminapi.RecoveryRequest) (*adminapi.RecoveryResult, error) {
	question, err := json.Marshal(asked)
	if err != nil {
		return nil, err
	}
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType, q.Topics = 1, []kmsg.ElectLeadersRequestTopic{}
	timeout := k.timeout
	if deadline, ok := ctx.Deadline(); ok { // a late response would lose the report
		timeout = min(timeout, time.Until(deadline))
	}
	q.TimeoutMillis = int32(max(timeout-replyMargin, replyMargin).Milliseconds())
	value := binary.AppendUvarint(nil, uint64(len(question)+1)) // compact bytes: the length + 1
	q.UnknownTags.Set(adminapi.TellTag, append(value, question...))
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return nil, fmt.Errorf("requesting recovery: %w", err)
	}
	var report *adminapi.RecoveryResult
	a.UnknownTags.Each(func(tag uint32, value []byte) {
		if _, n := binary.Uvarint(value); tag == adminapi.TellTag && n > 0 {
			report = new(adminapi.RecoveryResult)
			err = json.Unmarshal(value[n:], report)
		}
	})
	if report == nil || err != nil {
		return nil, &Error{Kind: Rejected, Message: "the broker did not return a recovery report", Hint: "it is not Millrace, or the principal lacks ALTER on the cluster"}
	}
	return report, nil
}

// OtherOffline reports the partitions without a leader that are not in a report of Recover. They have a quorum, but a metadata
// recovery may have lost their reassignment or deletion.
func (k Client) OtherOffline(ctx context.Context, report *adminapi.RecoveryResult) ([]health.Problem, error) {
	h, err := k.reportedHealth(ctx)
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, at := range report.Shards {
		for _, name := range at.Partitions {
			listed[name] = true
		}
	}
	return slices.DeleteFunc(h.Problems, func(p health.Problem) bool {
		hasOthers := p.Partitions > len(listed) || slices.ContainsFunc(p.Examples, func(name string) bool { return !listed[name] })
		return !health.Offline.Is(p) || !hasOthers
	}), nil
}
