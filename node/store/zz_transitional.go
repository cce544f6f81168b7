package store

import (
	"millrace/net/peer"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

// Alone calls [Set.Alone].
func Alone(s *Set) bool {
	return s.Alone()
}

// PeerList calls [Set.PeerList].
func PeerList(s *Set) []peer.Address {
	return s.PeerList()
}

// VotingNodes calls [Set.VotingNodes].
func VotingNodes(s *Set) []int32 {
	return s.VotingNodes()
}

// PeerAddress calls [Set.PeerAddress].
func PeerAddress(s *Set) string {
	return s.PeerAddress()
}

// CopyIn calls [Set.CopyIn].
func CopyIn(s *Set, shard uint64, id partition.ID) (Copy, bool) {
	return s.CopyIn(shard, id)
}

// ChangeIf calls [Set.ChangeIf].
func ChangeIf(s *Set, c catalog.Command, allowed func(*catalog.Image) bool, deadline host.Instant) catalog.Result {
	return s.ChangeIf(c, allowed, deadline)
}

// Newest calls [Set.Newest].
func Newest(s *Set) *catalog.Image {
	return s.Newest()
}

// Look calls [Set.Look].
func Look(s *Set, in uint64, id partition.ID) (place *shard.Place, leads bool) {
	return s.Look(in, id)
}

// FindStranded calls [Set.FindStranded].
func FindStranded(s *Set, lost []int32, deadline host.Instant) []Stranded {
	return s.FindStranded(lost, deadline)
}

// AcceptLoss calls [Set.AcceptLoss].
func AcceptLoss(s *Set, shard uint64, allows catalog.Loss, who string) catalog.Command {
	return s.AcceptLoss(shard, allows, who)
}

// Register calls [Set.Register].
func Register(s *Set, c catalog.RegisterBroker) error {
	return s.Register(c)
}

// LeftOf calls [Set.LeftOf].
func LeftOf(s *Set, id catalog.PartitionID) (missing bool, end *int64) {
	return s.LeftOf(id)
}

// SetVoter calls [Set.SetVoter].
func SetVoter(s *Set, node int32, directory catalog.ID, vote bool, deadline host.Instant) (wire.ErrorCode, string) {
	return s.SetVoter(node, directory, vote, deadline)
}

// SpareVote calls [Set.SpareVote].
func SpareVote(s *Set, node int32, deadline host.Instant) string {
	return s.SpareVote(node, deadline)
}

// AwaitVotes calls [Set.AwaitVotes].
func AwaitVotes(s *Set, deadline host.Instant) string {
	return s.AwaitVotes(deadline)
}
