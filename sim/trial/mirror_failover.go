package trial

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

func (w *mirroring) at(p phase) bool {
	if p >= phaseRepaired {
		w.target.boot()
	}
	if p != phaseRestarted {
		return true
	}
	standby := w.target
	if !w.startMirror(w.logs(), false) || !w.awaitEqual(checks.X1, "differs from its source", w.logs()) || !w.verify() {
		return false
	}
	w.t.world.Reach("(mirror) compared with its source")
	for range w.plan.Failovers {
		if w.t.exempt(checks.ExemptBlockedFailback, slices.ContainsFunc(w.own, w.t.oracle.shards.cannotTruncate)) {
			break
		}
		if !w.failOver() || !w.failBack() {
			return false
		}
	}
	return w.failOverAsPlanned() && standby.stop() && w.unfence() && w.moveApplication() && w.returnInTime() &&
		w.keepState() && w.deployGradually()
}

// operator retries step on the target cluster until it succeeds, while brokers of that cluster crash.
func (w *mirroring) operator(what string, step func(*client.Client) error) bool {
	c := w.target.client("operator")
	defer c.Close()
	return w.target.withCrashes(w.d, w.plan.Crashes, func() bool {
		return w.t.eventually(checks.D17, "liveness: "+what, func() error { return step(c) })
	})
}

func (w *mirroring) startMirror(logs []*partitionLog, failback bool) bool {
	return w.operator("creating a mirror", func(c *client.Client) error { return w.create(c, logs, failback) })
}

// verify checks that the target rejects writes, and runs the mirror's own byte comparison with the source (X1).
func (w *mirroring) verify() bool {
	if slices.ContainsFunc(w.produce(w.target), func(b *client.Batch) bool { return b.Outcome == client.Acked }) {
		w.t.violate(checks.X1, "mirror: a topic differs from its source: it has accepted a write")
		return false
	}
	c := w.target.client("verifier")
	defer c.Close()
	// Each attempt asks the next broker, which compares the partitions that it leads.
	unverified := w.logs()
	return w.t.eventually(checks.X1, "mirror: a batch differs from its source", func() error {
		r, err := w.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorVerify})
		if err != nil {
			return err
		}
		for _, v := range r.Verified {
			if v.End < 0 {
				continue
			}
			if v.Problem != "" {
				return fmt.Errorf("%s-%d: %s", v.Topic, v.Partition, v.Problem)
			}
			verified := client.TopicPartition{Topic: v.Topic, Partition: v.Partition}
			unverified = slices.DeleteFunc(unverified, func(l *partitionLog) bool { return l.name() == verified })
		}
		if len(unverified) > 0 {
			return fmt.Errorf("no broker has verified %v", unverified[0])
		}
		return nil
	})
}

// commit commits, at the source, the partition's end offset plus beyond for mirroredGroup. It returns the end offset.
func (w *mirroring) commit(beyond int64) (end int64, ok bool) {
	c, p := w.source.client("group"), w.own[0].name()
	defer c.Close()
	ok = w.t.eventually(checks.D17, "liveness: a commit", func() (err error) {
		c.Turn()
		if end, _, err = c.ListOffset(p.Topic, p.Partition, client.Latest); err != nil {
			return err
		}
		return c.CommitOffset(mirroredGroup, p.Topic, p.Partition, end+beyond, "")
	})
	return end, ok
}

// awaitGroup waits until low <= committed offset of mirroredGroup on the target <= high, and that offset is
// not beyond the end of its partition (X4).
func (w *mirroring) awaitGroup(low, high int64) bool {
	c, p := w.target.client("group"), w.own[0].name()
	defer c.Close()
	return w.t.eventually(checks.X4, "mirror: the offset of a group", func() error {
		c.Turn()
		offset, _, err := c.FetchOffset(mirroredGroup, p.Topic, p.Partition)
		if err != nil {
			return err
		}
		end, _, err := c.ListOffset(p.Topic, p.Partition, client.Latest)
		if err == nil && (offset < low || offset > min(high, end)) {
			err = fmt.Errorf("got %d, want from %d to %d", offset, low, min(high, end))
		}
		return err
	})
}

