package rescue

import (
	"encoding/binary"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/store/internal/peercall"
)

// The states of a replica in the response, besides 0.
const survivorLost, survivorDroppedTail = 1, 2

// MaxGaps limits the incomplete partitions that one response lists.
const MaxGaps = 1000

// ServeSurvivor serves peercall.Survivor.
func (s *Manager) ServeSurvivor(request []byte) ([]byte, error) {
	f := peercall.FieldsOf(request)
	if f.Byte() != peercall.Version {
		return nil, peercall.ErrMalformed
	}
	id := f.Unsigned()
	if err := f.Done(); err != nil {
		return nil, err
	}
	r, hosted := s.localSurvivor(id)
	if !hosted {
		return nil, peercall.ErrNotHere
	}
	return encodeSurvivor(r), nil
}

func encodeSurvivor(r recovery.Survivor) []byte {
	b := binary.AppendUvarint([]byte{peercall.Version}, r.Replica)
	b = binary.AppendUvarint(b, r.Fence)
	state := byte(0)
	if r.Lost {
		state = survivorLost
	} else if r.DroppedTail {
		state = survivorDroppedTail
	}
	b = append(b, state)
	b = binary.AppendUvarint(b, r.Term)
	b = binary.AppendUvarint(b, r.Index)
	gaps := r.Gaps[:min(len(r.Gaps), MaxGaps)]
	b = binary.AppendUvarint(b, uint64(len(gaps)))
	for _, g := range gaps {
		b = append(b, g.ID.Topic[:]...)
		b = binary.AppendVarint(b, int64(g.ID.Index))
		b = binary.AppendVarint(b, g.Offsets)
	}
	return b
}

func decodeSurvivor(b []byte) (r recovery.Survivor, err error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return r, peercall.ErrMalformed
	}
	var state byte
	r.Replica, r.Fence, state, r.Term, r.Index = f.Unsigned(), f.Unsigned(), f.Byte(), f.Unsigned(), f.Unsigned()
	r.Lost, r.DroppedTail = state == survivorLost, state == survivorDroppedTail
	for n := f.Count(18); n > 0; n-- {
		id := catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}
		r.Gaps = append(r.Gaps, recovery.Gap{ID: id, Offsets: f.Signed()})
	}
	return r, f.Done()
}

// AskSurvivors asks members of a shard to describe their replicas. It omits those that do not respond.
func (s *Manager) AskSurvivors(
	id uint64, members []catalog.Member, deadline host.Instant,
) (survivors []recovery.Survivor) {
	request := binary.AppendUvarint([]byte{peercall.Version}, id)
	for _, m := range members {
		response, err := s.Peers.Call(m.Node, peercall.Survivor, request, deadline)
		if err != nil {
			continue
		}
		r, err := decodeSurvivor(response.Bytes())
		response.Release()
		if err == nil && r.Replica == m.Replica {
			r.Node = m.Node
			survivors = append(survivors, r)
		}
	}
	return survivors
}
