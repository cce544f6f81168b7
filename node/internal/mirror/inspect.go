package mirror

import (
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/partition"
	"millrace/partition/batch"
)

// inspectRequest is the request of callInspect. With Mirror, it also asks for that mirror's recent writes.
type inspectRequest struct {
	Topics []catalog.ID
	Mirror string
}

// outline is what a comparison by leader epochs needs of a log.
type outline struct {
	Start, End int64
	Epochs     []partition.EpochStart
}

// inspected describes a led partition.
type inspected struct {
	ID partition.ID
	outline
	Import partition.ImportState
	// Writes are the ages of the last writes at the source.
	Writes []time.Duration
}

// recentWrites is the number of writes by which a topic's traffic is judged. Those within a second count as one.
const recentWrites = 16

// inspect returns the partitions of some topics whose leaders respond.
func (s *Service) inspect(topics []*catalog.Topic, mirror string) map[partition.ID]*inspected {
	q, ids := &inspectRequest{Mirror: mirror}, s.liveBrokers()
	for _, t := range topics {
		q.Topics = append(q.Topics, t.ID)
	}
	reports, all := make([][]inspected, len(ids)), map[partition.ID]*inspected{}
	_ = s.tasks.Tasks().Each("mirror.inspect", len(ids), len(ids), func(i int) error {
		reports[i], _ = s.inspector.To(ids[i], q, 5*time.Second) // its partitions are then absent
		return nil
	})
	for _, p := range slices.Concat(reports...) {
		if was := all[p.ID]; was == nil || was.End < p.End {
			all[p.ID] = &p
		}
	}
	return all
}

func (s *Service) serveInspect(q *inspectRequest) (all []inspected) {
	image := s.broker.Store.Catalog()
	r, running := s.runners.Load().Get(ordered.String(q.Mirror))
	for _, id := range q.Topics {
		t, ok := image.TopicByID(id)
		for index := 0; ok && index < len(t.Partitions); index++ {
			at, _, err := s.imports.Leading(image, partition.ID{Topic: id, Index: int32(index)})
			if err != nil {
				continue
			}
			v := at.Log.View()
			p := inspected{ID: at.ID, outline: outline{v.LogStart, v.End, v.Epochs}, Import: v.Import}
			if running {
				p.Writes = r.writesOf(at.Log)
			}
			all = append(all, p)
		}
	}
	return all
}

// writesOf returns the ages of a partition's last writes. Producers choose timestamps, so these serve only for the time before
// this broker began to watch the source's end.
func (r *runner) writesOf(log *partition.Log) (ages []time.Duration) {
	v := log.View()
	offset, latest := v.End-1, r.wall()
	r.update(log.ID(), func(p *progress) {
		for _, at := range p.writes {
			ages, offset = append(ages, r.now().Sub(at)), min(offset, p.firstEnd-1)
		}
		if p.forwarding != nil { // later batches may have been forwarded
			offset, latest = min(offset, p.firstEnd-1), min(latest, r.link.Load().RollingSince)
		}
	})
	for n := len(ages); n < recentWrites && offset >= max(v.LogStart, v.LocalStart); n++ {
		one, _, err := log.ReadBatch(offset)
		h, invalid := batch.Parse(one)
		if err != nil || invalid != nil {
			break
		}
		if h.MaxTimestamp > 0 && h.MaxTimestamp <= latest {
			ages = append(ages, time.Duration(r.wall()-h.MaxTimestamp)*time.Millisecond)
		}
		offset = min(offset, h.BaseOffset) - 1
	}
	return ages
}

// The limits of the silence that a failover without a fence waits for.
const shortestSilence, longestSilence = 5 * time.Second, 10 * time.Minute

// silenceNeeded returns three times the second-longest pause between the last writes. The longest may have been an outage.
// A silence of more than a minute needs four such pauses, which show a schedule. The ages must be sorted.
func silenceNeeded(ages []time.Duration) time.Duration {
	pauses := make([]time.Duration, 4)
	for i := 1; i < len(ages) && len(pauses) < recentWrites; i++ {
		if pause := ages[i] - ages[i-1]; pause >= time.Second {
			pauses = append(pauses, pause)
		}
	}
	slices.Sort(pauses)
	return 3 * max(min(pauses[len(pauses)-2], time.Minute/3), min(pauses[len(pauses)-4], longestSilence/3))
}
