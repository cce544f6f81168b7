package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// The calls of moves. Their formats are drawn in the package comment.
const (
	callSource = callMoves     // what partitions are like in the shard that they leave; it prepares them for that, or seals them
	callHeld   = callMoves + 1 // whether a replica has everything of partitions that have come
	callTail   = callMoves + 2 // batches at the end of a partition that leaves
	callMoving = callMoves + 3 // which segment files of a partition that leaves are there

	// mostSources bounds the partitions of one call, whose answer has all their producers.
	mostSources = 64
	// sealsBytes is the size from which a response takes no further manifest. The mover asks for the rest again.
	sealsBytes = 8 << 20
	// tailBytes is how much one call for batches asks for.
	tailBytes = 1 << 20
	// moveCall is how long a call may take, moveEntry how long the shard that answers may take for its entries.
	moveCall  = 2 * time.Second
	moveEntry = time.Second
)

// errNotReady says that a shard cannot answer now: somebody else leads it, or its image of the catalog is behind.
var errNotReady = errors.New("the other shard is not ready")

// source asks about one partition in the shard that it leaves.
type source struct {
	catalog.Numbered
	// seal asks for its end.
	seal bool
}

func partitionOf(id catalog.PartitionID) partition.ID {
	return partition.ID{Topic: id.Topic, Index: id.Index}
}

func catalogID(id partition.ID) catalog.PartitionID {
	return catalog.PartitionID{Topic: id.Topic, Index: id.Index}
}

func encodeSources(from uint64, all []source) []byte {
	b := binary.AppendUvarint([]byte{noteVersion}, from)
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

func decodeSources(b []byte) (from uint64, all []source, err error) {
	f := fieldsOf(b)
	if f.Byte() != noteVersion {
		return 0, nil, errNote
	}
	from = f.Unsigned()
	n := f.Count(19)
	if n > mostSources {
		return 0, nil, errNote
	}
	for range n {
		s := source{Numbered: catalog.Numbered{ID: catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}, Number: f.Unsigned()}}
		s.seal = f.Byte() == 1
		all = append(all, s)
	}
	return from, all, f.done()
}

// serveMove answers the calls of moves.
func (h handler) serveMove(kind uint8, request []byte) ([]host.Part, func(), error) {
	switch kind {
	case callSource:
		answer, err := h.serveSource(request)
		return []host.Part{{Bytes: answer}}, nil, err
	case callHeld:
		answer, err := h.serveHeld(request)
		return []host.Part{{Bytes: answer}}, nil, err
	case callIntact:
		answer, err := h.serveIntact(request)
		return []host.Part{{Bytes: answer}}, nil, err
	case callRemnant:
		answer, err := h.serveRemnant(request)
		return []host.Part{{Bytes: answer}}, nil, err
	}
	w, err := decodeWanted(request)
	if err != nil {
		return nil, nil, err
	}
	leaving, ok := h.set.shards.Load().Get(ordered.Int(w.shard))
	if !ok {
		return fillAnswer(fillNotHere), nil, nil
	}
	place, ok := leaving.Held(w.id)
	if !ok || !h.set.servesFiles(leaving, place, uint64(w.generation)) {
		return fillAnswer(fillNotHere), nil, nil
	}
	if kind == callMoving {
		files, err := place.Log.Files()
		if err != nil {
			return fillAnswer(fillNotHere), nil, nil
		}
		return []host.Part{{Bytes: partition.EncodeSegments([]byte{fillVersion, fillGood}, files, level.Four)}}, nil, nil
	}
	if kind != callTail {
		return nil, nil, fmt.Errorf("%w: %d", ErrUnknownCall, kind)
	}
	r, err := place.Log.Read(w.offset, int(max(1, min(w.bytes, mostRange))), true)
	if err != nil {
		return fillAnswer(fillNotHere), nil, nil
	}
	return append(fillAnswer(fillGood), r.Parts...), r.Release, nil
}

