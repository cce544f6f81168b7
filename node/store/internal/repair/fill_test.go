package repair

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/diskspace"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/partition"
	"millrace/partition/partitiontest"
	"millrace/sim"
	"millrace/wal"
)

// replica is the only replica of a partition with several segments. Its filler has no task, and serves its own calls.
type replica struct {
	Node
	*Filler
	job *fillJob
	log *partition.Log
}

func (*replica) Catalog() *catalog.Image               { return &catalog.Image{} }
func (*replica) PeekCatalog() *catalog.Image           { return &catalog.Image{} }
func (*replica) CountFetched(partition.ID, int32, int) {}

func withReplica(t *testing.T, do func(*replica) error) {
	w := sim.New(1, sim.Options{Limit: time.Minute})
	defer w.Close()
	w.AddNode("n").Boot(func(h host.Host) {
		defer w.Stop()
		r := &replica{}
		err := r.start(h)
		if err == nil {
			err = do(r)
		}
		if err != nil {
			t.Error(err)
		}
	})
	if err := w.Run(); err != nil {
		t.Error(err)
	}
}

func (r *replica) start(h host.Host) error {
	o := &Options{Node: r, Self: 1, Host: h, Tasks: background.New(h), Metrics: shard.NewMetrics(h.Tasks)}
	o.Space = diskspace.NewMonitor(h, diskspace.Options{}, o.Metrics)
	o.FillRate = func(*catalog.Image, partition.ID, int32) int64 { return 0 }
	o.Peers = &peercall.Caller{Host: h, Self: 1, Serve: r.serve, RoundTrip: func() time.Duration { return 0 }}
	r.Filler = NewFiller(o, NewScrubber(o))
	log, _, err := wal.Open(h, wal.Options{Directory: [16]byte{1}})
	if err := errors.Join(err, h.Disk.Mkdir(shard.PartitionsDir)); err != nil {
		return err
	}
	local, err := shard.Start(h, log, shard.Options{
		ID: 1, Replica: 1, Members: []shard.Member{{Replica: 1, Node: 1}}, Fail: o.Tasks.Fail,
		Partitions: partition.NewShared(h, partition.Options{}),
	}, wal.RecoveredShard{ID: 1}, nil)
	if err != nil {
		return err
	}
	h.Clock.Sleep(time.Second) // for the election
	id, settings := partition.ID{Topic: [16]byte{7}}, shard.DefaultSettings()
	settings.Roll.SegmentBytes = 200
	local.Configure(id, settings)
	local.CreatePartition(id, 0).Get()
	for range 10 {
		b, err := partitiontest.Batch(partitiontest.Producer{}, "value")
		if err != nil {
			return err
		}
		local.Append(id, b, nil, -1).Get()
	}
	place, _ := local.Held(id)
	r.job, r.log = r.newJob(fillRequest{local, id}), place.Log
	return r.checkpoint()
}

func (r *replica) serve(_ int32, kind uint8, request []byte) ([]host.Part, func(), error) {
	w, err := peercall.DecodeSegmentRequest(request)
	if err != nil {
		return nil, nil, err
	}
	return r.Serve(kind, &w, r.job.shard, r.log)
}

func (r *replica) checkpoint() error {
	capture, _ := r.job.shard.Capture()
	captured := capture.Get()
	if captured == nil {
		return nil
	}
	err := errors.Join(captured.Collect(), r.o.Host.Disk.SyncAll())
	captured.Install().Get()
	return err
}

// TestRefusedFillIsNoProgress checks that a repair fails if the log rejects a fetched file that overlaps local records.
// Counted as progress, it would be fetched and checkpointed ten times a second, without a log line.
func TestRefusedFillIsNoProgress(t *testing.T) {
	withReplica(t, func(r *replica) error {
		r.job.pool = poolCopy
		at, err := r.pullFrom(r.job, r.log, partition.OffsetRange{End: 10}, fillSource{node: 1, shard: 1})
		if at != 0 || !errors.Is(err, errRefused) {
			return fmt.Errorf("got offset %d, %w; want no progress and errRefused", at, err)
		}
		return nil
	})
}

// TestDamageBelowTheLogStart advances the log start past a corrupt segment before its repair starts. The filler has
// nothing to repair, but must release the file, or it stays on disk until the next restart.
func TestDamageBelowTheLogStart(t *testing.T) {
	withReplica(t, func(r *replica) error {
		j, h := r.job, r.o.Host
		files, err := r.log.Files()
		if err != nil || len(files) < 2 {
			return fmt.Errorf("got %d segments, %w; want several", len(files), err)
		}
		j.shard.MarkDamaged(j.id, files[0].Base, files[0].Generation)
		j.shard.DeleteRecords(j.id, files[0].End).Get()
		if got := r.attempt(j); got != fillDone {
			return fmt.Errorf("got outcome %d and holes %v, want a complete log", got, r.log.View().Holes())
		}
		if err := r.checkpoint(); err != nil {
			return err
		}
		h.Clock.Sleep(10 * time.Second)
		names, err := h.Disk.List(shard.PartitionsDir + "/" + j.id.String())
		if name := fmt.Sprintf("%020d.log", files[0].Base); slices.Contains(names, name) {
			return fmt.Errorf("got the files %v, want %s to be deleted", names, name)
		}
		return err
	})
}
