package reassign

import (
	"encoding/binary"
	"errors"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
)

const (
	// maxMoveQueries limits the partitions of one call, because the response contains the producer state of each.
	maxMoveQueries = 64
	// maxSealsBytes is the response size at which no further manifest is added. The mover requests the remaining ones
	// later.
	maxSealsBytes = 8 << 20
	// CallTimeout limits a reassignment call. moveEntryTimeout limits the wait for a shard to apply a move's Raft
	// entries.
	CallTimeout      = 2 * time.Second
	moveEntryTimeout = time.Second
)

// ErrNotReady means that a step of a move must be retried later, for example because a shard's leader has changed.
var ErrNotReady = errors.New("the other shard is not ready")

// moveQuery names a partition and its move number in a request.
type moveQuery struct {
	catalog.Numbered
	asks sourceRequests
	// have is the caller's position, and version names a captured state.
	have    int64
	version uint64
}

// sourceRequests are what a query asks of a source shard.
type sourceRequests uint8

const (
	askSeal  sourceRequests = 1 << iota // stop accepting writes
	askRoll                             // end the manifest at a new segment
	askState                            // capture the producers and queues

	// omitLag spares the source the disk read that the lag takes. It is not sent: the query names no position instead.
	omitLag
)

// sourceView is what a source shard reports of a partition.
type sourceView struct {
	shard.Seal
	// These are the bytes that the destination lacks: of the log, of batches that are on their way into it, and of state.
	lag, unapplied, stateBytes int64
	sealedFor                  time.Duration
	// chunks is 0 if the state travels in the manifest. Otherwise askState sets its version and counts.
	chunks  int64
	version uint64
	counts  shard.StateCounts
}

// EncodeQuery encodes a request that names one partition of a shard, and a move.
func EncodeQuery(shard uint64, n catalog.Numbered) []byte {
	return encodeQueriesOf(peercall.Source, shard, []moveQuery{{Numbered: n}})
}

// DecodeQuery is the inverse of EncodeQuery.
func DecodeQuery(b []byte) (shard uint64, n catalog.Numbered, _ error) {
	shard, all, err := decodeQueriesOf(peercall.Source, b)
	if err != nil || len(all) != 1 {
		return 0, n, peercall.ErrMalformed
	}
	return shard, all[0].Numbered, nil
}

func partitionOf(id catalog.PartitionID) partition.ID {
	return partition.ID{Topic: id.Topic, Index: id.Index}
}

// CatalogID converts the id of a partition.
func CatalogID(id partition.ID) catalog.PartitionID {
	return catalog.PartitionID{Topic: id.Topic, Index: id.Index}
}

// encodeQueriesOf encodes the request of a kind of call.
func encodeQueriesOf(kind uint8, from uint64, all []moveQuery) []byte {
	b := binary.AppendUvarint([]byte{peercall.Version}, from)
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, s := range all {
		b = append(b, s.ID.Topic[:]...)
		b = binary.AppendVarint(b, int64(s.ID.Index))
		b = binary.AppendUvarint(b, s.Number)
		if kind >= peercall.Source {
			b = append(b, byte(s.asks&askSeal))
			continue
		}
		b = binary.AppendUvarint(binary.AppendVarint(append(b, byte(s.asks)), s.have), s.version)
	}
	return b
}

func decodeQueriesOf(kind uint8, b []byte) (from uint64, all []moveQuery, err error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version {
		return 0, nil, peercall.ErrMalformed
	}
	from = f.Unsigned()
	n := f.Count(19)
	if n > maxMoveQueries {
		return 0, nil, peercall.ErrMalformed
	}
	for range n {
		s := moveQuery{
			ID: catalog.PartitionID{Topic: f.ID(), Index: f.Int32()}, Number: f.Unsigned(),
		}
		s.asks = sourceRequests(f.Byte())
		if kind < peercall.Source {
			s.have, s.version = f.Signed(), f.Unsigned()
		}
		all = append(all, s)
	}
	return from, all, f.Done()
}

