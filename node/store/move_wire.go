package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// The reassignment calls. The package comment has their formats.
const (
	callSource   = callMoves     // starts or seals moves in the source shard, and returns manifests
	callProgress = callMoves + 1 // asks a destination replica whether its copies are complete
	callTail     = callMoves + 2 // reads the newest batches of a partition from the source shard
	callMoving   = callMoves + 3 // lists a partition's segment files in the source shard

	// maxMoveQueries limits the partitions of one call, because the response contains the producer state of each.
	maxMoveQueries = 64
	// maxSealsBytes is the response size at which no further manifest is added. The mover requests the remaining ones
	// later.
	maxSealsBytes = 8 << 20
	// moveCallTimeout limits a reassignment call. moveEntryTimeout limits the wait for a shard to apply a move's Raft
	// entries.
	moveCallTimeout  = 2 * time.Second
	moveEntryTimeout = time.Second
)

// errNotReady means that a step of a move must be retried later, for example because a shard's leader has changed.
var errNotReady = errors.New("the other shard is not ready")

// moveQuery names a partition and its move number in a callSource or callProgress request.
type moveQuery struct {
	catalog.Numbered
	// seal asks the source shard to stop accepting writes to the partition.
	seal bool
}

func partitionOf(id catalog.PartitionID) partition.ID {
	return partition.ID{Topic: id.Topic, Index: id.Index}
}

func catalogID(id partition.ID) catalog.PartitionID {
	return catalog.PartitionID{Topic: id.Topic, Index: id.Index}
}

func encodeMoveQueries(from uint64, all []moveQuery) []byte {
	b := binary.AppendUvarint([]byte{messageVersion}, from)
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, s := range all {
		b = append(b, s.ID.Topic[:]...)
		b = binary.AppendVarint(b, int64(s.ID.Index))
		b = binary.AppendUvarint(b, s.Number)
		flag := byte(0)
		if s.seal {
			flag = 1
		}
		b = append(b, flag)
	}
	return b
}

func decodeMoveQueries(b []byte) (from uint64, all []moveQuery, err error) {
	f := fieldsOf(b)
	if f.Byte() != messageVersion {
		return 0, nil, errMalformed
	}
	from = f.Unsigned()
	n := f.Count(19)
	if n > maxMoveQueries {
		return 0, nil, errMalformed
	}
	for range n {
		s := moveQuery{
			Numbered: catalog.Numbered{ID: catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}, Number: f.Unsigned()},
		}
		s.seal = f.Byte() == 1
		all = append(all, s)
	}
	return from, all, f.done()
}

// serveMove dispatches the calls for reassignment and quorum loss.
func (h handler) serveMove(kind uint8, request []byte) ([]host.Part, func(), error) {
	switch kind {
	case callSource:
		response, err := h.serveSource(request)
		return []host.Part{{Bytes: response}}, nil, err
	case callProgress:
		response, err := h.serveProgress(request)
		return []host.Part{{Bytes: response}}, nil, err
	case callLiveLog:
		response, err := h.serveLiveLog(request)
		return []host.Part{{Bytes: response}}, nil, err
	case callSurplus:
		response, err := h.serveSurplus(request)
		return []host.Part{{Bytes: response}}, nil, err
	case callIntact:
		response, err := h.serveIntact(request)
		return []host.Part{{Bytes: response}}, nil, err
	case callSurvivor:
		response, err := h.serveSurvivor(request)
		return []host.Part{{Bytes: response}}, nil, err
	}
	w, err := decodeSegmentRequest(request)
	if err != nil {
		return nil, nil, err
	}
	leaving, ok := h.set.shards.Load().Get(ordered.Int(w.shard))
	if !ok {
		return fillResponse(fillNotHere), nil, nil
	}
	place, ok := leaving.Held(w.id)
	if !ok || !h.set.servesFiles(leaving, place, uint64(w.generation)) {
		return fillResponse(fillNotHere), nil, nil
	}
	if kind == callMoving {
		files, err := place.Log.Files()
		if err != nil {
			return fillResponse(fillNotHere), nil, nil
		}
		return []host.Part{{Bytes: partition.EncodeSegments([]byte{fillVersion, fillOK}, files, level.Four)}}, nil, nil
	}
	if kind != callTail {
		return nil, nil, fmt.Errorf("%w: %d", ErrUnknownCall, kind)
	}
	r, err := place.Log.Read(w.offset, int(max(1, min(w.bytes, maxRangeBytes))), true)
	if err != nil {
		return fillResponse(fillNotHere), nil, nil
	}
	return append(fillResponse(fillOK), r.Parts...), r.Release, nil
}

