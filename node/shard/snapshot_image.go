package shard

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/wal"
)

// Imager is optionally implemented by a Machine whose records can be encoded outside the shard's task.
type Imager interface {
	// Image captures the current state. The returned function, which any task may call, yields what Records would have
	// returned at the capture.
	Image() func() []wal.State
}

// snapshotImage is the state of a shard as of one applied entry.
type snapshotImage struct {
	index uint64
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
	m := manifest{partitions: r.partitions.manifests()}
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
	r.sends.latest = &snapshotImage{index: index, size: m.size(), encode: func() []byte {
		if records != nil {
			m.records = records()
		}
		return m.encode()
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
		if s == r.senderTo(s.replica) && s.transfer != nil && s.transfer.image == e.image {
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