// serveSource prepares partitions to leave a shard that is led from here, and tells what they are like. The image may be
// behind: what a move that is over has left in the shard is taken back when it is newer.
func (h handler) serveSource(request []byte) ([]byte, error) {
	s := h.set
	from, all, err := decodeSources(request)
	if err != nil {
		return nil, err
	}
	leaving, ok := s.shards.Load().Get(ordered.Int(from))
	image, deadline := s.Catalog(), s.host.Clock.Now().Add(moveEntry)
	if made, listed := image.Shard(from); ok && listed && made.Fence != nil {
		seals, err := s.sealsOfFenced(made, leaving, all, deadline)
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
		switch {
		case !held || !moving || m.Number != q.Number || m.From != from && !stray(image, q.ID, from, place):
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
		if size >= sealsBytes {
			break
		}
		asked, ok := leaving.Sealing(partitionOf(q.ID))
		if !ok {
			return nil, errNotReady
		}
		is, ok := awaitUntil(s.tasks, asked, deadline)
		if !ok || !leaving.Status().Serving {
			return nil, errNotReady
		}
		if is.Stage != shard.Sealed {
			is.Manifest.Queues = nil // only the last manifest needs them
		}
		if is.Number == q.Number && (is.Stage == shard.Expected || is.Stage == shard.Sealed) {
			seals[i], size = is, size+len(is.Manifest.Producers)+is.Manifest.Queues.Size()
		}
	}
	return encodeSeals(seals, s.Level()), nil
}

// encodeSeals writes what partitions are like; those that are open do not leave, or do not fit.
func encodeSeals(seals []shard.Seal, at level.Level) []byte {
	b := binary.AppendUvarint([]byte{noteVersion}, uint64(len(seals)))
	for i := range seals {
		is := &seals[i]
		if len(b) >= sealsBytes {
			is = &shard.Seal{}
		}
		if b = append(b, byte(is.Stage)); is.Stage == shard.Open {
			continue
		}
		b = binary.AppendVarint(b, int64(is.LeaderEpoch))
		encoded := is.Manifest.Encode(nil, at)
		b = append(binary.AppendUvarint(b, uint64(len(encoded))), encoded...)
	}
	return b
}

func decodeSeals(b []byte, n int) ([]shard.Seal, error) {
	f := fieldsOf(b)
	if f.Byte() != noteVersion || f.Count(1) != n {
		return nil, errNote
	}
	seals := make([]shard.Seal, n)
	for i := range seals {
		if seals[i].Stage = shard.Stage(f.Byte()); seals[i].Stage == shard.Open {
			continue
		}
		seals[i].LeaderEpoch = f.Int32()
		encoded := f.Sized()
		if f.Bad {
			return nil, errNote
		}
		var err error
		if seals[i].Manifest, err = partition.DecodeManifest(encoded); err != nil {
			return nil, err
		}
	}
	return seals, f.done()
}

// serveHeld says of each partition how far it has come to this replica: a byte with its stage, and whether it is whole. What is
// not here, or has come by another move, is 255.
func (h handler) serveHeld(request []byte) ([]byte, error) {
	to, all, err := decodeSources(request)
	if err != nil {
		return nil, err
	}
	answer := make([]byte, 0, 2*len(all))
	entering, here := h.set.shards.Load().Get(ordered.Int(to))
	for _, q := range all {
		stage, whole := byte(255), byte(0)
		if here {
			if place, ok := entering.Held(partitionOf(q.ID)); ok && place.Number == q.Number {
				if stage = byte(place.Stage); place.Log.Whole() {
					whole = 1
				}
			}
		}
		answer = append(answer, stage, whole)
	}
	return answer, nil
}

// callAny is a call to any node, this one too.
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
			if n, err = p.File.ReadAt(into[:p.Len], p.Off); int64(n) < p.Len && err != nil && !errors.Is(err, io.EOF) || int64(n) < p.Len {
				b.Release()
				return nil, fmt.Errorf("read local segment: %w", err)
			}
		}
		into = into[n:]
	}
	return b, nil
}
