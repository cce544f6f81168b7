package core

import (
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/store"
)

// LeaderPartition finds a partition by its topic's name and checks the leader epoch that the client knows, -1 for none.
func (v *View) LeaderPartition(image *catalog.Image, topic string, index, knownEpoch int32) (store.Partition, wire.ErrorCode) {
	t, ok := image.Topic(topic)
	if !ok {
		return store.Partition{}, wire.ErrUnknownTopicOrPartition
	}
	at, code := v.Lookup(t.ID, index)
	if code == wire.ErrNone {
		code = CheckEpoch(knownEpoch, at.LeaderEpoch)
	}
	if code == wire.ErrUnknownTopicId { // the request does not name ids
		code = wire.ErrUnknownTopicOrPartition
	}
	return at, code
}

// CheckEpoch compares the leader epoch that a client knows, -1 for none, with the partition's.
func CheckEpoch(known, current int32) wire.ErrorCode {
	switch {
	case known >= 0 && known < current:
		return wire.ErrFencedLeaderEpoch
	case known > current:
		return wire.ErrUnknownLeaderEpoch
	}
	return wire.ErrNone
}
