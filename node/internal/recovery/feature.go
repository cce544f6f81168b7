package recovery

import (
	"millrace/internal/adminapi"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// Service is the feature.
type Service struct {
	core.Feature
	broker *core.Broker
}

// New creates the feature.
func New(b *core.Broker) *Service {
	s := &Service{broker: b}
	onTopic := func(o access.Operation) core.Requirements { return core.Needs(access.Topic, o) }
	s.Feature = core.Feature{
		Name: "recovery",
		AdminCalls: []core.AdminCall{
			core.AdminPerResource(adminapi.CallRetentionPaused, onTopic(access.DescribeConfigs), listPaused),
			core.AdminPerResource(adminapi.CallRetentionResume, onTopic(access.AlterConfigs), resumeRetention),
		},
	}
	return s
}
