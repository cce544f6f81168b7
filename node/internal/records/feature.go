package records

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/base/loglimit"
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/admission"
	"millrace/node/internal/batchorder"
	"millrace/node/internal/core"
	"millrace/node/internal/routelimit"
	"millrace/node/internal/schemalog"
	"millrace/node/internal/transactions"
)

// Service serves the APIs that write and read partitions.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker       *core.Broker
	transactions *transactions.Service
	registry     *schemalog.Service
	routeLimit   *routelimit.Service
	forwarder    Forwarder
	clients      core.ClientState[clientState]
	validators   *validators
	sessions     *sessionSlots
	fetchItems   itemPool
	traffic      traffic
	topicTraffic *topicTraffic
	mirrors      mirrorFetchers
	gate         *admission.Gate
	inquiries    *inquiries
	// inquire is inquiries.add, which would allocate if each batch took it anew.
	inquire func(batchorder.Inquiry)
	// admitsAll is set if the gate is switched off.
	admitsAll bool
	warnings  *loglimit.Log
	// throttled counts the responses that the gate throttled, and abandoned the connections that were abandoned.
	throttled, abandoned *host.Counter
}

// New returns the feature for a broker. Transactional batches join their transaction through t, and r validates schemas.
func New(b *core.Broker, t *transactions.Service, r *schemalog.Service, routeLimit *routelimit.Service) *Service {
	s := &Service{broker: b, transactions: t, registry: r, routeLimit: routeLimit, clients: core.NewClientState[clientState](b)}
	s.Feature = core.Feature{
		Name: "records",
		Routes: []core.Route{
			core.NewStagedRoute(core.Needs(access.Topic, access.Write).And(access.TransactionalID, access.Write), s.produce, 3, 13),
			core.NewRoute(core.Needs(access.Topic, access.Read), s.fetch, 4, 18),
			core.NewRoute(core.Needs(access.Topic, access.Describe), s.listOffsets, 1, 11),
			core.NewRoute(core.Needs(access.Topic, access.Delete), s.deleteRecords, 0, 2),
			core.NewRoute(core.Needs(access.Topic, access.Describe).Or(access.Cluster, access.ClusterAction), s.offsetForLeaderEpoch, 2, 4),
			core.NewRoute(core.Needs(access.Topic, access.Read), s.describeProducers, 0, 0),
		},
		AdminCalls: []core.AdminCall{
			core.AdminPerResource(adminapi.CallRecentEnds, core.Needs(access.Topic, access.Describe), s.recentEnds),
			core.AdminPerResource(adminapi.CallTopicPolicy, core.Needs(access.Topic, access.Write), s.topicPolicy),
			core.AdminPerResource(adminapi.CallSegmentRoom, core.Needs(access.Topic, access.Write), s.segmentRoom),
		},
		PeerCalls: []core.PeerCall{
			core.JSONCall(callClears, func(now host.Instant, q *[]inquiredBatch) []bool { return s.inquiries.serve(now, *q) }),
		},
		Start:        s.start,
		Stop:         s.stop,
		Metrics:      s.metrics,
		ClientClosed: func(k *core.Client) { s.clients.Of(k).leaveSession(s.sessions) },
	}
	return s
}

func (s *Service) start() {
	b := s.broker
	s.validators = newValidators(b.Host, b.Budgets)
	s.fetchItems = newItemPool(b.Host.Tasks)
	s.traffic = newTraffic(b.Host.Tasks)
	s.topicTraffic = newTopicTraffic(b.Host.Tasks)
	s.mirrors = mirrorFetchers{lock: tasks.NewLock(b.Host.Tasks), until: map[MirrorFetcher]host.Instant{}}
	s.warnings = loglimit.New(b.Host)
	s.gate = admission.NewGate(b.Host, b.Store.Distance)
	s.admitsAll = !config.Layers{Static: b.Static}.Bool(config.AdmissionEnable)
	s.configureReadPacing()
	s.throttled, s.abandoned = host.NewCounter(b.Host.Tasks), host.NewCounter(b.Host.Tasks)
	slots := b.Layers(b.Store.Catalog()).Int("max.incremental.fetch.session.cache.slots")
	s.sessions = startSessionSlots(b.Host, int(slots), b.Budgets.FetchSessions)
	s.inquiries = startInquiries(b)
	s.inquire = s.inquiries.add
}

func (s *Service) stop() {
	s.sessions.stop()
	s.inquiries.stop()
}

// LimitSessionPartitions overrides the limit on the partitions of all fetch sessions. It is for tests, and must be called before
// the first fetch.
func (s *Service) LimitSessionPartitions(n int) { s.sessions.maxPartitions = n }
