package tiering

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/remote"
)

// knownUploads is the response to callUploads.
type knownUploads struct {
	core.Outcome
	Uploads []remote.Upload
}

func (s *Service) uploadsCall() core.LeaderCall[partition.ID, knownUploads] {
	return core.NewLeaderCall(s.broker, callUploads, func(id *partition.ID) knownUploads {
		uploads, err := s.ledUploads(*id)
		return knownUploads{core.OutcomeOf(err), uploads}
	})
}

func (s *Service) ledUploads(id partition.ID) (all []remote.Upload, err error) {
	if s.client == nil {
		return nil, buckets.ErrNoStore
	}
	at, code := s.broker.Store.LookupStored(id.Topic, id.Index)
	if code != wire.ErrNone {
		return nil, code
	}
	working := false
	s.lock.Do(func() {
		w, ok := s.workers.Get(id)
		working = ok && w.users > 0
	})
	v, err := s.currentView(at)
	if err != nil {
		return nil, err
	}
	for _, e := range v.Remote.All() {
		all = append(all, e.Upload)
	}
	if v.Ledger == nil {
		if working {
			return nil, errors.New("an upload from before feature level 7 may be in progress")
		}
		return all, nil
	}
	for _, r := range v.Ledger.Retired {
		all = append(all, r.Upload)
	}
	if v.Ledger.Pending != nil {
		all = append(all, *v.Ledger.Pending)
	}
	return all, nil
}

// currentView returns a view that has every change that any leader of the partition has committed before the call.
func (s *Service) currentView(at store.Partition) (*partition.View, error) {
	if err := core.AwaitEntry(s.client.Tasks, at.Shard, at.Shard.ReadIndex()); err != nil {
		return nil, err
	}
	v := at.Log.View()
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	_, p, ok := image.Partition(catalog.PartitionID{Topic: at.ID.Topic, Index: at.ID.Index})
	if !ok || p.Shard != at.Shard.ID() || v.Dropped {
		return nil, wire.ErrNotLeaderOrFollower
	}
	return v, nil
}

// askUploads is the buckets.KnownUploads of the cluster.
func (s *Service) askUploads(id partition.ID) ([]remote.Upload, error) {
	for attempt := 1; ; attempt++ {
		image, err := s.broker.Latest()
		if err != nil {
			return nil, err
		}
		t, _, exists := image.Partition(catalog.PartitionID{Topic: id.Topic, Index: id.Index})
		if !exists {
			return nil, nil
		}
		known, err := s.uploadsCall().ToLeader(id, &id)
		if err == nil {
			err = known.Err()
		}
		if err == nil {
			return known.Uploads, nil
		}
		if attempt == 8 || !s.buckets.Tasks.Sleep(tasks.Backoff(s.broker.Host.Random, attempt, 2*time.Second)) {
			return nil, fmt.Errorf("the objects of %s-%d cannot be judged: %w", t.Name, id.Index, err)
		}
	}
}

// findOrphans searches all buckets, and updates the metric.
func (s *Service) findOrphans() (all []*buckets.Orphans, total Findings, err error) {
	for _, k := range s.buckets.All {
		if err := k.Owns(); err != nil {
			return nil, total, err
		}
		o, err := k.FindOrphans(s.askUploads)
		if err != nil {
			return nil, total, err
		}
		all = append(all, o)
		total.Add(Findings{Orphans: len(o.Objects), OrphanBytes: o.Bytes})
	}
	s.orphanBytes.Store(new(total.OrphanBytes))
	return all, total, nil
}

// watchOrphans is the task that reports orphans at intervals.
func (s *Service) watchOrphans() {
	interval := s.buckets.SweepInterval()
	for due := s.now(); s.buckets.Tasks.Sleep(min(interval, 10*time.Minute)); {
		if !s.broker.IsController() || s.buckets.Backup.Status().Err != nil {
			s.orphanBytes.Store(nil)
			continue
		}
		if s.now() < due {
			continue
		}
		due = s.now().Add(interval)
		_, total, err := s.findOrphans()
		s.buckets.Warn(err)
		if total.Orphans > 0 {
			s.broker.Host.Log.Warn("the bucket has objects that this cluster does not know; they are kept",
				"objects", total.Orphans, "bytes", total.OrphanBytes)
		}
	}
}

var errOtherOrphans = errors.New("the orphans are not those of the preview, so nothing was deleted: " +
	"run `millrace remote orphans` again")

// liveTopics returns the names in the orphaned descriptions of topics that were not purged.
func liveTopics(r remote.Reader, orphans []adminapi.Orphan) (names []string, _ error) {
	tried := map[catalog.ID]bool{}
	for _, o := range orphans {
		id := buckets.PartitionOf(o.Name).Topic
		if o.Topic != "" || tried[id] || !strings.HasPrefix(o.Name, remote.Topics) {
			continue
		}
		tried[id] = true
		switch t, err := ReadTopic(r, id); {
		case remote.Unreadable(err):
		case err != nil:
			return nil, err
		case !t.Purged:
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (s *Service) serveOrphans(c *core.Request, q *adminapi.RemoteOrphansRequest) (*Report, error) {
	return s.pollJob(c, q.Job, func(r *Report) error {
		all, _, err := s.findOrphans()
		if err != nil {
			return err
		}
		r.Orphans = &adminapi.RemoteOrphans{Fingerprint: buckets.Fingerprint(all)}
		for i, o := range all {
			if o.LiveTopics, err = liveTopics(s.buckets.All[i].Client, o.Objects); err != nil {
				return err
			}
			r.Orphans.Buckets = append(r.Orphans.Buckets, o.BucketOrphans)
		}
		if q.Delete == "" {
			return nil
		}
		if q.Delete != r.Orphans.Fingerprint {
			return errOtherOrphans
		}
		for _, o := range all {
			if err := o.Delete(); err != nil {
				return err
			}
		}
		r.Orphans.DeleteAfter = s.broker.Host.Clock.Wall().Add(s.buckets.Grace()).UTC()
		return nil
	})
}
