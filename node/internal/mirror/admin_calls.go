package mirror

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// Short names for the types of package adminapi.
type (
	Report          = adminapi.MirrorReport
	LostTopic       = adminapi.MirrorLostTopic
	Status          = adminapi.MirrorStatus
	TopicStatus     = adminapi.MirrorTopic
	PartitionStatus = adminapi.MirrorPartition
	Failover        = adminapi.MirrorFailover
	Verified        = adminapi.MirrorVerified
)

func (s *Service) adminCalls() []core.AdminCall {
	return []core.AdminCall{
		core.Admin(adminapi.CallMirrorStatus, core.OnCluster(access.Describe), s.describe),
		jobCall(s, adminapi.CallMirrorCreate, s.runCreate),
		jobCall(s, adminapi.CallMirrorAlter, s.runAlter),
		jobCall(s, adminapi.CallMirrorDelete, s.runDelete),
		jobCall(s, adminapi.CallMirrorResume, s.runResume),
		jobCall(s, adminapi.CallMirrorVerify, s.runVerify),
		jobCall(s, adminapi.CallMirrorFailover, s.runFailover),
		jobCall(s, adminapi.CallMirrorCheck, s.runCheck),
		jobCall(s, adminapi.CallMirrorOwners, s.runOwners),
		jobCall(s, adminapi.CallMirrorFetchLate, s.runFetchLate),
		jobCall(s, adminapi.CallMirrorUnfence, s.runUnfence),
		jobCall(s, adminapi.CallMirrorSettle, s.runSettle),
		core.Admin(adminapi.CallMirrorHistory, core.OnCluster(access.Describe), s.serveHistory),
		core.AdminAudited(adminapi.CallMirrorFence, core.OnCluster(access.Alter), s.serveFence, auditFence),
		core.AdminPerResource(adminapi.CallMirrorSettings, core.Needs(access.Cluster, access.All), s.serveSettings),
		core.AdminPerResource(adminapi.CallMirrorQueue, core.Needs(access.Group, access.Describe).And(access.Topic, access.Describe), s.serveQueue),
		core.AdminPerResource(adminapi.CallMirrorGrants,
			core.Needs(access.Group, access.DescribeConfigs), s.serveGrants),
		core.AdminPerResource(adminapi.CallMirrorLogs, core.Needs(access.Topic, access.Read), s.serveLogs),
	}
}

// jobCall declares an operation that runs as a job, on the latest cluster metadata. Its polls are not audited.
func jobCall[Q adminapi.JobRequest](s *Service, name adminapi.Call[Q, Report], run func(*catalog.Image, *Q, *Report) error) core.AdminCall {
	poll := func(c *core.Request, q *Q) (*Report, error) {
		defer c.EndWait(c.BeginWait())
		r, done := s.jobs().Poll((*q).JobToken(), func() (r Report) {
			image, err := s.broker.Latest()
			if err == nil {
				err = run(image, q, &r)
			}
			r.Outcome = core.OutcomeOf(err)
			return r
		})
		r.Running = !done
		return &r, r.Err()
	}
	change := func(q *Q) string {
		if onlyReads(string(name), q) || s.jobs().Has((*q).JobToken()) {
			return ""
		}
		return adminapi.MirrorAuditText(name, q)
	}
	return core.AdminAudited(name, core.OnCluster(access.Alter), poll, change)
}

func onlyReads(call string, q any) bool {
	switch q := q.(type) {
	case *adminapi.MirrorDefineRequest:
		return q.DryRun || call == string(adminapi.CallMirrorCheck)
	case *adminapi.MirrorFailoverRequest:
		return q.DryRun
	case *adminapi.MirrorSettleRequest:
		return q.DryRun
	case *adminapi.MirrorResumeRequest:
		return q.DryRun
	}
	return call == string(adminapi.CallMirrorVerify) || call == string(adminapi.CallMirrorOwners)
}

// describe returns the lost topics of a deleted mirror along with the error.
func (s *Service) describe(c *core.Request, q *adminapi.MirrorStatusRequest) (*Report, error) {
	defer c.EndWait(c.BeginWait())
	r, name := new(Report), q.Name
	image := c.LatestCatalog()
	hidden := func(topic string) bool { return !c.Allowed(core.OnTopic(access.Describe, topic)) }
	for _, t := range image.Topics.All {
		if x := image.Importing(t.ID); x != nil && x.Kind == catalog.Truncated && (name == "" || x.Mirror == name) && !hidden(t.Name) {
			label, of, _ := strings.Cut(strings.TrimPrefix(t.Name, adminapi.LostPrefix), ".")
			original, exists := image.TopicByID(x.Source)
			if exists { // a long name was shortened
				of = original.Name
			}
			number, _ := strconv.ParseUint(strings.TrimSuffix(label, replacedSuffix), 10, 64)
			deleted := !exists || number < cutoverOf(image, x.Source).ReplacedBefore
			r.Lost = append(r.Lost, LostTopic{
				Mirror: x.Mirror, Topic: of, KeptIn: t.Name, Replaced: strings.HasSuffix(label, replacedSuffix), TopicDeleted: deleted,
			})
		}
	}
	names := []string{name}
	if name == "" {
		names = linkNames(image)
	}
	for _, name := range names {
		l, err := linkOf(image, name)
		if err != nil {
			return r, err
		}
		status := s.statusOf(image, l)
		status.Topics = slices.DeleteFunc(status.Topics, func(t TopicStatus) bool { return hidden(t.Topic) })
		status.GroupsInUse = slices.DeleteFunc(status.GroupsInUse, func(g string) bool { return !c.Allowed(core.OnGroup(access.Describe, g)) })
		hideRolling(c, status.Rolling)
		r.Mirrors = append(r.Mirrors, status)
	}
	return r, nil
}

func (s *Service) runCreate(image *catalog.Image, q *adminapi.MirrorDefineRequest, r *Report) error {
	if _, err := linkOf(image, q.Link.Name); err == nil {
		return fmt.Errorf("mirror %s already exists", q.Link.Name)
	}
	return s.define(image, &Link{Name: q.Link.Name}, q, r)
}

func (s *Service) runAlter(image *catalog.Image, q *adminapi.MirrorDefineRequest, r *Report) error {
	l, err := activeLink(image, q.Link.Name)
	if err != nil {
		return err
	}
	return s.define(image, l, q, r)
}

func (s *Service) runDelete(image *catalog.Image, q *adminapi.MirrorDeleteRequest, r *Report) error {
	l, err := linkOf(image, q.Name)
	if err != nil {
		return err
	}
	return s.delete(image, l, q.Force, r)
}

func (s *Service) runVerify(image *catalog.Image, q *adminapi.MirrorTopicsRequest, r *Report) error {
	l, err := linkOf(image, q.Name)
	if err != nil {
		return err
	}
	r.Verified, err = s.verify(l, q.Topics)
	return err
}

// activeLink is linkOf for a mirror that must not have failed over.
func activeLink(image *catalog.Image, name string) (*Link, error) {
	l, err := linkOf(image, name)
	if err == nil && l.Ended {
		return nil, fmt.Errorf("mirror %s has failed over: its topics are live here; to return, create a mirror with --failback on the old source", name)
	}
	return l, err
}
