package schemalog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/schemas"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
)

// chunkBytes limits one read, unless its first batch is larger.
const chunkBytes = 1 << 20

// history identifies one sequence of records. Within a history, an offset always has the same record.
type history struct {
	Topic catalog.ID
	// Loss is catalog.SchemaLoss.Accepted.
	Loss uint64
}

// historyOf returns the registry's topic and its history; nil and the zero value if there is none.
func historyOf(image *catalog.Image) (*catalog.Topic, history) {
	t, ok := image.Topic(schemas.Topic)
	if !ok {
		return nil, history{}
	}
	return t, history{t.ID, image.SchemaLoss(t.ID).Accepted}
}

// position is how far a log has been read.
type position struct {
	History history
	Next    int64
	// Epoch is the leader epoch of the record before Next.
	Epoch int32
}

type readRequest struct {
	position
	// Confirm asks for a ReadIndex first, which may take up to Timeout.
	Confirm bool
	Timeout time.Duration
}

// chunk is the response to a readRequest.
type chunk struct {
	// Failure is why nothing was read. Storage says that the cause is the replica's disk.
	Failure string
	Storage bool
	// Diverged says that the position is not one of this log.
	Diverged bool

	// Batches cover the offsets up to Next, of which the last has the leader epoch Epoch. End is the last stable offset.
	Batches   []byte
	Aborted   []partition.AbortedTransaction
	Next, End int64
	Epoch     int32
	Files     files
}

// files changes when the replica is another one, or compaction has removed more of its records.
type files struct {
	Node          int32
	Life, Cleaned int64
}

func (c *chunk) err() error {
	switch {
	case c.Failure == "":
		return nil
	case c.Storage:
		return fmt.Errorf("%w: %s", schemas.ErrUnavailable, c.Failure)
	}
	return fmt.Errorf("%w: %s", schemas.ErrTimeout, c.Failure)
}

const noLeader = "its partition has no reachable leader"

// read asks a broker, which may be this one or -1 for none, for the records from a position on.
func (s *Service) read(node int32, q *readRequest) chunk {
	if node == s.broker.Config.NodeID {
		return s.serveRead(s.now(), q)
	}
	var c chunk
	if !s.callBulk(node, callRead, q, &c, q.Timeout) {
		return chunk{Failure: noLeader}
	}
	return c
}

// callBulk is core.CallPeer on the stream for large messages.
func (s *Service) callBulk(node int32, number uint8, q, response any, timeout time.Duration) bool {
	request, err := json.Marshal(q)
	if err != nil || node < 0 {
		return false
	}
	buffer, err := s.broker.Store.Links().CallBulk(node, number, request, s.now().Add(timeout))
	if err != nil {
		return false
	}
	defer buffer.Release()
	return json.Unmarshal(buffer.Bytes(), response) == nil
}

// leader returns the leader of the first partition of a topic, or -1.
func (s *Service) leader(t *catalog.Topic) int32 {
	node, _, _, ok := s.broker.Cluster.PartitionLeader(t, 0)
	if !ok {
		return -1
	}
	return node
}

// replica finds the local replica of a history. Histories only advance, so the catalog is compared after the lookup.
func (s *Service) replica(h history) (store.Partition, bool) {
	_, before := historyOf(s.broker.Store.Catalog())
	at, code := s.broker.Cluster.Follow(h.Topic, 0)
	_, after := historyOf(s.broker.Store.Catalog())
	return at, code == wire.ErrNone && before == h && after == h
}

func (s *Service) serveRead(received host.Instant, q *readRequest) chunk {
	at, ok := s.replica(q.History)
	if !ok || (q.Confirm && !confirm(at, received.Add(q.Timeout))) {
		return chunk{Failure: noLeader}
	}
	v := at.Log.View()
	switch {
	case q.Next > v.End:
		return chunk{Diverged: q.Confirm, Next: q.Next, Epoch: q.Epoch} // without confirmation, the replica may only be behind
	case q.Next > 0 && (q.Next < v.LogStart || v.EpochOf(q.Next-1) != q.Epoch):
		return chunk{Diverged: true}
	}
	c, err := readChunk(at.Log, max(q.Next, v.LogStart))
	if err != nil {
		return chunk{Failure: err.Error(), Storage: !errors.Is(err, partition.ErrDropped)}
	}
	c.Files.Node = s.broker.Config.NodeID
	return c
}

// confirm waits until a replica has every committed record. A partition that is sealed by then may have more in its next shard.
func confirm(at store.Partition, deadline host.Instant) bool {
	if result, ok := at.Shard.ReadIndex().GetUntil(deadline); !ok || result.Error != wire.ErrNone {
		return false
	}
	place, held := at.Shard.Held(at.ID)
	return held && place.Lives() && place.Log == at.Log
}

func readChunk(log *partition.Log, from int64) (chunk, error) {
	r, err := log.ReadCommitted(from, chunkBytes, true)
	if err != nil {
		return chunk{}, err
	}
	defer r.Release()
	v := r.View
	c := chunk{Next: r.Next, End: v.LastStable, Epoch: v.EpochOf(r.Next - 1), Files: files{Life: v.Incarnation(), Cleaned: v.Cleaned()}}
	if r.Bytes == 0 {
		return c, nil
	}
	c.Aborted = v.Aborted(from, r.Next)
	if c.Batches, err = bytesOf(r.Parts); err == nil {
		err = batch.Batches(c.Batches, func(_ *batch.Header, one []byte) error { return batch.CheckCRC(one) })
	}
	if err != nil { // a replay verifies the segment, and has it repaired if it is corrupt
		return chunk{}, errors.Join(log.Replay(from, func([]byte) error { return nil }), err)
	}
	return c, nil
}

func bytesOf(parts []host.Part) (all []byte, _ error) {
	for _, p := range parts {
		if p.File == nil {
			all = append(all, p.Bytes...)
			continue
		}
		at := len(all)
		all = append(all, make([]byte, p.Len)...)
		if n, err := p.File.ReadAt(all[at:], p.Off); err != nil && (!errors.Is(err, io.EOF) || int64(n) < p.Len) {
			return nil, err
		}
	}
	return all, nil
}

// records calls do for each record. committed is false for transaction markers and aborted records.
func (c *chunk) records(do func(r *batch.Record, committed bool)) error {
	return batch.Batches(c.Batches, func(h *batch.Header, one []byte) error {
		aborted := h.Transactional() && slices.ContainsFunc(c.Aborted, func(a partition.AbortedTransaction) bool {
			return a.ProducerID == h.ProducerID && a.First <= h.BaseOffset && h.BaseOffset < a.Marker
		})
		if h.Count == 0 {
			return nil
		}
		records, err := batch.Read(one, nil, 0)
		if err != nil {
			return err
		}
		for r := new(batch.Record); records.Next(r); {
			do(r, !aborted && !h.Control())
		}
		return records.Err()
	})
}
