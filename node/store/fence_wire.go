package store

import (
	"encoding/binary"

	"millrace/node/catalog"
	"millrace/node/host"
)

// callRemnant asks a member of a shard without a majority what it has of it. Its format is drawn in the package comment.
const callRemnant = callMoves + 4

// mostGaps bounds the partitions of which an answer tells what they lack.
const mostGaps = 1000

func (h handler) serveRemnant(request []byte) ([]byte, error) {
	f := fieldsOf(request)
	if f.Byte() != noteVersion {
		return nil, errNote
	}
	id := f.Unsigned()
	if err := f.done(); err != nil {
		return nil, err
	}
	r, here := h.set.remnant(id)
	if !here {
		return nil, errNotHere
	}
	return r.encode(), nil
}

func (r *remnant) encode() []byte {
	b := binary.AppendUvarint([]byte{noteVersion}, r.replica)
	b = binary.AppendUvarint(b, r.fence)
	lost := byte(0)
	if r.lost {
		lost = 1
	}
	b = append(b, lost)
	b = binary.AppendUvarint(b, r.term)
	b = binary.AppendUvarint(b, r.index)
	gaps := r.gaps[:min(len(r.gaps), mostGaps)]
	b = binary.AppendUvarint(b, uint64(len(gaps)))
	for _, g := range gaps {
		b = append(b, g.id.Topic[:]...)
		b = binary.AppendVarint(b, int64(g.id.Index))
		b = binary.AppendVarint(b, g.offsets)
	}
	return b
}

func decodeRemnant(b []byte) (r remnant, err error) {
	f := fieldsOf(b)
	if f.Byte() != noteVersion {
		return r, errNote
	}
	r.replica, r.fence, r.lost, r.term, r.index = f.Unsigned(), f.Unsigned(), f.Byte() == 1, f.Unsigned(), f.Unsigned()
	for n := f.Count(18); n > 0; n-- {
		r.gaps = append(r.gaps, gap{catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}, f.Signed()})
	}
	return r, f.done()
}

// remnants asks members of a shard what they have of it. all says that everybody has answered.
func (s *Set) remnants(id uint64, members []catalog.Member, deadline host.Instant) (left []remnant, all bool) {
	request := binary.AppendUvarint([]byte{noteVersion}, id)
	for _, m := range members {
		answer, err := s.callAny(m.Node, callRemnant, request, deadline)
		if err != nil {
			continue
		}
		r, err := decodeRemnant(answer.Bytes())
		answer.Release()
		if err == nil && r.replica == m.Replica {
			r.node = m.Node
			left = append(left, r)
		}
	}
	return left, len(left) == len(members)
}
