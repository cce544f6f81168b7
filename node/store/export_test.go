package store

import (
	"time"

	"millrace/internal/storage/diskwatch"
	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
)

// This file gives the scenarios, which are in package store_test, the internals that they need.

const (
	AnnounceEvery    = announceEvery
	MaxBatchCommands = maxBatchCommands
	OneWayWarning    = oneWayWarning
	RejectionGrace   = rejectionGrace
	RepeatAddress    = repeatAddress
)

var CheckRemovalAfterRestart = checkRemovalAfterRestart

func (s *Set) AllQuiesced() bool                   { return allQuiesced(s.shards.Load()) }
func (s *Set) CatalogShard() *shard.Shard          { return s.catalog }
func (s *Set) DiskTracker() *diskwatch.Tracker     { return s.disk.Tracker() }
func (s *Set) FollowsRecovery() bool               { return s.cluster.gate.followed != nil }
func (s *Set) KnowsFull(node int32) bool           { return s.leadership.full(node) }
func (s *Set) Linked(node int32) bool              { return s.cluster.linked(node) }
func (s *Set) AddressRepeats(node int32) int       { return s.cluster.addressRepeats[node] }
func (s *Set) NextBatch(all []Proposal) []Proposal { return s.nextBatch(all) }
func (s *Set) OwnQuorum() (Quorum, wire.ErrorCode) { return s.ownQuorum() }
func (s *Set) StallTimeout() time.Duration         { return s.o.StallTimeout }
func (s *Set) UnpublishedCatalog() *catalog.Image  { return s.metadata.image }

// ShutDown stops the node without a checkpoint.
func (s *Set) ShutDown() error { return s.shutDown() }

// StopCheckpoints ends the checkpointer, so that the WAL fills.
func (s *Set) StopCheckpoints() { s.checkpointer.requests.Close() }

// HearRefusal acts as if a peer had refused this node's link.
func (s *Set) HearRefusal(r peer.Refusal) { handler{s}.Refused(r) }

// HearEmptyReport acts as if a node had announced no leadership and no full disk.
func (s *Set) HearEmptyReport(from int32) { s.cluster.inbox.Post(leaderReport{from: from}) }

// DivergeView removes a node from this node's copy of the view, under a version that the source does not have.
func (s *Set) DivergeView(node int32) { s.cluster.inbox.Post(divergeView(node)) }

type divergeView int32

func (d divergeView) handle(c *cluster) {
	s := &c.subscription
	(&viewUpdate{from: s.source, base: s.version, version: 1 << 40, brokers: []brokerUpdate{{node: int32(d)}}}).handle(c)
}
