package commit

import (
	"errors"
	"time"

	"millrace/node/internal/copyguard"
)

// Maintenance selects the jobs of Maintain.
type Maintenance struct {
	// Merge enables the merging of small data files, which holds about MergeMemory bytes more than an empty writer. A
	// merged file has up to a quarter of that size.
	Merge       bool
	MergeMemory int64
	// Retention is how long a snapshot stays after the next one was committed. If negative, none expires.
	Retention time.Duration
	// RowRetention is the age at which rows expire, or nil.
	RowRetention *time.Duration
	// Grace keeps the snapshots that the table had at the first Load.
	Grace copyguard.Grace
	// Confirm, if not nil, is called once snapshots or rows have been chosen to expire. They stay unless it reports
	// that both retentions still apply.
	Confirm func() bool
}

func (m Maintenance) confirmed() bool { return m.Confirm == nil || m.Confirm() }

// Work is what Maintain has done.
type Work struct {
	// Merged counts replaced data files, Expired snapshots, and Deleted objects.
	Merged, Expired, Deleted int
	// Aged counts the data files whose rows have expired.
	Aged int
	// ExpiredEarly means that the limits on metadata made a snapshot expire within its retention.
	ExpiredEarly bool
	// More means that a commit succeeded, and that another call with a new State may find more to do.
	More bool
}

// Maintain deletes obsolete objects and makes at most one commit. It sends no request for an unchanged table until a
// job is due. A job that fails does not stop the others, so Work is valid with an error.
func (t *Table) Maintain(s *State, m Maintenance) (Work, error) {
	var work Work
	if s.used {
		return work, errUsed
	}
	failures := t.removeFailed(s, &work)
	if head, exists := s.Metadata.Head(); exists && !hasPosition(head) {
		// Otherwise repeated rewrites and expiries of an idle table would remove all evidence of its position.
		err := t.addSnapshot(s, "append", (*draft).inherit)
		work.More = err == nil
		return work, errors.Join(failures, err)
	}
	jobs := []func() error{
		func() error { return t.collect(s, &work) },
		func() error { return t.expire(s, m, &work) },
		func() error { return t.merge(s, m, &work) },
	}
	if m.RowRetention != nil {
		jobs = append(jobs, func() error { return t.expireRows(s, m, &work) })
	}
	for i := range jobs {
		job := (t.firstJob + i) % len(jobs)
		err := jobs[job]()
		failures = errors.Join(failures, err)
		if s.used {
			// Jobs take turns, so that one whose commits the catalog refuses does not stop the others.
			work.More, t.firstJob = err == nil, job+1
			break
		}
	}
	return work, failures
}
