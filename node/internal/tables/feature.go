package tables

import (
	"cmp"
	"fmt"
	"io"
	"time"
	"uuid"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/internal/base/tasks"
	"millrace/internal/storage/retrying"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tablebackend"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/copyguard"
	"millrace/node/internal/core"
	"millrace/node/internal/schemalog"
	"millrace/node/internal/tables/commit"
	"millrace/node/schemas"
	"millrace/node/store"
)

// The peer calls.
const (
	callSurvey  = store.FirstCall + 57
	callConvert = store.FirstCall + 58
	callStatus  = store.FirstCall + 59
)

const (
	// requestTimeout applies to each request to the catalog.
	requestTimeout = 15 * time.Second
	defaultBudget  = 256 << 20
	minSlotBytes   = 16 << 20
	maxSlots       = 4
	// roundBytes is an allowance for the metadata of a table with the most snapshots.
	roundBytes           = 8 << 20
	minRounds, maxRounds = 3, 16
)

// Registry is the Schema Registry.
type Registry interface {
	Local() *schemas.Image
	Latest(timeout time.Duration) (*schemas.Image, error)
	Restricted() bool
	ViewerOf(c *core.Request) schemalog.Viewer
}

type (
	topicMap     = ordered.Map[ordered.String, *catalog.Topic]
	committerMap = ordered.Map[ordered.String, *committer]
)

// Service runs a broker's part of the tables.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker   *core.Broker
	registry Registry
	backend  tablebackend.Backend
	// bucket sends all requests to backend.Bucket. It is nil if there is no storage for tables.
	bucket  *retrying.Bucket
	tasks   *core.OnDemand
	owner   ownerGuard
	started host.Instant

	verifications *verifier

	// seenTopics and seenDeleted belong to the task that calls reconciled.
	seenTopics  topicMap
	seenDeleted ordered.Map[catalog.ID, *catalog.DeletedTopic]

	enabled    *host.Snapshot[topicMap]
	committers *host.Snapshot[committerMap]

	// Each of the slots permits slotBytes of memory for data files.
	slots     *tasks.Semaphore
	slotBytes int64
	// caches has the indexes of upsert tables, in half as much memory as the slots.
	caches fileCaches
	// rounds limits the tables whose metadata is in memory, and retries the share of those whose last round has failed.
	// loads is the same as rounds for clients.
	rounds, retries, loads *tasks.Semaphore
	// cores leaves half of Tasks.Compute to produce requests.
	cores *tasks.Semaphore

	// takingOver makes a repeated request wait for the first, whose heartbeat it would take for another cluster's.
	takingOver tasks.Lock

	jobsLock tasks.Lock
	jobs     map[string]*job

	surveyCall  core.LeaderCall[[]topicCursors, [][]partitionSurvey]
	convertCall core.LeaderCall[jobRequest, *convertResponse]
	statusCall  core.LeaderCall[adminapi.TableRequest, statusResponse]
}

func init() {
	core.TablesDriver.Register(func(b *core.Broker, registry any) (core.Feature, core.ProblemFilter) {
		s := New(b, registry.(*schemalog.Service))
		return s.Feature, s.FilterProblems
	})
}

// New returns the feature for a broker.
func New(b *core.Broker, r Registry) *Service {
	s := &Service{broker: b, registry: r}
	s.surveyCall = core.NewLeaderCall(b, callSurvey, s.serveSurvey)
	s.convertCall = core.NewLeaderCall(b, callConvert, s.serveJob)
	s.statusCall = core.NewLeaderCall(b, callStatus, s.controllerStatus)
	s.Feature = core.Feature{
		Name:       "tables",
		AdminCalls: s.adminCalls(),
		PeerCalls:  []core.PeerCall{s.surveyCall.PeerCall(), s.convertCall.PeerCall(), s.statusCall.PeerCall()},
		Init:       s.init, Reconciled: s.reconciled, Drain: s.drain, Metrics: s.metrics, OwnProblems: s.ownProblems,
	}
	return s
}

