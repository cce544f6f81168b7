package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/batch"
)

// keepRequest is the request of callKeep: batches of a partition whose truncated records begin at Start.
type keepRequest struct {
	ID      partition.ID
	Start   int64
	Batches []byte
}

// replacedSuffix follows the number in the name of a topic that keeps an outdated copy.
const replacedSuffix = "-old"

// truncate removes the records of a partition that its source lacks. They are saved first, and no group is left beyond them.
func (r *runner) truncate(a assignment, d divergence) error {
	b, id, v, common := r.broker, a.log.ID(), a.log.View(), d.common
	image := b.Store.Catalog()
	t, ok := image.TopicByID(id.Topic)
	if !ok || r.group.Stopped() {
		return wire.ErrNotLeaderOrFollower
	}
	plan, err := a.log.PlanTruncation(common)
	if err != nil {
		return err
	}
	stable := min(plan.End, v.LastStable)
	for _, p := range plan.Open {
		stable = min(stable, p.TransactionStart)
	}
	// The wait for a group is retried, so it comes before the records are read.
	if err := r.lowerGroups(id, common); err != nil {
		return err
	}
	if start := max(common, v.LogStart); start < v.End {
		lost, err := r.lostTopic(t, fmt.Sprint(a.number), len(t.Partitions))
		if err == nil {
			err = r.save(scanLog(a.log), partition.ID{Topic: lost, Index: id.Index}, max(stable, v.LogStart), start, v.End)
		}
		if err != nil {
			return fmt.Errorf("save the records that the source lacks: %w", err)
		}
		if err := r.lowerGroups(id, common); err != nil { // a group may have committed meanwhile
			return err
		}
	}
	plan, err = planCut(a.log, b.TopicConfig(image, t).Compact, common)
	if err != nil {
		return err
	}
	if start, end := d.copiedAgain(v.LogStart, plan.End); start < end {
		if err := r.saveCopy(a, t, start, end); err != nil {
			return fmt.Errorf("save the records that are copied again: %w", err)
		}
	}
	return r.cut(a, t, plan)
}

// lowerGroups fails unless no group is left beyond an offset. Such a group would skip the records that replace the truncated ones.
func (r *runner) lowerGroups(id partition.ID, offset int64) error {
	inUse, err := r.limitOffsets([]committed{{Topic: id.Topic, Partition: id.Index, Offset: offset}})
	if err != nil || len(inUse) == 0 {
		return err
	}
	return fmt.Errorf("group %q has members here, so its offset cannot be lowered to %d: stop its consumers, "+
		"or wait until the sessions of dead ones have timed out", inUse[0], offset)
}

// planCut plans the truncation of a log that diverges at common. It may end earlier, and a compacted log starts afresh: a replica
// may have removed records in favour of the truncated ones.
func planCut(log *partition.Log, compact bool, common int64) (partition.Truncation, error) {
	if compact || log.View().CompactionReach() > common {
		return partition.Truncation{}, nil
	}
	return log.PlanTruncation(common)
}

// copiedAgain returns the offsets below the divergence that a truncation at cut removes. All of them must be saved: the source
// may have deleted or compacted any, and can still do so before they are copied.
func (d divergence) copiedAgain(logStart, cut int64) (start, end int64) {
	return max(logStart, cut), d.common
}

// saveCopy saves records that the source has or once had. `mirror restore` does not put these back.
func (r *runner) saveCopy(a assignment, t *catalog.Topic, start, end int64) error {
	lost, err := r.lostTopic(t, fmt.Sprint(a.number, replacedSuffix), len(t.Partitions))
	if err != nil {
		return err
	}
	return r.save(scanLog(a.log), partition.ID{Topic: lost, Index: a.log.ID().Index}, start, start, end)
}

// replace saves and removes all records of a partition, so that it is copied again.
func (r *runner) replace(a assignment) error {
	id, v := a.log.ID(), a.log.View()
	t, ok := r.broker.Store.Catalog().TopicByID(id.Topic)
	if !ok {
		return wire.ErrNotLeaderOrFollower
	}
	if err := r.saveCopy(a, t, v.LogStart, v.End); err != nil {
		return fmt.Errorf("save the outdated copy: %w", err)
	}
	return r.cut(a, t, partition.Truncation{})
}