// serveSource runs on the leader of a source shard. It marks the requested partitions as Expected, seals them if asked
// to, and returns their manifests. A stale image is harmless: if a move was already cancelled, this shard's mover
// reopens the partition once the image shows that.
func (h handler) serveSource(request []byte) ([]byte, error) {
	s := h.set
	from, all, err := decodeMoveQueries(request)
	if err != nil {
		return nil, err
	}
	leaving, ok := s.shards.Load().Get(ordered.Int(from))
	image, deadline := s.Catalog(), s.host.Clock.Now().Add(moveEntryTimeout)
	if listed, known := image.Shard(from); ok && known && listed.Fence != nil {
		seals, err := s.sealsOfFenced(listed, leaving, all, deadline)
		return encodeSeals(seals, s.Level()), err
	}
	if !ok || !leaving.Status().Serving {
		return nil, errNotReady
	}
	var pending []*shard.Pending
	for _, q := range all {
		id := partitionOf(q.ID)
		m, moving := image.Moves.Get(q.ID)
		place, held := leaving.Held(id)
		sameMove := held && moving && m.Number == q.Number
		switch {
		case !sameMove || (m.From != from && !stray(image, q.ID, from, place)):
		case place.Stage == shard.Open && place.Number < q.Number:
			pending = append(pending, leaving.Expect(id, q.Number, s.o.rollFrom(m)))
			fallthrough
		case place.Stage == shard.Expected && place.Number == q.Number:
			if q.seal {
				pending = append(pending, leaving.Seal(id, q.Number))
			}
		}
	}
	for _, p := range pending {
		if r, ok := awaitUntil(s.tasks, p, deadline); !ok || r.Error != wire.ErrNone {
			return nil, errNotReady
		}
	}
	seals, size := make([]shard.Seal, len(all)), 0
	for i, q := range all {
		if size >= maxSealsBytes {
			break
		}
		asked, ok := leaving.Sealing(partitionOf(q.ID))
		if !ok {
			return nil, errNotReady
		}
		seal, ok := awaitUntil(s.tasks, asked, deadline)
		if !ok || !leaving.Status().Serving {
			return nil, errNotReady
		}
		if seal.Stage != shard.Sealed {
			seal.Manifest.Queues = nil // share group state is needed only in the final manifest
		}
		if seal.Number == q.Number && (seal.Stage == shard.Expected || seal.Stage == shard.Sealed) {
			seals[i], size = seal, size+len(seal.Manifest.Producers)+seal.Manifest.Queues.Size()
		}
	}
	return encodeSeals(seals, s.Level()), nil
}

// encodeSeals encodes the response of callSource. Stage Open, without a manifest, stands for a partition that is not
// leaving or does not fit in the response.
func encodeSeals(seals []shard.Seal, at level.Level) []byte {
	b := binary.AppendUvarint([]byte{messageVersion}, uint64(len(seals)))
	for i := range seals {
		seal := &seals[i]
		if len(b) >= maxSealsBytes {
			seal = &shard.Seal{}
		}
		b = append(b, byte(seal.Stage))
		if seal.Stage == shard.Open {
			continue
		}
		b = binary.AppendVarint(b, int64(seal.LeaderEpoch))
		encoded := seal.Manifest.Encode(nil, at)
		b = append(binary.AppendUvarint(b, uint64(len(encoded))), encoded...)
	}
	return b
}

func decodeSeals(b []byte, n int) ([]shard.Seal, error) {
	f := fieldsOf(b)
	if f.Byte() != messageVersion || f.Count(1) != n {
		return nil, errMalformed
	}
	seals := make([]shard.Seal, n)
	for i := range seals {
		seals[i].Stage = shard.Stage(f.Byte())
		if seals[i].Stage == shard.Open {
			continue
		}
		seals[i].LeaderEpoch = f.Int32()
		encoded := f.Sized()
		if f.Bad {
			return nil, errMalformed
		}
		var err error
		if seals[i].Manifest, err = partition.DecodeManifest(encoded); err != nil {
			return nil, err
		}
	}
	return seals, f.done()
}

// serveProgress responds with two bytes for each requested partition: its stage in the local replica, and 1 if its log
// is complete. The stage is 255 if the partition is absent or has a different move number.
func (h handler) serveProgress(request []byte) ([]byte, error) {
	to, all, err := decodeMoveQueries(request)
	if err != nil {
		return nil, err
	}
	response := make([]byte, 0, 2*len(all))
	entering, hosted := h.set.shards.Load().Get(ordered.Int(to))
	for _, q := range all {
		stage, whole := byte(255), byte(0)
		if hosted {
			if place, ok := entering.Held(partitionOf(q.ID)); ok && place.Number == q.Number {
				stage = byte(place.Stage)
				if place.Log.Whole() {
					whole = 1
				}
			}
		}
		response = append(response, stage, whole)
	}
	return response, nil
}

// callAny sends a call to a peer, or serves it directly if node is this node.
func (s *Set) callAny(node int32, kind uint8, request []byte, deadline host.Instant) (*host.Buffer, error) {
	if node != s.o.Node {
		if s.links == nil {
			return nil, errors.New("there are no other nodes")
		}
		return s.links.CallBulk(node, kind, request, deadline)
	}
	parts, release, err := handler{s}.Serve(node, kind, request)
	if err != nil {
		return nil, err
	}
	if release != nil {
		defer release()
	}
	size := 0
	for _, p := range parts {
		size += len(p.Bytes) + int(p.Len)
	}
	b := s.host.Buffers.Get(size)
	into := b.Bytes()
	for _, p := range parts {
		n := copy(into, p.Bytes)
		if p.File != nil {
			n, err = p.File.ReadAt(into[:p.Len], p.Off)
			if int64(n) < p.Len {
				b.Release()
				return nil, fmt.Errorf("read local segment: %w", err)
			}
		}
		into = into[n:]
	}
	return b, nil
}
