package store

import (
	"encoding/binary"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
)

// callIntact asks a replica of a shard without a quorum how far its partitions are intact. The package comment has the
// format.
const callIntact = callMoves + 5

// IntactBelow returns, for each partition of a stranded shard, the offset below which its best replica has every
// acknowledged record. It returns nil if that replica cannot be asked.
//
// The offset is the replica's high watermark, not the end of its log. The entries in between are kept, but it does not
// know that they were committed, and a later leader may have acknowledged other records at their offsets.
func (s *Set) IntactBelow(at *Judged, deadline host.Instant) []int64 {
	if at.BestNode() < 0 || (at.BestNode() != s.o.Node && s.Catalog().Level() < level.Six) {
		return nil
	}
	response, err := s.callAny(at.BestNode(), callIntact, binary.AppendUvarint([]byte{messageVersion}, at.Shard), deadline)
	if err != nil {
		return nil
	}
	defer response.Release()
	f := fieldsOf(response.Bytes())
	if f.Byte() != messageVersion {
		return nil
	}
	known := map[catalog.PartitionID]int64{}
	for n := f.Count(18); n > 0; n-- {
		id := catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}
		known[id] = f.Signed()
	}
	if f.done() != nil {
		return nil
	}
	offsets := make([]int64, len(at.Partitions))
	for i, id := range at.Partitions {
		offsets[i] = known[id] // 0 if the replica does not have the partition
	}
	return offsets
}

func (h handler) serveIntact(request []byte) ([]byte, error) {
	f := fieldsOf(request)
	if f.Byte() != messageVersion {
		return nil, errMalformed
	}
	number := f.Unsigned()
	if err := f.done(); err != nil {
		return nil, err
	}
	local, runs := h.set.shards.Load().Get(ordered.Int(number))
	if !runs {
		return nil, errNotHere
	}
	var list []byte
	count := uint64(0)
	for id, place := range local.Places() {
		view := place.Log.View()
		intact := view.End
		if !view.Whole {
			intact = view.LogStart
		}
		list = append(list, id.Topic[:]...)
		list = binary.AppendVarint(binary.AppendVarint(list, int64(id.Index)), intact)
		count++
	}
	return append(binary.AppendUvarint([]byte{messageVersion}, count), list...), nil
}
