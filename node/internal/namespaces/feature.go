package namespaces

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/balance"
	"millrace/node/internal/core"
	"millrace/node/internal/holds"
)

// Surveyor returns the load of each broker that responds.
type Surveyor func(*catalog.Image) []balance.Load

// Service manages namespaces, and keeps the verdicts on their budgets while the broker is the controller.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker *core.Broker
	loads  Surveyor
	holds  *holds.Service
	// budgets has the task that keeps the verdicts.
	budgets *core.OnDemand
	// surveyed is the last survey, or nil. surveying serializes its writers.
	surveyed  *host.Snapshot[Sizes]
	surveying tasks.Lock
	uses      *useRecorder
}

// New returns the feature for a broker.
func New(b *core.Broker, loads Surveyor, held *holds.Service) *Service {
	s := &Service{broker: b, loads: loads, holds: held}
	alter := core.OnCluster(access.Alter)
	s.Feature = core.Feature{
		Name: "namespaces",
		AdminCalls: []core.AdminCall{
			core.AdminAudited(adminapi.CallNamespaceDeclare, alter, s.declare, auditDeclaration),
			core.AdminAudited(adminapi.CallNamespaceDelete, alter, s.delete, auditDeletion),
			core.Admin(adminapi.CallNamespaceList, core.OnCluster(access.Describe), s.list),
			core.AdminPerResource(adminapi.CallNamespaceRefusal, core.Needs(access.Topic, access.Describe), s.refusal),
			core.AdminPerResource(adminapi.CallNamespaceUsage,
				core.Needs(access.Topic, access.Describe).Or(access.Cluster, access.Describe), s.usage),
		},
		Init: s.init, Reconciled: s.reconciled, Metrics: s.metrics, Problems: s.problems,
		Used: func(image *catalog.Image, use catalog.TopicUse) { s.uses.note(image, use) },
		Stop: func() { s.uses.stop() },
	}
	return s
}

func (s *Service) init() error {
	h := s.broker.Host
	s.surveyed, s.surveying = host.NewSnapshot[Sizes](h.Tasks, nil), tasks.NewLock(h.Tasks)
	s.budgets = core.NewOnDemand(s.broker)
	s.uses = newUseRecorder(s.broker)
	return nil
}

func (s *Service) reconciled(image *catalog.Image) {
	s.startBudgets(image)
	s.uses.reconciled(image)
}
