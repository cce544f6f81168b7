package tiering

import (
	"slices"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/remote"
)

// survey says how a partition is compared with the bucket.
type survey struct {
	Findings
	// read downloads every block. repair uploads unreadable extents again, if the leader has their records.
	read, repair bool
}

// sweep is the periodic search for missing objects.
func (w *worker) sweep(at led) error {
	w.sweepAt = w.now().Add(w.buckets.SweepInterval())
	err := w.survey(at, &survey{repair: true})
	if err != nil { // not at once: a store that refuses listings must still get the uploads
		w.sweepAt = min(w.sweepAt, w.now().Add(60*w.buckets.Interval()))
	}
	return err
}

func (w *worker) survey(at led, s *survey) error {
	v, dir, parts := at.view, at.ID.RemoteDir(), map[remote.Upload]int{}
	s.Partitions++
	if err := remote.Each(w.bucket.Readable(), dir, func(o host.Object) error {
		if in, u, _, ok := remote.ParseObject(o.Name); ok && in == dir && v.Remote.Has(u) {
			parts[u]++
			s.Objects, s.Bytes = s.Objects+1, s.Bytes+o.Size
		}
		return nil
	}); err != nil {
		return err
	}
	for _, e := range v.Remote.All() {
		// An extent without all its parts is downloaded too, because the listing may only be behind.
		suspect := parts[e.Upload] != e.Parts || w.isDamaged(extentName{dir, e.Upload})
		if !s.read && !suspect {
			continue
		}
		if err := w.inspect(at, &e, s); err != nil {
			return err
		}
	}
	return nil
}

// inspect downloads an extent, and records what is wrong with it.
func (w *worker) inspect(at led, e *remote.Extent, s *survey) error {
	name := extentName{at.ID.RemoteDir(), e.Upload}
	cause := remote.Verify(w.client, name.dir, e)
	if cause == nil {
		w.setDamaged(name, nil)
	}
	if !remote.Unreadable(cause) {
		return cause
	}
	v, err := w.currentView(at.Partition)
	if err != nil || !v.Remote.Has(e.Upload) { // it may have expired meanwhile
		return err
	}
	start := max(v.LogStart, v.Remote.Below(e.End-1).End())
	d := Damage{Topic: at.topic.Name, Partition: at.ID.Index, Start: start, End: e.End, Reason: cause.Error()}
	if s.repair && start >= v.LocalStart {
		err := w.upload(at, span{start: start, end: e.End, wall: e.Wall})
		d.Repaired = err == nil && !at.Log.View().Remote.Has(e.Upload)
	}
	s.Damaged = append(s.Damaged, d)
	w.CountUnreadable()
	if !d.Repaired {
		w.setDamaged(name, cause)
	}
	w.broker.Host.Log.Error("an object in remote storage is missing or corrupt", "topic", d.Topic, "partition", d.Partition,
		"from", d.Start, "to", d.End, "repaired", d.Repaired, "reason", cause)
	return nil
}

// Repair uploads an unreadable extent of a led partition again, if the leader has its records.
func (s *Service) Repair(id partition.ID, e *remote.Extent) error {
	w, _ := s.use(id)
	defer w.done()
	return w.exclusively(func(at led) error { return w.inspect(at, e, &survey{repair: true}) })
}

// check compares the led partitions with the bucket. The active controller also checks the backups and counts orphans.
func (s *Service) check(q *Check) (total Findings, err error) {
	if s.broker.IsController() {
		if total, err = s.checkCluster(q); err != nil {
			return total, err
		}
	}
	if s.client == nil {
		return total, nil
	}
	if err := s.bucket.Owns(); err != nil {
		return total, err
	}
	var ids []partition.ID
	s.eachLed(s.broker.Store.Catalog(), func(at led) { ids = append(ids, at.ID) })
	each := slices.Repeat([]survey{{read: q.Read, repair: q.Repair}}, len(ids))
	err = s.client.Tasks.Each("tiering.check", len(ids), 4, func(i int) error {
		w, _ := s.use(ids[i])
		defer w.done()
		return w.exclusively(func(at led) error { return w.survey(at, &each[i]) })
	})
	for i := range each {
		total.Add(each[i].Findings)
	}
	return total, err
}

func (s *Service) checkCluster(q *Check) (total Findings, err error) {
	if _, total, err = s.findOrphans(); err != nil {
		return total, err
	}
	total.Damaged, err = s.CheckBackups(q.Read)
	return total, err
}
