package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/level"
)

// FeatureLevel is the cluster's feature level, and the levels that its brokers support.
type FeatureLevel struct {
	Current int16 `json:"current"`
	// Possible is the highest level that all brokers support; an unreachable broker counts as level 1.
	Possible int16         `json:"possible"`
	Programs []BrokerLevel `json:"programs"`
	// Waiting lists the features that finalizing the upgrade enables.
	Waiting []string `json:"waiting"`
}

// BrokerLevel is the highest feature level that a broker supports, or 0 if it is unreachable.
type BrokerLevel struct {
	Broker int32 `json:"broker"`
	Knows  int16 `json:"knows"`
}

// FinishUpgrade raises the feature level to the newest. The cluster rejects this while any broker does not support it.
func (k Client) FinishUpgrade(ctx context.Context) error {
	q := kmsg.NewPtrUpdateFeaturesRequest()
	q.TimeoutMillis = int32(k.timeout.Milliseconds())
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = level.Feature, int16(level.Newest), 1
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	a, err := q.RequestWith(ctx, k.Kafka)
	if err != nil {
		return fmt.Errorf("finishing the upgrade: %w", err)
	}
	if err := kerr.ErrorForCode(a.ErrorCode); err != nil {
		f := &Error{Kind: Rejected, Message: "the upgrade cannot be finished: " + err.Error(), Hint: "see `millrace cluster upgrade`"}
		if a.ErrorMessage != nil {
			f.Message = "the upgrade cannot be finished: " + *a.ErrorMessage
		}
		return f
	}
	return nil
}

// featureLevel summarizes the brokers' feature levels. It returns nil if none has any.
func featureLevel(brokers []Broker, versions map[int32]*kmsg.ApiVersionsResponse) *FeatureLevel {
	l := &FeatureLevel{Possible: int16(level.Newest), Programs: []BrokerLevel{}, Waiting: []string{}}
	for _, b := range brokers {
		p := BrokerLevel{Broker: b.ID}
		if a := versions[b.ID]; a != nil {
			p.Knows = l.record(a)
		}
		l.Programs = append(l.Programs, p)
		l.Possible = min(l.Possible, max(p.Knows, int16(level.One)))
	}
	if l.Current == 0 {
		return nil
	}
	l.Waiting = append(l.Waiting, level.Waiting(level.Level(l.Current))...)
	return l
}

// record takes the cluster's level from a response, and returns the highest level that the broker supports.
func (l *FeatureLevel) record(a *kmsg.ApiVersionsResponse) int16 {
	for _, f := range a.FinalizedFeatures {
		if f.Name == level.Feature {
			l.Current = max(l.Current, f.MaxVersionLevel)
		}
	}
	supported, _ := supportedLevel(a)
	return supported
}
