package shard

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/wal"
)

// maxUnchunkedSnapshot limits a snapshot's data below level 6, where it travels as one message.
const maxUnchunkedSnapshot = 64 << 20

// Imager is optionally implemented by a Machine whose records can be encoded outside the shard's task.
type Imager interface {
	// Image captures the current state. The returned function, which any task may call, yields what Records would have
	// returned at the capture.
	Image() func() []wal.State
}

// snapshotImage is the state of a shard as of one applied entry.
type snapshotImage struct {
	index   uint64
	chunked bool
	// encode produces data in a background task, and is set to nil when that task starts. size estimates the data's
	// length.
	encode func() []byte
	size   int
	// data is nil until it is encoded.
	data []byte
}

// snapshot captures the applied state for a follower that lags behind the window. It takes only immutable images and
// returns only metadata to Raft; sendSnapshot has the data encoded and sends it.
func (r *replica) snapshot() (*raftpb.Snapshot, error) {
	m, at := manifest{partitions: r.partitions.manifests()}, r.o.level()
	m.lineage = slices.Clone(r.lineage.through(r.applied))
	if r.tracker.conf != nil {
		m.members = slices.Clone(r.tracker.members)
	}
	var records func() []wal.State
	if imager, ok := r.machine.(Imager); ok {
		records = imager.Image()
	} else if r.machine != nil {
		m.records = r.machine.Records()
	}
	index, term := r.applied, r.appliedTerm
	r.sends.latest = &snapshotImage{index: index, chunked: at >= level.Six, size: m.size(), encode: func() []byte {
		if records != nil {
			m.records = records()
		}
		return m.encode(at)
	}}
	return &raftpb.Snapshot{
		Metadata: &raftpb.SnapshotMetadata{Index: &index, Term: &term, ConfState: r.tracker.confState()},
	}, nil
}

// encodeSnapshot starts the task that encodes an image, unless it has already been started.
func (r *replica) encodeSnapshot(image *snapshotImage) {
	encode, size := image.encode, image.size
	if encode == nil {
		return
	}
	image.encode = nil
	ended := host.NewFuture[struct{}](r.host.Tasks)
	r.sends.encoders = append(slices.DeleteFunc(r.sends.encoders, func(f *host.Future[struct{}]) bool {
		_, over := f.Try()
		return over
	}), ended)
	s := r.Shard
	s.host.Tasks.Go(fmt.Sprintf("shard-%d-snapshot", s.id), func() {
		var data []byte
		s.host.Tasks.Compute("snapshot", size, func() { data = encode() })
		s.inbox.Post(snapshotEncoded{image, data})
		ended.Set(struct{}{})
	})
}

// snapshotEncoded brings the data of an image back to the shard's task.
type snapshotEncoded struct {
	image *snapshotImage
	data  []byte
}

func (e snapshotEncoded) handle(r *replica) {
	if !r.participates() {
		return
	}
	e.image.data = e.data
	for _, s := range r.sends.senders {
		switch {
		case s != r.senderTo(s.replica) || s.transfer == nil || s.transfer.image != e.image:
		case !e.image.chunked && len(e.data) > maxUnchunkedSnapshot:
			r.host.Log.Error("replica cannot catch up: the snapshot is too large for one message", "shard", r.id,
				"bytes", len(e.data), "reason", level.Refusal(level.Six, r.o.level()))
			s.transfer, s.due = nil, r.ticks+maxSnapshotBackoff
		default:
			r.host.Log.Info("replica is too far behind; sending a snapshot", "shard", r.id,
				"node", r.tracker.node(s.replica), "entry", e.image.index, "bytes", len(e.data))
			s.resume(r)
		}
	}
}

// wait waits for the tasks that encode images.
func (s *snapshotSends) wait() {
	for _, ended := range s.encoders {
		ended.Get()
	}
}
