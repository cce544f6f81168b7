package backup

import (
	"cmp"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
)

// retryAfter is the longest pause between a scheduled backup that has failed and the next attempt.
const retryAfter = 5 * time.Minute

// schedule is the active controller's task that makes a backup every backup.interval.ms.
func (s *Service) schedule() {
	clock := s.broker.Host.Clock
	for notBefore := clock.Now(); s.tasks.Sleep(s.buckets.Interval()); {
		image := s.broker.Store.Catalog()
		policy := s.policy(image)
		usable := !buckets.Restoring(image) && s.bucket.Status().Err == nil
		if policy.interval == 0 || !usable || !s.broker.IsController() {
			continue
		}
		state := s.bucket.Backups(image)
		if clock.Now() < notBefore || !policy.isDue(&state, clock.Wall()) {
			continue
		}
		report := s.direct("", func(r *run) error { return r.backUp(new(adminapi.BackupRequest)) })
		switch err := report.Err(); {
		case err == nil:
			s.broker.Host.Log.Info("a scheduled backup is complete", "backup", report.Number)
		case !s.tasks.Stopped():
			s.broker.Host.Log.Warn("a scheduled backup has failed", "reason", err)
			notBefore = clock.Now().Add(min(policy.interval, retryAfter))
			s.buckets.Warn(s.bucket.UpdateBackups(func(_ *catalog.Image, state *buckets.Backups) error {
				state.Failure = err.Error()
				return nil
			}))
		}
	}
}

// isDue reports whether the schedule begins a backup now.
func (p backupPolicy) isDue(state *buckets.Backups, now time.Time) bool {
	switch {
	case state.Running != nil:
		return false
	case len(state.Unfinished) > 0:
		return true
	}
	// The absolute value keeps a clock that was far ahead once from stopping all backups.
	age := now.Sub(cmp.Or(state.Attempt, state.Time)).Abs()
	if state.Failure != "" { // also of a partial backup
		return age >= min(p.interval, retryAfter)
	}
	cancelled := state.Cancelled > 0 && state.Cancelled == state.Begun
	return age >= p.interval || (p.outdated != "" && !cancelled)
}
