package store

import (
	"time"

	"millrace/node/host"
	"millrace/node/store/internal/cleaning"
	"millrace/partition"
)

// Package cleaning describes these types.
type (
	CompactionOptions  = cleaning.CompactionOptions
	CompactionCounters = cleaning.Counters
	CompactionStatus   = cleaning.Status
	StuckCompaction    = cleaning.StuckCompaction
	SourceCompaction   = cleaning.SourceCompaction
	DeletionPolicy     = cleaning.DeletionPolicy
)

// ErrPolicyUnconfirmed means that a deletion must wait, because the local configs may be outdated.
var ErrPolicyUnconfirmed = cleaning.ErrPolicyUnconfirmed

// cleaningNode implements cleaning.Node.
type cleaningNode struct{ *Set }

func (s cleaningNode) AwaitClock() bool      { return s.awaitClock() }
func (s cleaningNode) TakeCheckpoint() error { return s.checkpointer.take(host.Never) }
func (s cleaningNode) RequestCheckpoint()    { s.checkpointer.request() }
func (s cleaningNode) ExpireProducers()      { s.expireProducers() }

func (s cleaningNode) AnyDiskFull() bool {
	if s.leadership == nil {
		return false
	}
	for _, b := range s.Catalog().Brokers.All {
		if s.leadership.full(b.Node) {
			return true
		}
	}
	return false
}

func newCleaning(s *Set) (*cleaning.Policies, *cleaning.Retention, *cleaning.Cleaner) {
	o := &cleaning.Options{
		Node: cleaningNode{s}, Self: s.o.Node, Host: s.host, Tasks: s.tasks, Peers: s.peers, Shards: s.shards,
		Partitions: s.partitions, Space: s.space, Settings: s.o.Settings, Cleaning: s.o.Cleaning,
		SourceCompaction: s.o.SourceCompaction, RetentionEvery: s.o.RetentionEvery, ReserveHigh: s.o.ReserveHigh,
	}
	policies := cleaning.NewPolicies(o)
	return policies, cleaning.NewRetention(o, policies), cleaning.NewCleaner(o, policies)
}

// CompactionCounters returns the compaction counters.
func (s *Set) CompactionCounters() CompactionCounters { return s.cleaner.Counters() }

// StuckCompactions returns the stuck partitions as of the start of the cleaner's last round.
func (s *Set) StuckCompactions() []StuckCompaction { return s.cleaner.Stuck() }

// CompactionStatus is cleaning.Cleaner.Status.
func (s *Set) CompactionStatus() CompactionStatus { return s.cleaner.Status() }

// CompactionBacklog is cleaning.Cleaner.Backlog.
func (s *Set) CompactionBacklog(id partition.ID) (partition.CompactionBacklog, bool) {
	return s.cleaner.Backlog(id)
}

// EnforceLocalRetention deletes the segments that are in the object store and past their local retention.
func (s *Set) EnforceLocalRetention() { s.retention.EnforceLocal() }

// SpaceLow reports whether the data volume is too full to keep expired records for tables.
func (s *Set) SpaceLow() bool { return s.retention.SpaceLow() }

// LocalPolicy returns the policy of the local metadata. It may be outdated, so it only serves to choose records.
func (s *Set) LocalPolicy() DeletionPolicy { return s.policies.Local() }

// ConfirmPolicy is cleaning.Policies.Confirm.
func (s *Set) ConfirmPolicy() (DeletionPolicy, error) { return s.policies.Confirm() }

// DeletionsDelay returns for how long deletions have been waiting for a controller, or 0 if none waits.
func (s *Set) DeletionsDelay() time.Duration { return s.policies.Delay() }

// ConfirmClusterConfigs reports whether the local metadata is now confirmed to have every change that was acknowledged
// before the call, and its broker configs may delete data.
func (s *Set) ConfirmClusterConfigs() bool {
	policy, err := s.ConfirmPolicy()
	return err == nil && policy.CoversCluster()
}
