package rescue

import (
	"encoding/binary"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

// withHoles ends a request of peercall.Intact.
const withHoles = 1

// Intact says which acknowledged records of a partition a replica has.
type Intact struct {
	// Below is the offset below which it has all.
	Below int64
	// Holes are what it lacks below End.
	Holes []partition.OffsetRange
	// End is the replica's high watermark, not the end of its log. The entries in between are kept, but it does not
	// know that they were committed, and a later leader may have acknowledged other records at their offsets.
	End int64
}

// IntactOffsets describes partitions of a stranded shard on a node's replica. It returns nil if that cannot be asked.
func (s *Manager) IntactOffsets(node int32, shard uint64, ids []catalog.PartitionID, deadline host.Instant) []Intact {
	if node < 0 {
		return nil
	}
	request := append(binary.AppendUvarint([]byte{peercall.Version}, shard), withHoles)
	response, err := s.Peers.Call(node, peercall.Intact, request, deadline)
	if err != nil {
		return nil
	}
	defer response.Release()
	f := peercall.FieldsOf(response.Bytes())
	if f.Byte() != peercall.Version {
		return nil
	}
	known := map[catalog.PartitionID]Intact{}
	for n := f.Count(18); n > 0; n-- {
		id := catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}
		intact := Intact{Below: f.Signed()}
		intact.End = f.Signed()
		for holes := f.Count(2); holes > 0; holes-- {
			intact.Holes = append(intact.Holes, partition.OffsetRange{Start: f.Signed(), End: f.Signed()})
		}
		known[id] = intact
	}
	if f.Done() != nil {
		return nil
	}
	all := make([]Intact, len(ids))
	for i, id := range ids {
		all[i] = known[id] // nothing is intact if the replica does not have the partition
	}
	return all
}

// ServeIntact serves peercall.Intact.
func (s *Manager) ServeIntact(request []byte) ([]byte, error) {
	f := peercall.FieldsOf(request)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	number := f.Unsigned()
	if f.Byte() != withHoles {
		return nil, peercall.ErrMalformed
	}
	if err := f.Done(); err != nil {
		return nil, err
	}
	local, runs := s.Shards.Load().Get(ordered.Int(number))
	if !runs {
		return nil, peercall.ErrNotHere
	}
	var list []byte
	count := uint64(0)
	for id, place := range local.Places() {
		list = binary.AppendVarint(append(list, id.Topic[:]...), int64(id.Index))
		list = appendIntact(list, place.Log.View())
		count++
	}
	return append(binary.AppendUvarint([]byte{peercall.Version}, count), list...), nil
}

func appendIntact(b []byte, view *partition.View) []byte {
	below, holes := view.End, view.Holes()
	if len(holes) > 0 {
		below = holes[0].Start
	}
	b = binary.AppendVarint(b, below)
	b = binary.AppendUvarint(binary.AppendVarint(b, view.End), uint64(len(holes)))
	for _, hole := range holes {
		b = binary.AppendVarint(binary.AppendVarint(b, hole.Start), hole.End)
	}
	return b
}
