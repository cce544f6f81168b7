package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
)

// Balance returns the balancer status, and the ID of the broker that responded. Topics optionally select a partition whose
// history is included.
func (k Client) Balance(ctx context.Context, topics ...kmsg.DescribeLogDirsRequestTopic) (*adminapi.BalanceStatus, int32, error) {
	brokers, err := k.Admin.ListBrokers(ctx)
	if err != nil {
		return nil, -1, fmt.Errorf("listing brokers: %w", err)
	}
	if topics == nil {
		topics = []kmsg.DescribeLogDirsRequestTopic{}
	}
	err = errors.New("the cluster has no brokers")
	for _, b := range brokers {
		var text []byte
		if _, text, err = k.describeLogDirsTagged(ctx, b.NodeID, topics, []byte{adminapi.AskBalance}); err != nil {
			if ctx.Err() != nil {
				break
			}
			continue
		}
		report := new(adminapi.BalanceStatus)
		if json.Unmarshal(text, report) != nil || report.Brokers == nil {
			return nil, -1, &Error{Kind: Rejected, Message: "the broker does not report the balancer status",
				Hint: "it is not Millrace, or the principal lacks DESCRIBE on the cluster"}
		}
		return report, b.NodeID, nil
	}
	return nil, -1, fmt.Errorf("requesting the balancer status: %w", err)
}

// PauseBalancer pauses or resumes automatic balancing. With dry it only validates the change.
func (k Client) PauseBalancer(ctx context.Context, paused, dry bool) error {
	change := ConfigChange{Name: adminapi.BalanceConfig, Operation: "delete", Op: kmsg.IncrementalAlterConfigOpDelete}
	if paused {
		change = ConfigChange{Name: adminapi.BalanceConfig, Operation: "set", Value: new("false"), Op: kmsg.IncrementalAlterConfigOpSet}
	}
	all, err := ParseConfigResource([]string{"brokers"})
	if err != nil {
		return err
	}
	return k.AlterConfigs(ctx, all, []ConfigChange{change}, dry)
}

// ReassignmentHistory returns the balancer status with the recorded reassignments of one partition.
func (k Client) ReassignmentHistory(ctx context.Context, topic string, index int32) (*adminapi.BalanceStatus, error) {
	if _, err := k.partitionOf(ctx, topic, index); err != nil {
		return nil, err
	}
	report, _, err := k.Balance(ctx, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: []int32{index}})
	return report, err
}

// BalanceNow makes the balancer plan immediately, and returns the plan. With dry nothing is started.
func (k Client) BalanceNow(ctx context.Context, dry bool) (*adminapi.BalanceStatus, error) {
	mode := byte(adminapi.BalanceNow)
	if dry {
		mode = adminapi.BalanceDryRun
	}
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.TimeoutMillis = int32(min(k.timeout.Milliseconds(), int64(q.TimeoutMillis)))
	q.UnknownTags.Set(adminapi.BalanceTag, []byte{mode})
	a, err := q.RequestWith(ctx, k.Kafka)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if errors.Is(err, kerr.UnsupportedVersion) && a != nil && a.ErrorMessage != nil {
		return nil, &Error{Kind: Rejected, Code: kerr.UnsupportedVersion.Message, Message: *a.ErrorMessage}
	}
	if err != nil {
		return nil, fmt.Errorf("starting the balancer: %w", err)
	}
	report := new(adminapi.BalanceStatus)
	if !taggedJSON(&a.UnknownTags, report) {
		return nil, &Error{Kind: Rejected, Message: "the broker does not support balancing on request", Hint: "it is not Millrace"}
	}
	if !dry && len(report.Brokers) > 1 && report.Off != "" {
		return nil, BalancingOff(report)
	}
	return report, nil
}

// BalancingOff returns the error for a balancer that is not running.
func BalancingOff(report *adminapi.BalanceStatus) error {
	return &Error{Kind: Rejected, Message: "balancing is off: " + report.Off, Hint: "if it is paused, run `millrace balance resume`"}
}

// BalanceState summarizes a broker's state as the balancer sees it.
func BalanceState(b *adminapi.BrokerLoad) string {
	switch {
	case b.Draining && b.Partitions == 0:
		return "drained"
	case b.Draining:
		return "draining"
	case !b.Answers:
		return "unreachable"
	}
	return "alive"
}