// Serve serves a node's call of a reassignment; see peer.Handler.
func (s *Manager) Serve(node int32, kind uint8, request []byte) ([]host.Part, func(), error) {
	switch kind {
	case peercall.Capture, peercall.ProgressAt, peercall.State:
		response, err := s.serveQueries(kind, request)
		return []host.Part{{Bytes: response}}, nil, err
	}
	w, err := peercall.DecodeSegmentRequest(request)
	if err != nil {
		return nil, nil, err
	}
	leaving, ok := s.Shards.Load().Get(ordered.Int(w.Shard))
	if !ok {
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	}
	place, ok := leaving.Held(w.ID)
	if !ok || !s.servesFiles(leaving, place, uint64(w.Generation)) {
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	}
	if kind == peercall.Moving {
		files, err := place.Log.Files()
		if err != nil {
			return peercall.FillResponse(peercall.FillNotHere), nil, nil
		}
		return []host.Part{{Bytes: partition.EncodeSegments([]byte{peercall.FillVersion, peercall.FillOK}, files)}}, nil, nil
	}
	s.observeCopy(node, place, w.Offset)
	if kind == peercall.Copied {
		return peercall.FillResponse(peercall.FillOK), nil, nil
	}
	r, err := place.Log.Read(w.Offset, int(max(1, min(w.Bytes, peercall.MaxRangeBytes))), true)
	if err != nil {
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	}
	return append(peercall.FillResponse(peercall.FillOK), r.Parts...), r.Release, nil
}

func (s *Manager) serveQueries(kind uint8, request []byte) ([]byte, error) {
	at, all, err := decodeQueriesOf(kind, request)
	switch {
	case err != nil:
		return nil, err
	case kind == peercall.Capture:
		return s.serveCapture(at, all)
	case kind != peercall.State:
		return s.serveProgress(at, all), nil
	case len(all) != 1:
		return nil, peercall.ErrMalformed
	}
	return s.serveState(all[0])
}

// encodeViews encodes the response of peercall.Capture.
func encodeViews(views []sourceView) (b []byte) {
	seals := make([]shard.Seal, len(views))
	for i, v := range views {
		seals[i] = v.Seal
		for _, n := range []int64{
			v.lag, v.unapplied, v.stateBytes, int64(v.sealedFor), v.chunks, int64(v.version),
			int64(v.counts.Producers), int64(v.counts.Queues), int64(v.counts.Ranges),
		} {
			b = binary.AppendVarint(b, n)
		}
	}
	return append(b, encodeSeals(seals)...)
}

func decodeViews(b []byte, n int) ([]sourceView, error) {
	f, views := peercall.FieldsOf(b), make([]sourceView, n)
	for i := range views {
		views[i] = sourceView{
			lag: f.Signed(), unapplied: f.Signed(), stateBytes: f.Signed(), sealedFor: time.Duration(f.Signed()),
			chunks: f.Signed(), version: uint64(f.Signed()),
			counts: shard.StateCounts{Producers: int(f.Signed()), Queues: int(f.Signed()), Ranges: int(f.Signed())},
		}
	}
	seals, err := decodeSeals(f.Left, n)
	for i := range seals {
		views[i].Seal = seals[i]
	}
	return views, err
}

// encodeSeals ends the response of peercall.Capture. Stage Open, without a manifest, stands for a partition that is not
// leaving or does not fit in the response.
func encodeSeals(seals []shard.Seal) []byte {
	b := binary.AppendUvarint([]byte{peercall.Version}, uint64(len(seals)))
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
		encoded := seal.Manifest.Encode(nil)
		b = append(binary.AppendUvarint(b, uint64(len(encoded))), encoded...)
	}
	return b
}

func decodeSeals(b []byte, n int) ([]shard.Seal, error) {
	f := peercall.FieldsOf(b)
	if f.Byte() != peercall.Version || f.Count(1) != n {
		return nil, peercall.ErrMalformed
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
			return nil, peercall.ErrMalformed
		}
		var err error
		if seals[i].Manifest, err = partition.DecodeManifest(encoded); err != nil {
			return nil, err
		}
	}
	return seals, f.Done()
}

// serveProgress responds with two bytes for each requested partition: its stage in the local replica, and 1 if its log
// is complete up to moveQuery.have. The stage is 255 if the partition is absent or has a different move number.
func (s *Manager) serveProgress(to uint64, all []moveQuery) []byte {
	response := make([]byte, 0, 2*len(all))
	entering, hosted := s.Shards.Load().Get(ordered.Int(to))
	for _, q := range all {
		stage, whole := byte(255), byte(0)
		if hosted {
			if place, ok := entering.Held(partitionOf(q.ID)); ok && place.Number == q.Number {
				stage = byte(place.Stage)
				if v := place.Log.View(); v.Whole && v.End >= q.have {
					whole = 1
				}
			}
		}
		response = append(response, stage, whole)
	}
	return response
}
