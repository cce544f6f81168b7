package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
)

// namespaceOfTopic returns the namespace that a topic is in, which is zero if there is none.
func (k Client) namespaceOfTopic(ctx context.Context, topic string) (adminapi.Namespace, error) {
	usage, err := k.NamespaceUsage(ctx, "")
	if err != nil {
		return adminapi.Namespace{}, err
	}
	byPrefix := map[string]adminapi.Namespace{}
	for _, u := range usage.Namespaces {
		byPrefix[u.Namespace.Prefix] = u.Namespace
	}
	return NamespaceOf(byPrefix, topic), nil
}

// createWithinNamespace creates a topic of a queue that was refused with the broker's defaults, with the limits of its
// namespace in their place. A team may not read those defaults, so it tries the fewest changes first.
func (k Client) createWithinNamespace(
	ctx context.Context, r *CreatedQueue, name string, partitions int32, configs map[string]*string, refusal error,
) ([]CreatedTopic, error) {
	n, err := k.namespaceOfTopic(ctx, name)
	if err != nil {
		return nil, refusal
	}
	for _, taken := range []adminapi.Namespace{
		{MaxRetentionMs: n.MaxRetentionMs}, {MinReplicas: n.MinReplicas},
		{MaxRetentionMs: n.MaxRetentionMs, MinReplicas: n.MinReplicas},
	} {
		if taken.MaxRetentionMs == 0 && taken.MinReplicas == 0 {
			continue
		}
		limited, replicas := map[string]*string{}, int16(-1)
		maps.Copy(limited, configs)
		if taken.MaxRetentionMs > 0 {
			limited["retention.ms"] = new(fmt.Sprint(taken.MaxRetentionMs))
		}
		if taken.MinReplicas > 0 {
			replicas = int16(min(taken.MinReplicas, math.MaxInt16))
		}
		created, err := k.CreateTopics(ctx, []string{name}, partitions, replicas, limited, true)
		if errors.Is(err, kerr.PolicyViolation) {
			refusal = err
			continue
		}
		if err == nil && !created[0].Existed {
			r.Warnings = append(r.Warnings, fmt.Sprintf("topic %s has the limits of namespace %s in place of the "+
				"broker's defaults: %s", name, n.Prefix, DescribeTopicLimits(taken)))
		}
		return created, err
	}
	return nil, refusal
}
