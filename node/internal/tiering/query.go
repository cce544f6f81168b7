package tiering

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/node/level"
)

// ErrNoStore is the error of every request to a broker without an object store.
var ErrNoStore = errors.New("remote storage is off: start the brokers with --override remote.storage.url=s3://BUCKET/PREFIX")

// ErrRestoring is the error of an operation that could delete what a restore still needs.
var ErrRestoring = errors.New("a restore is unfinished: run `millrace recover bucket` again")

// Query is a request about one broker's remote storage. The zero value asks for the status, which needs DESCRIBE on the cluster.
// The operations need ALTER.
type Query struct {
	// Topic restricts the status to a topic, by partition instead of in total.
	Topic string `json:"topic,omitempty"`
	// Token identifies an operation. The client repeats the query while the report says Running.
	Token string `json:"token,omitempty"`
	Test  bool   `json:"test,omitempty"`
	Check *Check `json:"check,omitempty"`
	// Claim takes the bucket over. Release ends the hold on unlisted objects.
	Claim   bool `json:"claim,omitempty"`
	Release bool `json:"release,omitempty"`
}

// Check compares the bucket with the lists of the partitions that the broker leads.
type Check struct {
	// Read downloads and verifies everything. Repair deletes orphans, and uploads damaged extents again where that is possible.
	Read   bool `json:"read,omitempty"`
	Repair bool `json:"repair,omitempty"`
}

// Report is the response to a Query.
type Report struct {
	core.Outcome
	Running bool `json:"running,omitempty"`
	// URL is empty if the broker has no object store. Unavailable says why it cannot use it, and Since since when.
	URL         string    `json:"url,omitempty"`
	Unavailable string    `json:"unavailable,omitempty"`
	Since       time.Time `json:"since,omitzero"`
	// Hold is why unlisted objects are being kept.
	Hold       string           `json:"hold,omitempty"`
	LastBackup time.Time        `json:"lastBackup,omitzero"`
	Topics     []Usage          `json:"topics,omitempty"`
	Partitions []PartitionUsage `json:"partitions,omitempty"`
	Test       *TestResult      `json:"test,omitempty"`
	Findings   *Findings        `json:"findings,omitempty"`
}

// Usage says where the records of some partitions of a topic are.
type Usage struct {
	Topic string `json:"topic"`
	// LocalBytes are those of the leaders. PendingBytes are not uploaded yet.
	LocalBytes   int64 `json:"localBytes"`
	RemoteBytes  int64 `json:"remoteBytes"`
	PendingBytes int64 `json:"pendingBytes"`
	Extents      int   `json:"extents"`
	// LagSeconds is for how long the oldest closed segment has been due, and Reason why it is not uploaded.
	LagSeconds float64 `json:"lagSeconds"`
	Reason     string  `json:"reason,omitempty"`
}

// Add adds other partitions, and keeps the reason of the one that lags most.
func (u *Usage) Add(o Usage) {
	if o.Reason != "" && (u.Reason == "" || o.LagSeconds > u.LagSeconds) {
		u.Reason = o.Reason
	}
	u.LocalBytes, u.RemoteBytes, u.PendingBytes = u.LocalBytes+o.LocalBytes, u.RemoteBytes+o.RemoteBytes, u.PendingBytes+o.PendingBytes
	u.Extents, u.LagSeconds = u.Extents+o.Extents, max(u.LagSeconds, o.LagSeconds)
}

// PartitionUsage is the Usage of one partition, with its offsets.
type PartitionUsage struct {
	Usage
	Partition int32 `json:"partition"`
	Leader    int32 `json:"leader"`
	// The object store has the offsets from LogStart to PendingFrom, and the leader those from LocalStart to End.
	LogStart    int64 `json:"logStartOffset"`
	LocalStart  int64 `json:"localStartOffset"`
	PendingFrom int64 `json:"pendingOffset"`
	End         int64 `json:"logEndOffset"`
	// Prefix is that of its objects, below the URL.
	Prefix string `json:"prefix"`
}

