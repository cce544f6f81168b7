package store

import (
	"millrace/node/host"
	"millrace/node/store/internal/cleaning"
)

// Package cleaning describes these types.
type (
	CompactionOptions  = cleaning.CompactionOptions
	CompactionCounters = cleaning.Counters
	CompactionStatus   = cleaning.Status
	StuckCompaction    = cleaning.StuckCompaction
	SourceCompaction   = cleaning.SourceCompaction
	DeletionPolicy     = cleaning.DeletionPolicy
	Held               = cleaning.Held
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
		RetentionHold: s.o.RetentionHold,
	}
	policies := cleaning.NewPolicies(o)
	return policies, cleaning.NewRetention(o, policies), cleaning.NewCleaner(o, policies)
}

// ConfirmClusterConfigs reports whether the local metadata is now confirmed to have every change that was acknowledged
// before the call, and its broker configs may delete data.
func (s *Set) ConfirmClusterConfigs() bool {
	policy, err := s.Policies.Confirm()
	return err == nil && policy.CoversCluster()
}
