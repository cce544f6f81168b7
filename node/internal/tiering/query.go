package tiering

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/partition/remote"
)

// Short names for the types of package adminapi.
type (
	Report         = adminapi.RemoteReport
	Usage          = adminapi.Usage
	PartitionUsage = adminapi.RemotePartition
	Findings       = adminapi.RemoteFindings
	Damage         = adminapi.RemoteDamage
	Check          = adminapi.RemoteCheckRequest
)

func (s *Service) adminCalls() []core.AdminCall {
	alter := core.OnCluster(access.Alter)
	return []core.AdminCall{
		core.Admin(adminapi.CallRemoteStatus, core.OnCluster(access.Describe), s.status),
		core.AdminAudited(adminapi.CallRemoteTest, alter, s.serveTest, func(*adminapi.RemoteTestRequest) string {
			return ""
		}),
		core.AdminAudited(adminapi.CallRemoteCheck, alter, s.serveCheck, func(q *Check) string {
			if !q.Repair {
				return ""
			}
			return s.ifNew(q.Job, "repair remote storage")
		}),
		core.AdminAudited(adminapi.CallRemoteClaim, alter, s.serveClaim, func(q *adminapi.RemoteClaimRequest) string {
			return s.ifNew(q.Job, "claim the bucket of remote storage")
		}),
		core.AdminAudited(adminapi.CallRemoteRelease, alter, s.serveRelease, func(q *adminapi.RemoteReleaseRequest) string {
			return s.ifNew(q.Job, "repair remote storage")
		}),
		core.AdminAudited(adminapi.CallRemoteOrphans, alter, s.serveOrphans, func(q *adminapi.RemoteOrphansRequest) string {
			if q.Delete == "" {
				return ""
			}
			return s.ifNew(q.Job, "delete the orphans of remote storage")
		}),
		core.AdminAudited(adminapi.CallRemoteFree, alter, s.serveFree, func(q *adminapi.RemoteFreeRequest) string {
			if q.DryRun {
				return ""
			}
			return s.ifNew(q.Job, "delete objects of remote storage without their grace period")
		}),
	}
}

// ifNew returns the change if the request starts a job, so that polls are not audited.
func (s *Service) ifNew(job adminapi.Job, change string) string {
	if s.checks == nil || s.checks.Has(job.Token) {
		return ""
	}
	return change
}

// pollJob starts a job unless its token is known, and returns its state.
func (s *Service) pollJob(c *core.Request, job adminapi.Job, run func(*Report) error) (*Report, error) {
	if s.checks == nil {
		return nil, buckets.ErrNoStore
	}
	return poll(c, s.checks, job, s.buckets.All[0].URL, run)
}

func poll(c *core.Request, jobs *tasks.Jobs[Report], job adminapi.Job, url string, run func(*Report) error) (*Report, error) {
	defer c.EndWait(c.BeginWait())
	r, done := jobs.Poll(job.Token, func() Report {
		r := Report{URL: url}
		r.Outcome = core.OutcomeOf(run(&r))
		return r
	})
	r.Running = !done
	return &r, r.Err()
}

func (s *Service) serveTest(c *core.Request, q *adminapi.RemoteTestRequest) (*Report, error) {
	if s.routeTests != nil {
		return poll(c, s.routeTests, q.Job, s.buckets.RouteURL(), s.testStores)
	}
	return s.pollJob(c, q.Job, s.testStores)
}

func (s *Service) testStores(r *Report) error {
	if (config.Layers{Static: s.broker.Static}).String(config.TableURL) != "" {
		r.Warnings = append(r.Warnings, config.TableURL+" was not tested: `millrace table describe TOPIC` shows whether a table is written")
	}
	for _, k := range s.buckets.All {
		result, err := k.Test()
		if errors.Is(err, buckets.ErrUndeletable) && k != s.bucket {
			r.Warnings, err = append(r.Warnings, fmt.Sprintf("%s: %v", k.Config, err)), nil
		}
		if err != nil && k != s.bucket {
			err = fmt.Errorf("%s: %w", k.Config, err)
		}
		if err != nil {
			return err
		}
		r.Test = cmp.Or(r.Test, result)
	}
	return s.testRoute(r)
}

func (s *Service) testRoute(r *Report) error {
	if s.buckets.Route != nil {
		result, err := s.buckets.TestRoute()
		if err != nil {
			return fmt.Errorf("%s: %w", config.RouteURL, err)
		}
		r.RouteURL, r.RouteTest = s.buckets.RouteURL(), result
		r.Test = cmp.Or(r.Test, result) // the command line prints Test
	} else if s.bucket != nil {
		switch err := s.buckets.TestSharedRoute(); {
		case err != nil && s.buckets.RouteInUse():
			return fmt.Errorf("replication through %s: %w", config.RemoteURL, err)
		case err != nil:
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s is not ready for topics with %s=mixed or bucket: %v", config.RemoteURL, config.Route, err))
		}
	}
	r.Warnings = append(r.Warnings, s.buckets.RouteWarnings()...)
	return nil
}