// failOver separates the clusters during a transaction. The source goes on taking writes, and the target becomes
// writable.
func (w *mirroring) failOver() bool {
	t := w.t
	// With 1000, the committed offset exceeds what the mirror can have copied.
	beyond := sim.Pick[int64](w.d, 0, 1000)
	copied, ok := w.commit(beyond)
	if !ok || !w.awaitGroup(copied, copied+beyond) {
		return false
	}
	before := w.target.readAll(w.own)
	if before == nil {
		return false
	}
	end := w.begin(w.source)
	w.produce(w.source)
	t.host.Clock.Sleep(time.Duration(w.d.Skewed(1, 300)) * time.Millisecond)
	w.link(t.world.Cut)
	w.produce(w.source)
	end(w.d.Chance(0.7))
	if w.d.Chance(0.5) {
		w.source.crashAndRestart(w.d)
	}
	w.write(w.source)
	if _, ok := w.commit(0); !ok || !w.operator("a failover", func(c *client.Client) error {
		_, err := w.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorFailOver})
		return err
	}) {
		return false
	}
	t.world.Reach("(mirror) failover")
	c, original := w.target.client("reader"), w.source.readAll(w.own)
	defer c.Close()
	return original != nil && all(w.own, func(l *partitionLog) bool {
		var x contents
		return t.eventually(checks.X4, fmt.Sprintf("mirror: %v after a failover", l), func() (err error) {
			x, err = readContents(c, l.name())
			switch {
			case err != nil:
			case x.stable < x.end:
				err = fmt.Errorf("consumers stop at the open transaction at %d", x.stable)
			case l.topic.plan.compacts():
				err = x.compactedPrefixOf(original[l], before[l].stable)
			case len(x.all) == 0:
				err = x.prefixOf(original[l], before[l].end)
			default:
				err = x.prefixOf(original[l], max(before[l].end, x.all[len(x.all)-1].Offset))
			}
			return err
		}) && (l != w.own[0] || w.awaitGroup(copied, x.end))
	}) && w.writeToTarget()
}

// writeToTarget checks that new producers' records are stored, in later leader epochs than all copied ones (X3).
func (w *mirroring) writeToTarget() bool {
	var batches []*client.Batch
	before := w.target.readAll(w.own)
	ok := before != nil && w.t.eventually(checks.X3, "mirror: a write after a failover", func() error {
		batches = slices.Concat(w.write(w.target), w.write(w.target), w.write(w.target))
		for _, b := range batches {
			if b.Outcome != client.Acked {
				return fmt.Errorf("%s-%d: %v: %w", b.Topic, b.Partition, b.Outcome, b.Err)
			}
		}
		return nil
	})
	after := w.target.readAll(w.own)
	return ok && after != nil && all(batches, func(b *client.Batch) bool {
		written := client.TopicPartition{Topic: b.Topic, Partition: b.Partition}
		l := w.own[slices.IndexFunc(w.own, func(l *partitionLog) bool { return l.name() == written })]
		got, old := within(after[l].all, b.Offset, b.Offset+1), before[l].all
		supersedes := func(r client.Fetched) bool { return r.Offset > b.Offset && bytes.Equal(r.Key, b.Records[0].Key) }
		if len(got) == 0 && l.topic.plan.compacts() && slices.ContainsFunc(after[l].all, supersedes) {
			return true
		}
		stored := len(got) > 0 && bytes.Equal(got[0].Value, b.Records[0].Value)
		inNewEpoch := stored && (len(old) == 0 || got[0].Epoch > old[len(old)-1].Epoch)
		if !inNewEpoch {
			w.t.violate(checks.X3, "mirror: a write after a failover was acknowledged at offset %d of %v, which has %+v, want %q in a new epoch",
				b.Offset, l, got, b.Records[0].Value)
			return false
		}
		return true
	})
}

