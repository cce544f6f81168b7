package commit

import (
	"errors"
	"time"
)

// Maintenance selects the jobs of Maintain.
type Maintenance struct {
	// Merge enables the merging of small data files, which holds about MergeMemory bytes. A merged file has up to a
	// quarter of that size.
	Merge       bool
	MergeMemory int64
	// Retention is how long a snapshot stays after the next one was committed. If negative, none expires.
	Retention time.Duration
}

// Work is what Maintain has done.
type Work struct {
	// Merged counts replaced data files, Expired snapshots, and Deleted objects.
	Merged, Expired, Deleted int
	// More means that a commit succeeded, and that another call with a new State may find more to do.
	More bool
}

// Maintain deletes obsolete objects and makes at most one commit. It sends no request for an unchanged table until a
// job is due. A job that fails before its commit does not stop the others, so Work is valid with an error.
func (t *Table) Maintain(s *State, m Maintenance) (Work, error) {
	var work Work
	if s.used {
		return work, errUsed
	}
	failures := t.removeFailed(s, &work)
	for _, job := range []func() error{
		func() error { return t.restatePosition(s) },
		func() error { return t.collect(s, &work) },
		func() error { return t.expire(s, m.Retention, &work) },
		func() error { return t.merge(s, m, &work) },
	} {
		err := job()
		failures = errors.Join(failures, err)
		if s.used {
			work.More = err == nil
			break
		}
	}
	return work, failures
}

// restatePosition follows another engine's snapshot with one that has the position. Otherwise repeated rewrites and
// expiries of an idle table would remove all evidence of it.
func (t *Table) restatePosition(s *State) error {
	if head, exists := s.Metadata.Head(); !exists || hasPosition(head) {
		return nil
	}
	return t.addSnapshot(s, "append", (*draft).inherit)
}
