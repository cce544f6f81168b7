package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/internal/base/human"
)

// Health returns the cluster's health. Some brokers may run a release without health checks. If all do, it is derived from
// their metadata.
func (k Client) Health(ctx context.Context) (*health.Report, error) {
	h, err := k.reportedHealth(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range h.Brokers {
		i := slices.IndexFunc(h.Problems, func(p health.Problem) bool { return health.DiskFull.Is(p) && health.IsAbout(p, b.Broker) })
		if i >= 0 && !b.Checked {
			h.Problems[i] = k.identifyFullVolume(ctx, b.Broker, h.Problems[i])
		}
	}
	return h, nil
}

// identifyFullVolume corrects a problem of the kind disk-full, which stands for either volume unless the broker has reported it itself.
func (k Client) identifyFullVolume(ctx context.Context, broker int32, p health.Problem) health.Problem {
	ctx, cancel := context.WithTimeout(ctx, activityTimeout/2)
	defer cancel()
	_, space, err := k.diskSpace(ctx, broker)
	switch {
	case err != nil:
		p.Action = "see in its /readyz which volume is full; for the WAL's own, " + health.WALFull.Action + "; otherwise " + p.Action
	case space.FullWAL != "":
		return health.OfFullWAL(broker, space.FullWAL)
	case space.FullInodes != "":
		return health.InodesFull.Problem(health.OnBroker(broker), health.NoInodesMessage(broker, space.FullInodes))
	}
	return p
}

func (k Client) diskSpace(ctx context.Context, broker int32) (dirs *kmsg.DescribeLogDirsResponse, space adminapi.DiskStatus, err error) {
	dirs, text, err := k.describeLogDirsTagged(ctx, broker, []kmsg.DescribeLogDirsRequestTopic{}, []byte{1})
	if err != nil {
		return nil, space, err
	}
	err = json.Unmarshal(text, &space)
	return dirs, space, err
}

func (k Client) reportedHealth(ctx context.Context) (*health.Report, error) {
	h, brokers, err := requestHealth(ctx, k.responsive(ctx))
	if h != nil || err != nil {
		return h, err
	}
	replies := askEach(ctx, brokers, func(ctx context.Context, id int32) (*health.Report, error) {
		h, _, err := requestHealth(ctx, k.Kafka.Broker(int(id)))
		return h, err
	})
	var up []int32
	for _, id := range brokers {
		switch r := replies[id]; {
		case r.value != nil:
			return r.value, nil
		case r.err == nil:
			up = append(up, id)
		}
	}
	return k.deriveHealth(ctx, up)
}

// requestHealth returns one broker's health report or, if it has none, the brokers that are not fenced.
func requestHealth(ctx context.Context, of requestor) (h *health.Report, brokers []int32, err error) {
	q := kmsg.NewPtrDescribeClusterRequest()
	q.UnknownTags.Set(adminapi.TellTag, []byte{1}) // true
	a, err := q.RequestWith(ctx, of)
	if err == nil {
		err = kerr.ErrorForCode(a.ErrorCode)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("checking the cluster's health: %w", err)
	}
	var report json.RawMessage
	if taggedJSON(&a.UnknownTags, &report) {
		h, err = health.Decode(report)
		return h, nil, err
	}
	for _, b := range a.Brokers {
		brokers = append(brokers, b.NodeID)
	}
	return nil, brokers, nil
}

// DescribeProblem formats a health problem with examples of the affected partitions.
func DescribeProblem(p health.Problem) string {
	if p.Partitions == 0 {
		return p.Message
	}
	examples := strings.Join(p.Examples, ", ")
	if p.Partitions > len(p.Examples) {
		examples += ", …"
	}
	return fmt.Sprintf("%s: %s (%s)", human.Count(p.Partitions, "partition"), p.Message, examples)
}

// CheckDiskSpace returns an error if a broker reports that its disk is too full for writes. Producers only see timeouts,
// because they retry until there is space.
func (k Client) CheckDiskSpace(ctx context.Context) error {
	brokers, err := k.Admin.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	for _, b := range brokers {
		dirs, report, err := k.diskSpace(ctx, b.NodeID)
		if err != nil || !report.Full {
			continue
		}
		if report.FullWAL != "" {
			return &Error{Kind: Rejected, Code: kerr.KafkaStorageError.Message,
				Message: fmt.Sprintf("the WAL volume of broker %d is nearly full (%s): it rejects writes", b.NodeID, report.FullWAL),
				Hint:    health.WALFull.Action}
		}
		if report.FullInodes != "" {
			return &Error{Kind: Rejected, Code: kerr.KafkaStorageError.Message,
				Message: health.NoInodesMessage(b.NodeID, report.FullInodes) + ": it rejects writes", Hint: health.InodesFull.Action}
		}
		left := ""
		if len(dirs.Dirs) > 0 && dirs.Dirs[0].UsableBytes >= 0 {
			left = fmt.Sprintf(" (%d MiB are free in %s)", dirs.Dirs[0].UsableBytes>>20, dirs.Dirs[0].Dir)
		}
		full := &Error{Kind: Rejected, Code: kerr.KafkaStorageError.Message,
			Message: fmt.Sprintf("the disk of broker %d is nearly full%s: it rejects writes", b.NodeID, left),
			Hint:    "free disk space there, or delete topics or records: `millrace topic delete-records`"}
		if holders := k.fullDiskHolders(ctx, b.NodeID); len(holders) > 0 {
			full.Message += "; " + holders.String()
			full.Hint = health.WithHolders(full.Hint)
		}
		return full
	}
	return nil
}

// fullDiskHolders returns the largest holders on a broker's full disk. They are advice, so a failure leaves them out.
func (k Client) fullDiskHolders(ctx context.Context, broker int32) adminapi.Holders {
	h, err := k.reportedHealth(ctx)
	if err != nil {
		return nil
	}
	for _, p := range h.Problems {
		if health.DiskFull.Is(p) && health.IsAbout(p, broker) {
			return p.Holders
		}
	}
	return nil
}
