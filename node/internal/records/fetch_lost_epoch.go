package records

import (
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/store"
	"millrace/partition"
)

// Leader epochs that the cluster has lost.
//
// A client's leader epoch is usually higher than a replica's only until that replica learns of an election, so clients retry
// UNKNOWN_LEADER_EPOCH without telling the application. After a return to a snapshot the higher epoch is gone, and Java and librdkafka
// ignore metadata with a lower one. They would wait in silence until new elections reach their epoch, and then continue at an offset of
// the lost history. Such a fetch therefore gets an error that clients pass to the application.

// lostEpochDelay is how long a connection gets Kafka's retriable error for the same epoch. It leaves time for the clients that accept a
// lower epoch, as franz-go does, and for those that find that the topic was created again.
const lostEpochDelay = 30 * time.Second

// unknownEpoch is a leader epoch that a connection has fetched with, although the partition had not reached it.
type unknownEpoch struct {
	epoch int32
	since host.Instant
}

// unknownEpochError returns the error for a client whose leader epoch is higher than that of the local replica.
func (f *fetchRun) unknownEpochError(item *fetchItem, at store.Partition) wire.ErrorCode {
	k, epoch := f.service.clients.Of(f.req.Client), item.want.leaderEpoch
	first, seen := k.unknownEpochs[at.ID]
	if !seen || first.epoch != epoch {
		if k.unknownEpochs == nil {
			k.unknownEpochs = map[partition.ID]unknownEpoch{}
		}
		k.unknownEpochs[at.ID] = unknownEpoch{epoch, f.req.Now()}
		return wire.ErrUnknownLeaderEpoch
	}
	if f.req.Now().Sub(first.since) < lostEpochDelay {
		return wire.ErrUnknownLeaderEpoch
	}

	// The replica may be cut off. Only a ReadIndex proves that no other has a higher epoch.
	f.barrier.Add(at.Shard)
	f.req.AwaitBarrier(f.barrier, f.req.Arrived.Add(f.req.Broker.ReadIndexTimeout()))
	if !f.barrier.Passed(at.Shard) {
		return wire.ErrUnknownLeaderEpoch
	}
	current, code := f.broker.Cluster.Follow(item.topic.ID, item.want.index)
	if code != wire.ErrNone || current.Shard != at.Shard || current.LeaderEpoch >= epoch || !acceptsRecords(current) {
		return wire.ErrUnknownLeaderEpoch
	}
	f.service.warnings.Warn("a consumer has a leader epoch that the partition has not reached; restart the consumer",
		"topic", item.topic.Name, "partition", item.want.index, "consumer_epoch", epoch, "leader_epoch", current.LeaderEpoch,
		"client_id", f.req.ClientID, "remote", f.req.Connection.RemoteAddr)
	return wire.ErrInvalidRequest
}
