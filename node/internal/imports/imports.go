package imports

import (
	"errors"
	"math"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition"
	"millrace/partition/batch"
)

// epochMargin is by how much the epoch base is raised beyond need, so that not every election at the source changes the metadata.
const epochMargin = 1024

// Service keeps the partitions that a broker leads in line with the imports of the cluster metadata.
type Service struct {
	// Feature registers the service with the broker.
	Feature core.Feature

	broker *core.Broker
	tasks  *core.OnDemand
}

// New returns the feature for a broker.
func New(b *core.Broker) *Service {
	s := &Service{broker: b}
	s.Feature = core.Feature{
		Name: "imports",
		Init: func() error {
			s.tasks = core.NewOnDemand(b)
			return nil
		},
		Reconciled: func(image *catalog.Image) {
			if image.Imports.Len() > 0 {
				s.tasks.Start("imports.follow", s.follow)
			}
		},
	}
	return s
}

// BaseFor returns an epoch base that suits batches up to a leader epoch.
func BaseFor(epoch int32) int32 { return int32(min(int64(epoch)+epochMargin, math.MaxInt32)) }

// End returns the command that makes topics writable.
func (s *Service) End(topics []catalog.ID) catalog.EndImports {
	random := s.broker.Host.Random.Uint64("imports.stride") % (catalog.EpochStride / 2)
	return catalog.EndImports{Topics: topics, Stride: catalog.EpochStride + catalog.EpochStride/4 + int32(random)}
}

// Leading finds a partition that this broker leads, in the shard that an image names. Its topic may be hidden.
func (s *Service) Leading(image *catalog.Image, id partition.ID) (store.Partition, *catalog.Partition, error) {
	_, p, ok := image.Partition(catalog.PartitionID{Topic: id.Topic, Index: id.Index})
	at, code := s.broker.Store.LookupStored(id.Topic, id.Index)
	if !ok || code != wire.ErrNone || at.Shard.ID() != p.Shard {
		return at, nil, wire.ErrNotLeaderOrFollower
	}
	return at, p, nil
}

func (s *Service) follow() {
	b, g := s.broker, s.tasks.Tasks()
	w := b.Host.Tasks.NewWaiter()
	g.Stopping().Watch(w)
	b.Store.Watch(w)
	b.Store.WatchCatalog(w)
	for {
		began := b.Host.Clock.Now()
		steps := s.propose(b.Store.Catalog())
		// With many partitions and frequent changes, the comparison takes a twentieth of a core at most.
		if !g.Sleep(min(max(20*b.Host.Clock.Now().Sub(began), 10*time.Millisecond), 500*time.Millisecond)) {
			break
		}
		if steps == 0 {
			w.WaitUntil(b.Host.Clock.Now().Add(time.Second))
		}
	}
	b.Store.Unwatch(w)
	b.Store.UnwatchCatalog(w)
}

// propose proposes a step for each partition that is behind the metadata. The shard refuses a repeated one.
func (s *Service) propose(image *catalog.Image) (steps int) {
	for id, x := range image.Imports.All {
		t, _ := image.StoredTopic(id)
		for index := range t.Partitions {
			at, p, err := s.Leading(image, partition.ID{Topic: id, Index: int32(index)})
			if err != nil {
				continue
			}
			is := at.Log.View().Import
			if is.Number < x.Number || (is.Number == x.Number && x.Active && at.LeaderEpoch < p.LeaderEpoch(at.Shard.Status().Term)) {
				step := shard.Import{State: partition.ImportState{Number: x.Number, Active: x.Active}, Base: p.Base}
				step.State.Fenced = x.Owner.Fenced
				// The producers of restored records may still be running. Their next batch must not be taken for a duplicate.
				step.ResetProducers = !x.Active && x.Kind == catalog.Restored
				at.Shard.Import(at.ID, step, nil)
				steps++
			}
		}
	}
	return steps
}

// Append proposes a step of the import with a number. epoch is the highest leader epoch in it.
func (s *Service) Append(number uint64, step shard.Import, epoch int32, hold *host.Buffer) (wait func() error, err error) {
	b, id := s.broker, step.Log.ID()
	image := b.Store.Catalog()
	at, p, err := s.Leading(image, id)
	if err == nil && p.Base <= epoch {
		if epoch > catalog.MaxEpochBase/2 {
			b.Host.Log.Warn("imported leader epochs are approaching the protocol's limit", "partition", id, "epoch", epoch, "limit", catalog.MaxEpochBase)
		}
		if err = b.Change(catalog.RaiseEpochs{Topic: id.Topic, Base: BaseFor(epoch)}); err == nil {
			at, p, err = s.Leading(b.Store.Catalog(), id)
		}
	}
	if err != nil {
		return nil, err
	}
	if step.Log.View().Import.Number != number {
		return nil, shard.OffsetConflict
	}
	step.State, step.Base = partition.ImportState{Number: number, Active: true, Matched: true}, p.Base
	if len(step.Batches) > 0 {
		b.NoteWrite(image, id.Topic)
	}
	pending := at.Shard.Import(id, step, hold)
	return func() error { return core.AwaitEntry(s.tasks.Tasks(), at.Shard, pending) }, nil
}

// Copy appends those of a step's batches that a led partition lacks, and waits until they are committed. It fills in From and Log,
// and raises To and epoch to suit the batches.
func (s *Service) Copy(id partition.ID, step shard.Import, epoch int32, hold *host.Buffer) error {
	for attempt := 0; ; attempt++ {
		image := s.broker.Store.Catalog()
		at, _, err := s.Leading(image, id)
		x := image.Importing(id.Topic)
		if err != nil || x == nil {
			return wire.ErrNotLeaderOrFollower
		}
		step.Log, step.From = at.Log, at.Log.View().End
		if err := batch.Batches(step.Batches, func(h *batch.Header, one []byte) error {
			if h.BaseOffset < step.From {
				step.Batches = step.Batches[len(one):]
			}
			step.To, epoch = max(step.To, h.LastOffset()+1), max(epoch, h.LeaderEpoch)
			return nil
		}); err != nil {
			return err
		}
		wait, err := s.Append(x.Number, step, epoch, hold)
		if err == nil {
			err = wait()
		}
		if !errors.Is(err, shard.OffsetConflict) || attempt == 50 || !s.tasks.Tasks().Sleep(10*time.Millisecond) {
			return err
		}
	}
}
