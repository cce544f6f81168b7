package backup

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/internal/imports"
	"millrace/node/internal/schemalog"
	"millrace/node/internal/tiering"
	"millrace/node/internal/transactions"
	"millrace/node/store"
)

// Peer call numbers.
const (
	// callPartition starts or polls a partitionJob.
	callPartition = store.FirstCall + 41
	// callCut has a broker take one step of a cut.
	callCut = store.FirstCall + 48
	// callProgress asks a broker whether it still directs a run.
	callProgress = store.FirstCall + 49
)

// Short names for the types of package adminapi.
type (
	Report          = adminapi.BackupReport
	TopicReport     = adminapi.BackupTopic
	PartitionReport = adminapi.BackupPartition
	Gap             = adminapi.Gap
)

// Service serves backups and restores.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker       *core.Broker
	buckets      *buckets.Service
	tiering      *tiering.Service
	imports      *imports.Service
	transactions *transactions.Service
	registry     *schemalog.Service
	// bucket is where backups go. It is nil without an object store, and so is all that follows.
	bucket     *buckets.Bucket
	tasks      *tasks.Group
	runs       *tasks.Jobs[Report]
	partitions *tasks.Jobs[partitionResult]
	// lock guards active, and the progress of each run.
	lock   tasks.Lock
	active []*run
}

// New returns the feature for a broker.
func New(b *core.Broker, stores *buckets.Service, t *tiering.Service, i *imports.Service, x *transactions.Service, r *schemalog.Service) *Service {
	s := &Service{broker: b, buckets: stores, tiering: t, imports: i, transactions: x, registry: r}
	stores.ReadPins, t.CheckBackups, t.Warnings = s.readPins, s.checkAll, s.problems
	stores.DroppedBackups = s.droppedBackups
	t.BeforeTakeover = s.beforeTakeover
	s.Feature = core.Feature{
		Name: "backup", Init: s.init, Start: s.start, AdminCalls: s.adminCalls(), Metrics: s.metrics, Problems: s.problems,
		PeerCalls: []core.PeerCall{s.partitionCall().PeerCall(), s.cutCall().PeerCall(), s.progressCall().PeerCall()},
	}
	return s
}

func (s *Service) init() error {
	if s.buckets.Backup != nil {
		s.bucket, s.tasks, s.lock = s.buckets.Backup, s.buckets.Tasks, tasks.NewLock(s.broker.Host.Tasks)
		s.runs, s.partitions = tasks.NewJobs[Report](s.tasks), tasks.NewJobs[partitionResult](s.tasks)
	}
	return nil
}

func (s *Service) start() {
	if s.bucket != nil && !s.buckets.ReadOnly() {
		s.tasks.Go("backup.maintain", s.maintain)
		s.tasks.Go("backup.schedule", s.schedule)
	}
}

func (s *Service) adminCalls() []core.AdminCall {
	return []core.AdminCall{
		jobCall(s, adminapi.CallBackupCreate, access.Alter, (*run).backUp),
		jobCall(s, adminapi.CallBackupList, access.Describe, (*run).list),
		jobCall(s, adminapi.CallBackupVerify, access.Alter, (*run).verify),
		jobCall(s, adminapi.CallBackupCancel, access.Alter, (*run).cancel),
		jobCall(s, adminapi.CallBackupDelete, access.Alter, (*run).delete),
		jobCall(s, adminapi.CallBackupPreview, access.Describe, (*run).previewDeletion),
		jobCall(s, adminapi.CallBackupRestore, access.Alter, (*run).restore),
	}
}

// jobRequest is a request that starts or polls a run.
type jobRequest interface {
	adminapi.JobRequest
	// Change describes the request for the audit log. It is empty if the request changes nothing.
	Change() string
}

// jobCall declares a call that needs a permission on the cluster, and runs in the background.
func jobCall[Q jobRequest](s *Service, name adminapi.Call[Q, Report], needs access.Operation, do func(*run, *Q) error) core.AdminCall {
	key := func(q *Q) string { return string(name) + "/" + (*q).JobToken() }
	serve := func(c *core.Request, q *Q) (*Report, error) {
		return s.poll(c, key(q), func(r *run) error { return do(r, q) })
	}
	return core.AdminAudited(name, core.OnCluster(needs), serve, func(q *Q) string {
		if s.bucket == nil || s.runs.Has(key(q)) {
			return ""
		}
		return (*q).Change()
	})
}

// poll starts a run unless its key is known, and returns its state.
func (s *Service) poll(c *core.Request, key string, do func(*run) error) (*Report, error) {
	if s.bucket == nil {
		return nil, buckets.ErrNoStore
	}
	defer c.EndWait(c.BeginWait())
	report, done := s.runs.Poll(key, func() Report { return s.direct(key, do) })
	if !done {
		p := s.progressOf(func(r *run) bool { return r.key == key })
		report.Running, report.Done, report.Total = true, p.Done, p.Total
	}
	return &report, report.Err()
}
