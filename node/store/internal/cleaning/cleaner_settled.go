package cleaning

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// settledTimeout limits the call that asks another replica how far it is compacted.
const settledTimeout = 3 * time.Second

// safeOffset returns the offset below which expired tombstones may be removed: no other replica still has a record that
// they delete, or must still show them to consumers. It returns 0 if that is unknown.
//
// The condition must hold for all replicas at one instant. So each is asked twice, and the incarnation of its log must
// not change in between (see docs/decisions/0006).
func (c *Cleaner) safeOffset(shard *shard.Shard, id partition.ID) int64 {
	safe, incarnations := int64(math.MaxInt64), map[int32]int64{}
	for round := range 2 {
		for _, m := range shard.Members() {
			if m.Node == c.o.Self {
				continue
			}
			settled, incarnation, err := c.askSettled(shard, id, m.Node)
			if err != nil || (round > 0 && incarnations[m.Node] != incarnation) {
				return 0
			}
			safe, incarnations[m.Node] = min(safe, settled), incarnation
		}
	}
	return safe
}

// askSettled returns the offset up to which another replica is compacted, and the incarnation of its log, which changes
// whenever earlier responses become invalid.
func (c *Cleaner) askSettled(shard *shard.Shard, id partition.ID, node int32) (settled, incarnation int64, err error) {
	if node < 0 {
		return 0, 0, errors.New("the replica is unreachable")
	}
	w := peercall.SegmentRequest{Shard: shard.ID(), ID: id}
	b, err := c.o.Peers.Call(node, peercall.Settled, w.Encode(), c.o.Peers.Deadline(settledTimeout))
	if err != nil {
		return 0, 0, err
	}
	defer b.Release()
	response, err := peercall.ReadFillResponse(b.Bytes())
	if err != nil {
		return 0, 0, err
	}
	f := peercall.FieldsOf(response)
	settled, incarnation = f.Signed(), f.Signed()
	if f.Done() != nil {
		return 0, 0, fmt.Errorf("malformed response")
	}
	return settled, incarnation, nil
}

// ServeSettled responds to askSettled, in any task. It also queues the partition for compaction, since the peer cannot
// remove tombstones until this replica is compacted.
func (c *Cleaner) ServeSettled(log *partition.Log) []host.Part {
	c.compactionRequests.TryPut(log.ID())
	v := log.View()
	b := binary.AppendVarint([]byte{peercall.FillVersion, peercall.FillOK}, v.Settled(c.o.Node.AgreedWall().UnixMilli()))
	return []host.Part{{Bytes: binary.AppendVarint(b, v.Incarnation())}}
}