func (s *Service) serveClaim(c *core.Request, q *adminapi.RemoteClaimRequest) (*Report, error) {
	return s.pollJob(c, q.Job, s.claim)
}

// claim takes over the buckets that the cluster does not own, unless one of their owners is running.
func (s *Service) claim(r *Report) error {
	if s.buckets.ReadOnly() {
		return remote.ErrReadOnly
	}
	foreign := slices.DeleteFunc(slices.Clone(s.buckets.All), func(k *buckets.Bucket) bool { return k.Owns() == nil })
	owners := make([]buckets.Owner, len(foreign))
	for i, k := range foreign {
		o, err := k.AwaitSilence()
		switch {
		case err != nil:
			return err
		case o.Running:
			return fmt.Errorf("cluster %s is running and uses the bucket of %s, so nothing was changed", o.Cluster, k.Config)
		case o.Unknown && o.Number > 0:
			r.Warnings = append(r.Warnings, buckets.UnknownOwner)
		}
		owners[i] = o
	}
	r.Warnings = append(r.Warnings, s.BeforeTakeover(foreign, owners)...) // first: a second attempt would find the buckets owned
	for i, k := range foreign {
		version := s.broker.Store.Catalog().Document(catalog.RemoteHold, new(string))
		if err := s.broker.Change(catalog.NewDocument(catalog.RemoteHold, version, "the bucket was taken over")); err != nil {
			return err
		}
		if err := k.TakeOver(owners[i]); err != nil {
			return err
		}
	}
	for _, k := range s.buckets.All { // also an owned one, so that a second attempt finishes this
		if err := k.RelistBackups(); err != nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("backups that the previous owner has deleted may stay hidden until the next `remote claim`: %v", err))
		}
	}
	return s.awaitLists()
}

func (s *Service) serveRelease(c *core.Request, q *adminapi.RemoteReleaseRequest) (*Report, error) {
	return s.pollJob(c, q.Job, func(*Report) error {
		image := s.broker.Store.Catalog()
		if buckets.Restoring(image) {
			return buckets.ErrRestoring
		}
		return s.broker.Change(catalog.SetDocument{Key: catalog.RemoteHold, Version: image.Document(catalog.RemoteHold, new(string))})
	})
}

func (s *Service) serveCheck(c *core.Request, q *Check) (*Report, error) {
	return s.pollJob(c, q.Job, func(r *Report) error {
		image, err := s.broker.Latest() // without a controller, no broker would check the backups
		if err != nil {
			return err
		}
		if buckets.Restoring(image) {
			return buckets.ErrRestoring
		}
		findings, err := s.check(q)
		r.Findings = &findings
		return err
	})
}

func (s *Service) status(c *core.Request, q *adminapi.RemoteStatusRequest) (*Report, error) {
	if s.checks == nil {
		return &Report{Warnings: s.buckets.Unavailable()}, nil
	}
	image, first := s.broker.Store.Catalog(), s.buckets.All[0]
	r := &Report{URL: first.URL, Unavailable: strings.Join(s.buckets.Unavailable(), "; ")}
	if status := first.Status(); status.Err != nil {
		r.Unavailable, r.Since = cmp.Or(r.Unavailable, status.Err.Error()), status.Since
	}
	image.Document(catalog.RemoteHold, &r.Hold)
	r.Warnings = s.buckets.Warnings()
	r.LastBackup = s.buckets.Backup.Backups(image).Time
	for _, p := range s.Warnings(image) {
		r.Warnings = append(r.Warnings, p.Message)
	}
	if s.client == nil {
		return r, nil
	}
	all := slices.DeleteFunc(s.usage(image), func(p PartitionUsage) bool {
		otherTopic := q.Topic != "" && p.Topic != q.Topic
		return otherTopic || !c.Allowed(core.OnTopic(access.Describe, p.Topic))
	})
	r.Topics = byTopic(all)
	if q.Topic != "" {
		r.Partitions = all
	}
	return r, nil
}

// usage describes the led partitions, sorted by topic.
func (s *Service) usage(image *catalog.Image) (all []PartitionUsage) {
	wall, unavailable := s.broker.Host.Clock.Wall().UnixMilli(), s.bucket.Status().Err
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
		all = append(all, PartitionUsage{
			Usage: u, Partition: at.ID.Index, Leader: s.broker.Config.NodeID, Prefix: at.ID.RemoteDir(),
			LogStart: v.LogStart, LocalStart: v.LocalStart, PendingFrom: v.PendingFrom(), End: v.End,
		})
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