// save copies the batches in [start, end) to a partition of a lost topic. The failover has aborted the transactions that were
// open at start, so their earlier batches are saved too. None of those is below stable.
func (r *runner) save(scan scanner, to partition.ID, stable, start, end int64) error {
	open := map[int64]int64{}
	if err := scan(stable, start, func(h *batch.Header, _ []byte) error {
		_, known := open[h.ProducerID]
		if h.Control() {
			delete(open, h.ProducerID)
		} else if h.Transactional() && !known {
			open[h.ProducerID] = h.BaseOffset
		}
		return nil
	}); err != nil {
		return err
	}
	first := slices.Min(append(slices.Sorted(maps.Values(open)), start))
	var batches []byte
	flush := func() error {
		outcome, err := r.keep.ToLeader(to, &keepRequest{to, first, batches})
		batches = nil
		return cmp.Or(err, outcome.Err())
	}
	err := scan(first, end, func(h *batch.Header, one []byte) (err error) {
		if begins, isOpen := open[h.ProducerID]; h.LastOffset() < start && (!isOpen || h.BaseOffset < begins) {
			return nil
		}
		if len(batches) > 0 && len(batches)+len(one) > 1<<20 {
			err = flush()
		}
		batches = append(batches, one...)
		return err
	})
	if err != nil || len(batches) == 0 {
		return err
	}
	return flush()
}

// cut starts the reassignment that truncates a partition.
func (r *runner) cut(a assignment, t *catalog.Topic, plan partition.Truncation) error {
	b, id := r.broker, a.log.ID()
	c := catalog.TruncatePartition{ID: catalog.PartitionID{Topic: t.ID, Index: id.Index}, Import: a.number, Moved: a.moved,
		Begun: b.Host.Clock.Wall().UnixMilli(), Truncation: catalog.Truncation{End: plan.End}}
	for _, p := range plan.Open {
		c.Truncation.Open = append(c.Truncation.Open, catalog.OpenTransaction{ProducerID: p.ID, Epoch: p.Epoch, First: p.TransactionStart})
	}
	err := b.Change(c)
	if err == nil {
		b.Host.Log.Warn("truncating a mirrored partition; `millrace mirror lost` shows the records", "mirror", r.name, "topic", t.Name, "partition", id.Index, "from", plan.End, "to", a.log.View().End)
	}
	return err
}

// lostTopic returns the topic for the records that one import sets aside for a topic, and creates or extends it if necessary.
func (r *runner) lostTopic(of *catalog.Topic, label string, partitions int) (_ catalog.ID, err error) {
	b, name := r.broker, fmt.Sprintf("%s%s.%.220s", adminapi.LostPrefix, label, of.Name)
	if t, exists := b.Store.Catalog().Topic(name); !exists {
		err = b.Change(catalog.BeginImport{
			Topic: catalog.CreateTopic{ID: b.Topics.NewID(), Name: name, Partitions: int32(partitions), Replication: int16(len(of.Partitions[0].Replicas)),
				Configs: catalog.Configs{{Name: "cleanup.policy", Value: "delete"}}},
			Import: catalog.Import{Kind: catalog.Truncated, Mirror: r.name, Source: of.ID},
		})
	} else if len(t.Partitions) < partitions && b.Store.Catalog().ImportOf(t.ID).Source == of.ID {
		if err := b.Change(catalog.CreatePartitions{Name: name, Count: int32(partitions)}); err != nil {
			return catalog.ID{}, err
		}
	}
	image := b.Store.Catalog()
	if t, ok := image.Topic(name); ok {
		if x := image.Importing(t.ID); x != nil && x.Kind == catalog.Truncated && x.Source == of.ID {
			b.Store.AwaitTopic(t, r.now().Add(time.Second))
			return t.ID, nil
		}
	}
	return catalog.ID{}, cmp.Or(err, fmt.Errorf("another topic has the name %s", name))
}

func (s *Service) serveKeep(q *keepRequest) core.Outcome {
	at, _, err := s.imports.Leading(s.broker.Store.Catalog(), q.ID)
	if err != nil {
		return core.OutcomeOf(err)
	}
	step := shard.Import{Batches: q.Batches}
	if v := at.Log.View(); v.End == 0 {
		step.LogStart = q.Start
	} else if v.LogStart > q.Start {
		return core.OutcomeOf(errors.New("the source was truncated once more: run `millrace mirror resume`"))
	}
	return core.OutcomeOf(s.imports.Copy(q.ID, step, 0, nil))
}