// failBack makes the old source a mirror of the new one. The records that it truncates or aborts must be saved in a
// separate topic, and none that the source has committed (X2).
func (w *mirroring) failBack() bool {
	w.source, w.target, w.name = w.target, w.source, w.name+"-back"
	w.link(w.t.world.Heal)
	theirs, ours := w.source.readAll(w.own), w.target.readAll(w.own)
	if theirs == nil || ours == nil || !w.startMirror(w.own, true) ||
		!w.awaitEqual(checks.X2, "has two histories after a failback", w.own) {
		return false
	}
	w.t.world.Reach("(mirror) failback")
	c := w.target.client("lost")
	defer c.Close()
	removed := lacking(ours[w.own[0]].all, theirs[w.own[0]].all)
	return (len(removed) == 0 || w.awaitGroup(0, removed[0].Offset)) && all(w.own, func(l *partitionLog) bool {
		return w.t.eventually(checks.X2, fmt.Sprintf("mirror: the lost records of %v after a failback", l), func() error {
			if l.topic.plan.compacts() {
				return w.checkSaved(c, l, lacking(ours[l].final(), theirs[l].all))
			}
			var kept contents
			r, err := w.ask(c, adminapi.MirrorQuery{})
			for i := 0; err == nil && i < len(r.Lost); i++ {
				if r.Lost[i].Topic == l.topic.plan.Name && !r.Lost[i].Replaced {
					kept, err = readContents(c, client.TopicPartition{Topic: r.Lost[i].KeptIn, Partition: l.index})
				}
			}
			want := lacking(ours[l].all, theirs[l].all)
			aborted := lacking(ours[l].committed, theirs[l].committed)
			return cmp.Or(err, noneOf(lacking(want, kept.all), "is gone"),
				noneOf(lacking(aborted, kept.all), "was committed, and is gone"),
				noneOf(lacking(kept.all, lacking(ours[l].all, theirs[l].committed)), "is listed although the source has it"))
		})
	})
}

// checkSaved returns an error unless each of a partition's removed records is in one of its lost topics.
func (w *mirroring) checkSaved(c *client.Client, l *partitionLog, removed []client.Fetched) error {
	r, err := w.ask(c, adminapi.MirrorQuery{})
	if err != nil {
		return err
	}
	for _, lost := range r.Lost {
		if lost.Topic != l.topic.plan.Name {
			continue
		}
		kept, err := readContents(c, client.TopicPartition{Topic: lost.KeptIn, Partition: l.index})
		if err != nil {
			return err
		}
		removed = lacking(removed, kept.all)
	}
	return noneOf(removed, "is in no lost topic")
}

// failOverAsPlanned begins a planned failover while the target is behind. Nothing may be missing after it (X4).
func (w *mirroring) failOverAsPlanned() bool {
	w.link(w.t.world.Cut)
	w.write(w.source)
	offset, ok := w.commit(0)
	w.link(w.t.world.Heal)
	return ok && w.operator("a planned failover", func(c *client.Client) error {
		r, err := w.ask(c, adminapi.MirrorQuery{Operation: adminapi.MirrorFailOver, Planned: true})
		if err == nil && len(r.Failover.Waiting) > 0 {
			err = errors.New(strings.Join(r.Failover.Waiting, "; "))
		}
		return err
	}) && w.awaitEqual(checks.X4, "after a planned failover", w.own) && w.awaitGroup(offset, offset) && w.writeToTarget()
}

// unfence gives the main cluster's topics back to the other workloads after the planned failover.
func (w *mirroring) unfence() bool {
	if w.source.own != nil {
		return true
	}
	c := w.source.client("operator")
	defer c.Close()
	return w.t.eventually(checks.D17, "liveness: lifting the fences", func() error {
		defer c.Turn()
		var q adminapi.MirrorTopicsRequest
		q.Token = w.t.token()
		for send := adminTransport(c, c.Any()); ; {
			if r, err := adminapi.CallMirrorUnfence.Invoke(send, &q); err != nil || !r.Running {
				return err
			}
		}
	})
}
