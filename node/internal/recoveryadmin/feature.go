package recoveryadmin

import (
	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
)

// Service is the feature.
type Service struct {
	core.Feature
	broker  *core.Broker
	buckets *buckets.Service
}

// New creates the feature.
func New(b *core.Broker, stores *buckets.Service) *Service {
	s := &Service{broker: b, buckets: stores}
	onTopic := func(o access.Operation) core.Requirements { return core.Needs(access.Topic, o) }
	onCopy := func(o access.Operation) core.Requirements {
		return onTopic(o).Or(access.Cluster, permission(o, "").Operation)
	}
	s.Feature = core.Feature{
		Name: "recovery", OwnProblems: s.ownProblems, Metrics: s.metrics,
		AdminCalls: []core.AdminCall{
			core.AdminPerResource(adminapi.CallRetentionPaused, onTopic(access.DescribeConfigs), listPaused),
			core.AdminPerResource(adminapi.CallRetentionResume, onTopic(access.AlterConfigs), resumeRetention),
			core.AdminPerResource(adminapi.CallCopyList, onCopy(access.Describe), s.listCopies),
			core.AdminPerResource(adminapi.CallCopyParts, onCopy(access.Read), s.copyParts),
			core.AdminPerResource(adminapi.CallCopyRead, onCopy(access.Read), s.readCopy),
			core.AdminPerResource(adminapi.CallCopyDiscard, onCopy(access.Delete), s.discardCopy),
		},
	}
	return s
}