// Serve responds to a query.
func (s *Service) Serve(c *core.Request, q *Query) *Report {
	if q.Token == "" {
		return s.status(c, q.Topic)
	}
	err := c.Permit(access.Alter, level.Six)
	if err != nil || s.Client == nil {
		return &Report{Outcome: core.OutcomeOf(cmp.Or(err, ErrNoStore))}
	}
	defer c.EndWait(c.BeginWait())
	switch {
	case s.checks.Has(q.Token):
	case q.Claim:
		c.AuditChange(core.OnCluster(access.Alter), "claim the bucket of remote storage")
	case q.Release || q.Check != nil && q.Check.Repair:
		c.AuditChange(core.OnCluster(access.Alter), "repair remote storage")
	}
	r, done := s.checks.Poll(q.Token, func() Report { return s.operate(q) })
	r.Running = !done
	return &r
}

func (s *Service) operate(q *Query) (r Report) {
	var err error
	switch {
	case q.Test:
		r.Test, err = Test(s.broker.Host, s.Client)
		if err == nil {
			err = s.Owns()
		}
	case q.Claim:
		err = s.TakeOver("the bucket was taken over")
	case s.broker.Store.Catalog().Document(RestoreDocument, new(struct{})) > 0:
		err = ErrRestoring
	case q.Release:
		err = s.ReleaseHold()
	case q.Check != nil:
		r.Findings = new(Findings)
		*r.Findings, err = s.check(q.Check)
	}
	r.URL, r.Outcome = s.broker.Static[config.RemoteURL], core.OutcomeOf(err)
	return r
}

// RestoreDocument exists in the cluster metadata from the beginning of a restore to its end.
const RestoreDocument = "remote/restore"

func (s *Service) status(c *core.Request, topic string) *Report {
	if err := c.Permit(access.Describe, level.One); err != nil || s.Client == nil {
		return &Report{Outcome: core.OutcomeOf(err)}
	}
	image, r := s.broker.Store.Catalog(), &Report{URL: s.broker.Static[config.RemoteURL]}
	if is := s.standing.Load(); is.err != nil {
		r.Unavailable, r.Since = is.err.Error(), is.since
	}
	var backups Backups
	image.Document(BackupDocument, &backups)
	image.Document(catalog.RemoteHold, &r.Hold)
	r.LastBackup = backups.Time
	all := slices.DeleteFunc(s.usage(image), func(p PartitionUsage) bool {
		return topic != "" && p.Topic != topic || !c.Allowed(core.OnTopic(access.Describe, p.Topic))
	})
	if r.Topics = byTopic(all); topic != "" {
		r.Partitions = all
	}
	return r
}

// usage describes the led partitions, sorted by topic.
func (s *Service) usage(image *catalog.Image) (all []PartitionUsage) {
	wall, unavailable := s.broker.Host.Clock.Wall().UnixMilli(), s.standing.Load().err
	s.eachLed(image, func(at led) {
		v, failure := at.view, unavailable
		if !at.policy.Tiering.Enabled && v.Remote == nil {
			return
		}
		b := at.policy.backlog(v, wall)
		u := Usage{Topic: at.topic.Name, LocalBytes: v.Bytes, PendingBytes: b.bytes, LagSeconds: float64(b.overdueMs) / 1000, Reason: b.reason}
		if v.Remote != nil {
			u.RemoteBytes, u.Extents = v.Remote.Bytes, len(v.Remote.Extents)
		}
		s.lock.Do(func() {
			if w, ok := s.workers.Get(at.ID); ok {
				failure = cmp.Or(failure, w.failure)
			}
		})
		if failure != nil && u.Reason == "" {
			u.Reason = failure.Error()
		}
		all = append(all, PartitionUsage{u, at.ID.Index, s.broker.Config.NodeID, v.LogStart, v.LocalStart, v.PendingFrom(), v.End, at.ID.RemoteDir()})
	})
	return all
}

func byTopic(partitions []PartitionUsage) (topics []Usage) {
	for _, p := range partitions {
		if n := len(topics); n > 0 && topics[n-1].Topic == p.Topic {
			topics[n-1].Add(p.Usage)
		} else {
			topics = append(topics, p.Usage)
		}
	}
	return topics
}
