package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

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
// returns only metadata to Raft; snapshotSends.begin has the data encoded and sends it.
func (r *replica) snapshot() (*raftpb.Snapshot, error) {
	m := manifest{Partitions: r.partitions.Manifests()}
	m.lineage = slices.Clone(r.lineage.through(r.applied))
	if r.tracker.conf != nil {
		m.members = slices.Clone(r.tracker.members)
	}
	var records func() []wal.State
	if imager, ok := r.machine.(Imager); ok {
		records = imager.Image()
	} else if r.machine != nil {
		m.Records = r.machine.Records()
	}
	index, term := r.applied, r.appliedTerm
	r.sends.latest = &snapshotImage{index: index, size: m.Size(), encode: func() []byte {
		if records != nil {
			m.Records = records()
		}
		return m.encode()
	}}
	return &raftpb.Snapshot{
		Metadata: &raftpb.SnapshotMetadata{Index: &index, Term: &term, ConfState: r.tracker.confState()},
	}, nil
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
		if s == r.sends.senderTo(s.replica) && s.transfer != nil && s.transfer.image == e.image {
			r.host.Log.Info("replica is too far behind; sending a snapshot", "shard", r.id,
				"node", r.tracker.node(s.replica), "entry", e.image.index, "bytes", len(e.data))
			s.resume(&r.sends)
		}
	}
}
