package backup

import (
	"fmt"
	"math"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/buckets"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// backupPolicy is what the configs demand of backups. A zero duration demands nothing.
type backupPolicy struct {
	interval, maxAge time.Duration
	// readOnly means that the cluster cannot make backups.
	readOnly bool
	// outdated is why the last complete backup no longer describes the cluster, or "".
	outdated string
}

func (s *Service) policy(image *catalog.Image) backupPolicy {
	l := s.broker.Layers(image)
	p := backupPolicy{interval: l.Duration(config.BackupInterval), maxAge: l.Duration(config.BackupMaxAge), readOnly: s.buckets.ReadOnly()}
	if p.maxAge == 0 && p.interval > 0 {
		p.maxAge = max(2*min(p.interval, math.MaxInt64/2), 10*time.Second)
	}
	if p.maxAge > 0 && s.bucket != nil {
		p.outdated = s.outdated(image)
	}
	return p
}

// outdated returns what has happened since the last complete backup that may have replaced records in it, or "".
func (s *Service) outdated(image *catalog.Image) string {
	since := s.bucket.BackedUpAt(image)
	if s.bucket.ClaimedAt(image) > since {
		return "the bucket was claimed"
	}
	if image.Document(catalog.RemoteLoss, new(string)) > since {
		return "partitions were recovered with a possible loss"
	}
	for id, x := range image.Imports.All {
		t, ok := image.StoredTopic(id)
		if ok && mayBeTruncated(x, t, since) {
			return "a mirror may have truncated " + t.Name
		}
	}
	return ""
}

// mayBeTruncated reports whether a mirror may have truncated a topic after an index of the cluster metadata. A truncation
// is a reassignment, and the end of a mirror discards whether it was allowed to truncate.
func mayBeTruncated(x *catalog.Import, t *catalog.Topic, since uint64) bool {
	endedSince := !x.Active && x.Kind == catalog.Mirrored && x.Number > since
	if !x.MayTruncate && !endedSince {
		return false
	}
	return slices.ContainsFunc(t.Partitions, func(p *catalog.Partition) bool { return p.Moved > since && p.Moved != catalog.Recovered })
}

// overdue returns why the cluster lacks a backup as recent as its configs demand, or "".
func (s *Service) overdue(image *catalog.Image) string {
	p := s.policy(image)
	switch {
	case p.maxAge == 0:
		return ""
	case s.bucket == nil:
		return "backups are configured, but neither remote.storage.url nor backup.storage.url is set"
	}
	state := s.bucket.Backups(image)
	return p.overdue(&state, s.broker.Host.Clock.Wall())
}

func (p backupPolicy) overdue(state *buckets.Backups, now time.Time) string {
	var text string
	switch {
	case state.Time.IsZero():
		timely := state.Attempt.IsZero() || now.Sub(state.Attempt) <= p.maxAge
		if p.interval > 0 && !p.readOnly && state.Failure == "" && timely {
			return "" // the first one is about to begin, or running
		}
		text = "there is no complete backup"
	case now.Sub(state.Time) > p.maxAge:
		text = "the last complete backup is from " + state.Time.Format(time.RFC3339)
	case p.outdated != "":
		text = p.outdated + " after the last complete backup"
	default:
		return ""
	}
	if p.readOnly {
		text += "; none can be made with " + config.RemoteReadOnly + "=true"
	}
	if state.Failure != "" {
		text += "; the last attempt: " + state.Failure
	}
	return "a backup is overdue: " + text
}

// unfinishedRestores describes the restores that have begun and not ended.
func unfinishedRestores(image *catalog.Image) (all []string) {
	if buckets.Restoring(image) {
		return []string{"a restore of the cluster is running or unfinished"}
	}
	for id, x := range image.Imports.All {
		if t, ok := image.StoredTopic(id); ok && x.Active && x.Kind == catalog.Restored {
			all = append(all, fmt.Sprintf("a restore of the topic %s is running or unfinished", t.Name))
		}
	}
	return all
}

func pausedTopics(image *catalog.Image) (names []string) {
	for _, t := range image.Topics.All {
		if paused, _ := t.Configs.Get(config.RetentionPaused); paused == "true" {
			names = append(names, t.Name)
		}
	}
	return names
}

func (s *Service) problems(image *catalog.Image) (all []health.Problem) {
	for _, text := range unfinishedRestores(image) {
		all = append(all, health.RestoreUnfinished.Problem(health.Subject{}, text))
	}
	if text := s.overdue(image); text != "" {
		all = append(all, health.BackupOverdue.Problem(health.Subject{}, text))
	}
	if s.bucket != nil {
		if state := s.bucket.Backups(image); slices.Contains(state.Damaged, state.Complete) {
			text := fmt.Sprintf("the last backup, number %d, has missing or corrupt objects", state.Complete)
			all = append(all, health.BackupDamaged.Problem(health.Subject{}, text))
		}
	}
	if names := pausedTopics(image); len(names) > 0 {
		all = append(all, health.RetentionPaused.Problem(health.Subject{}, "retention is paused for: "+summarize(names)))
	}
	if names := image.UnreviewedNames(); len(names) > 0 {
		slices.Sort(names)
		text := "the recovered configs may be outdated, so retention and compaction are paused for: " + summarize(names)
		all = append(all, health.RetentionPaused.Problem(health.Subject{}, text))
	}
	return all
}

func (s *Service) metrics(*store.Overview) []core.Metric {
	var m core.Families
	var (
		last     = m.Add("millrace_backup_timestamp_seconds", core.MetricGauge, "When the last complete backup began; 0 if backups were attempted and none is complete.")
		overdue  = m.Add("millrace_backup_overdue", core.MetricGauge, "1 while the last complete backup is older than backup.max.age.ms.")
		restores = m.Add("millrace_restores_unfinished", core.MetricGauge, "Restores that are running or were interrupted.")
		paused   = m.Add("millrace_retention_paused_topics", core.MetricGauge,
			"Topics with millrace.retention.paused=true, or paused by a recovery of the metadata.")
	)
	image := s.broker.Store.Catalog()
	if s.overdue(image) != "" {
		overdue.Sample(1)
	} else if s.bucket != nil {
		overdue.Sample(0)
	}
	names := append(pausedTopics(image), image.UnreviewedNames()...)
	slices.Sort(names)
	if n := len(slices.Compact(names)); n > 0 || s.bucket != nil {
		paused.Sample(float64(n))
	}
	if s.bucket == nil {
		return m.List()
	}
	restores.Sample(float64(len(unfinishedRestores(image))))
	if state := s.bucket.Backups(image); !state.Time.IsZero() {
		last.Sample(float64(state.Time.Unix()))
	} else if !state.Attempt.IsZero() || state.Failure != "" {
		last.Sample(0)
	}
	return m.List()
}
