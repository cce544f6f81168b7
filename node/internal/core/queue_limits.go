package core

import (
	"cmp"

	"millrace/node/shard"
	"millrace/node/store"
)

// This file sizes the two queues that must grow with a large machine (docs/decisions/0104). Both are empty at rest.
// Their shares of the memory are small, because brokers in separate processes do not know of each other.

const (
	defaultSegmentQueue = 32 << 20
	// segmentQueuePerCore keeps the default on up to four cores, which cannot fill more.
	segmentQueuePerCore = 8 << 20
	defaultPeerQueue    = 64 << 20
	// A peer's queue grows to at most 1/peerQueueShare of the memory.
	peerQueueShare = 32
)

// growQueues raises the limits of the queues, after limitStore has set them. It never lowers one.
func (s *Settings) growQueues(o *store.Options, lanes int) {
	c := s.Config
	if c.Memory == 0 {
		grown := min(BudgetsFor(c.MachineMemory).segmentQueue, int64(c.Cores)*segmentQueuePerCore)
		if grown > defaultSegmentQueue {
			o.Partitions.QueueBytes = grown
		}
	}
	// A full queue drops appends, which Raft then sends again and again while the link stalls.
	windows := int64(lanes) * shard.MaxUnacknowledgedBytes(o.EntryBytes)
	grown := int(min(windows, cmp.Or(c.Memory, c.MachineMemory)/peerQueueShare))
	if grown > cmp.Or(o.PeerQueueBytes, defaultPeerQueue) {
		o.PeerQueueBytes = grown
	}
}
