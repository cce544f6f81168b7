package backup

import (
	"cmp"
	"time"

	"millrace/node/access"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/imports"
	"millrace/node/internal/tiering"
	"millrace/node/level"
	"millrace/node/store"
	"millrace/node/tasks"
	"millrace/partition/remote"
)

// callPartition starts or polls the backup or restore of a partition at its leader.
const callPartition = store.FirstCall + 41

// Service serves backups and restores.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker  *core.Broker
	tiering *tiering.Service
	imports *imports.Service
	// client is nil without an object store, and so is all that follows.
	client     *remote.Client
	runs       *tasks.Jobs[Report]
	partitions *tasks.Jobs[partitionResult]
	// progress is that of the last run that this broker has begun.
	progress *host.Snapshot[progress]
}

type progress struct{ done, total *host.Counter }

// New returns the feature for a broker.
func New(b *core.Broker, t *tiering.Service, i *imports.Service) *Service {
	s := &Service{broker: b, tiering: t, imports: i}
	s.Feature = core.Feature{Name: "backup", PeerCalls: []core.PeerCall{s.partitionCall().PeerCall()}, Init: func() error {
		if s.client = t.Client; s.client != nil {
			s.runs, s.partitions = tasks.NewJobs[Report](s.client.Tasks), tasks.NewJobs[partitionResult](s.client.Tasks)
			s.progress = host.NewSnapshot[progress](b.Host.Tasks, nil)
		}
		return nil
	}}
	return s
}

// Query starts a backup or a restore, and needs ALTER on the cluster. The client repeats it while the report says Running.
type Query struct {
	// Token identifies the run.
	Token   string `json:"token"`
	Restore bool   `json:"restore,omitempty"`
	// DryRun only reads what a restore would load, and checks the key.
	DryRun bool `json:"dryRun,omitempty"`
	// Key is an AES-256 key for the cluster's users and settings. It is not stored.
	Key []byte `json:"key,omitempty"`
}

// Report is the response to a Query.
type Report struct {
	core.Outcome
	// Running says that only Done of Total partitions are finished.
	Running bool   `json:"running,omitempty"`
	Done    int64  `json:"done,omitempty"`
	Total   int64  `json:"total,omitempty"`
	URL     string `json:"url,omitempty"`
	// Cluster has made the backup with this Number, which has everything that was acknowledged before Time. A restore that finds
	// only tiered topics has no Time.
	Cluster string        `json:"cluster,omitempty"`
	Number  int32         `json:"number"`
	Time    time.Time     `json:"time,omitzero"`
	Topics  []TopicReport `json:"topics"`
	// RepairRegistry means that restored records may have schema ids that the restored registry lacks.
	RepairRegistry bool `json:"repairRegistry,omitempty"`
}

// TopicReport says what the bucket has of a topic.
type TopicReport struct {
	Topic      string            `json:"topic"`
	Partitions []PartitionReport `json:"partitions"`
	// Complete is the time after which a restored topic may lack records; zero if that is unknown.
	Complete time.Time `json:"completeUntil,omitzero"`
}

// PartitionReport says what the bucket has of a partition.
type PartitionReport struct {
	Partition int32 `json:"partition"`
	Start     int64 `json:"startOffset"`
	End       int64 `json:"endOffset"`
	// Bytes were uploaded or downloaded.
	Bytes int64 `json:"bytes"`
	// Open is set if a transaction is open at End. A restore aborts it.
	Open bool `json:"openTransaction,omitempty"`
	// Missing are the offsets below End that the bucket no longer has.
	Missing []Gap `json:"missing,omitempty"`
	// Newest is when the last tiered record was written, in Unix milliseconds.
	Newest int64 `json:"newestTiered,omitempty"`
}

// Gap is a range of missing offsets.
type Gap struct {
	Start int64 `json:"startOffset"`
	End   int64 `json:"endOffset"`
	// Expired means that it lies before all that is left of a tiered partition, as after retention.
	Expired bool `json:"expired,omitempty"`
}

// Serve responds to a query.
func (s *Service) Serve(c *core.Request, q *Query) *Report {
	if err := c.Permit(access.Alter, level.Six); err != nil || s.client == nil {
		return &Report{Outcome: core.OutcomeOf(cmp.Or(err, tiering.ErrNoStore))}
	}
	defer c.EndWait(c.BeginWait())
	do, what := (*run).backUp, "back up the cluster"
	if q.Restore {
		do, what = (*run).restore, "restore the cluster from its bucket"
	}
	if !q.DryRun && !s.runs.Has(q.Token) {
		c.AuditChange(core.OnCluster(access.Alter), what)
	}
	report, done := s.runs.Poll(q.Token, func() Report {
		t := s.broker.Host.Tasks
		r := &run{Service: s, Query: q, progress: progress{host.NewCounter(t), host.NewCounter(t)}}
		s.progress.Store(&r.progress)
		r.report.Outcome = core.OutcomeOf(do(r))
		r.report.URL = s.broker.Static[config.RemoteURL]
		return r.report
	})
	if p := s.progress.Load(); !done && p != nil {
		report.Done, report.Total = p.done.Load(), p.total.Load()
	}
	report.Running = !done
	return &report
}