func (s *Service) init() error {
	b, t := s.broker, s.broker.Host.Tasks
	if backend, ok := b.Config.Tables.(*tablebackend.Backend); ok {
		s.backend = *backend
	} else if b.Config.Tables != nil || s.static().String(config.TableURL) != "" {
		return fmt.Errorf("%w: %s needs the Config.Tables that package millrace sets", core.ErrConfig, config.TableURL)
	}
	if s.backend.Bucket != nil {
		s.bucket = retrying.New(b.Host, s.backend.Bucket, retrying.Options{})
	}
	s.tasks = core.NewOnDemand(b)
	s.verifications = newVerifier(s)
	s.started = s.now()
	s.owner = ownerGuard{Service: s, lock: tasks.NewLock(t), shared: host.NewSnapshot(t, new(string)), silentUntil: s.started.Add(copyguard.Silence(maxHeartbeat))}
	s.owner.seen = host.NewSnapshot(t, new(sighting))
	s.owner.atStart, s.owner.recorded = host.NewSnapshot[heartbeat](t, nil), host.NewSnapshot[heartbeat](t, nil)
	s.enabled, s.committers = host.NewSnapshot(t, new(topicMap)), host.NewSnapshot(t, new(committerMap))
	s.takingOver = tasks.NewLock(t)
	s.jobsLock, s.jobs = tasks.NewLock(t), map[string]*job{}

	budget := cmp.Or(b.Budgets.Tables, defaultBudget)
	slots := int(min(max(budget/minSlotBytes, 2), maxSlots))
	s.slots, s.slotBytes = tasks.NewSemaphore(t, slots), budget/int64(slots)
	s.caches = fileCaches{clock: b.Host.Clock, lock: tasks.NewLock(t), free: budget / 2}
	s.rounds = tasks.NewSemaphore(t, int(min(max(budget/roundBytes, minRounds), maxRounds)))
	s.retries, s.loads = tasks.NewSemaphore(t, slots-1), tasks.NewSemaphore(t, slots)
	s.cores = tasks.NewSemaphore(t, max(b.Config.Cores/2, 1))
	return nil
}

// reconciled keeps the set of topics that have a table, at a cost that does not grow with the other topics.
func (s *Service) reconciled(image *catalog.Image) {
	before := *s.enabled.Peek()
	enabled := before
	ordered.Diff(s.seenTopics, image.Topics, func(name ordered.String, _, is **catalog.Topic) {
		if is != nil && config.TableEnabled((*is).Configs) {
			enabled = enabled.Set(name, *is)
		} else if _, was := enabled.Get(name); was {
			enabled = enabled.Delete(name)
		}
	})
	s.seenTopics = image.Topics
	if enabled != before {
		s.enabled.Store(new(enabled))
	}
	if enabled != before || s.hasRemains(image) {
		s.tasks.Start("tables.supervisor", s.supervise)
	}
}

// hasRemains reports whether a deleted topic or a dropped table needs the supervisor.
func (s *Service) hasRemains(image *catalog.Image) (found bool) {
	ordered.Diff(s.seenDeleted, image.Deleted, func(_ catalog.ID, _, is **catalog.DeletedTopic) {
		found = found || (is != nil && config.TableEnabled((*is).Topic.Configs))
	})
	s.seenDeleted = image.Deleted
	return found || len(documentNames(image, droppedDocuments)) > 0
}

func (s *Service) drain(host.Instant) {
	if s.tasks.Used() {
		s.tasks.Tasks().Stop()
	}
	if s.bucket != nil {
		s.bucket.Close()
	}
	if s.backend.CloseCatalog != nil {
		s.backend.CloseCatalog()
	}
}

func (s *Service) static() config.Layers { return config.Layers{Static: s.broker.Static} }

func (s *Service) now() host.Instant { return s.broker.Host.Clock.Now() }

func (s *Service) wall() int64 { return s.broker.Store.AgreedWall().UnixMilli() }

func (s *Service) compute(name string, cost int, work func()) {
	s.cores.Acquire()
	s.broker.Host.Tasks.Compute(name, cost, work)
	s.cores.Release()
}

func (s *Service) newUUID() (string, error) {
	var b uuid.UUID
	if _, err := io.ReadFull(s.broker.Host.Secure, b[:]); err != nil {
		return "", err
	}
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80 // version 4
	return b.String(), nil
}

func (s *Service) identifier(topic string) iceberg.Identifier {
	return iceberg.Identifier{Namespace: s.static().String(config.TableNamespace), Name: topic}
}

// env returns the environment for one task.
func (s *Service) env() commit.Env {
	b := &s.backend
	e := commit.Env{
		Host: s.broker.Store.AgreedHost(s.broker.Host), Catalog: b.Catalog, Bucket: s.bucket, URL: b.URL,
		Files: b.Files, Timeout: requestTimeout,
		ClockLead: func() time.Duration { return s.broker.Store.ClockLead(s.broker.Host.Clock.Wall()) },
	}
	if e.Catalog == nil {
		e.Catalog = &builtinCatalog{Service: s}
	}
	return e
}
