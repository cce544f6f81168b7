package trial

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node"
	"millrace/partition"
	"millrace/partition/remote"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// tieredStorage is the workload of a TieringPlan. The other workloads read and check the tiered topics as they do any
// others, which shows that the bucket serves the same data as a disk (B5). durability.go checks that acknowledged
// batches are on disks or in the bucket (B1).
type tieredStorage struct {
	noHooks
	t     *trial
	plan  *TieringPlan
	store *objectStore
	// backedUp is what had been acknowledged when the last successful backup began; nil without one.
	backedUp *backupPoint
	// backupFailed means that a later backup may be partial, which a restore would refuse.
	backupFailed bool
	// commitInDoubt is set once a commit of backupGroup has failed, and may still take effect.
	commitInDoubt bool
	// uploaded are the offsets up to which the leaders have reported their partitions to be in the bucket.
	uploaded map[*partitionLog]int64
	// restoring lets a second cluster write to the bucket.
	restoring bool
	// inherited are the objects that the lost cluster has left. The restored one keeps those that it does not know.
	inherited ordered.Map[ordered.String, *object]
}

func newTieredStorage(t *trial) workload {
	if t.plan.Tiering == nil {
		return nil
	}
	w := &tieredStorage{t: t, plan: t.plan.Tiering, uploaded: map[*partitionLog]int64{}}
	w.store = newObjectStore(t, "bucket", func(b *broker) bool { return b.siteConfig != nil && !w.restoring })
	w.store.faulty = true
	return w
}

func (w *tieredStorage) configure(b *broker, c *node.Config) {
	c.Bucket = w.store.clientFor(b)
	c.RemoteBlockBytes, c.RemoteExtents = w.plan.BlockBytes, w.plan.Extents
	maps.Copy(c.Properties, map[string]string{
		"remote.storage.url": "s3://simulated", "remote.cache.bytes": fmt.Sprint(w.plan.CacheBytes), "remote.sweep.interval.ms": "3000",
		"remote.log.manager.task.interval.ms": fmt.Sprint(w.plan.Interval.Milliseconds()), "remote.upload.max.wait.ms": "1000",
		"remote.delete.grace.ms": fmt.Sprint(w.plan.Grace.Milliseconds()), "backup.keep.count": "1", "backup.keep.ms": "0",
	})
}

// tiers reports whether the run keeps a topic in the object store.
func (t *trial) tiers(p *TopicPlan) bool {
	return workloadOf[*tieredStorage](t) != nil && !p.compacts()
}

// configsOf returns the configs with which a topic is created.
func (t *trial) configsOf(p *TopicPlan) []string {
	if !t.tiers(p) {
		return p.Configs
	}
	return append(slices.Clip(p.Configs), "remote.storage.enable", "true", "local.retention.bytes", fmt.Sprint(t.plan.Tiering.LocalBytes))
}

// offDisks reports whether no disk needs the batch at an offset, because the bucket has it or may have deleted it.
func (t *trial) offDisks(l *partitionLog, offset int64) bool {
	if !t.tiers(&l.topic.plan) {
		return false
	}
	explained := offset < l.maxStart || workloadOf[*tieredStorage](t).store.holds(l, offset)
	return t.exempt(checks.ExemptTieredRetention, !explained && l.hasRetention) || explained
}

// extraPause slows the load down, so that it lasts for several upload intervals.
func (w *tieredStorage) extraPause() time.Duration { return w.plan.Interval / 5 }

func (w *tieredStorage) start() {
	t, d := w.t, w.t.world.Draws("bucket/outages")
	t.spawn("backups", w.backUpDuringLoad)
	t.spawn("object store outages", func() {
		if w.plan.Down {
			w.store.downUntil = math.MaxInt64
		}
		for left := w.plan.Outages; !t.stop; t.host.Clock.Sleep(200 * time.Millisecond) {
			w.checkBudget()
			if left > 0 && d.Chance(0.1) {
				left--
				t.world.Struck("bucket: outage")
				w.store.downUntil = max(w.store.downUntil, t.world.Now()+time.Duration(d.Skewed(100, 8000))*time.Millisecond)
			}
		}
		w.store.faulty = false
	})
}

// checkBudget starts a task on each running broker that checks that its cache of tiered data is within
// TieringPlan.CacheBytes (B4).
func (w *tieredStorage) checkBudget() {
	for _, b := range w.t.liveBrokers() {
		running := b.running
		if b.up() && !b.stopping {
			b.node.Go("harness: cache", func() {
				if used := node.RemoteCacheBytes(running); used > w.plan.CacheBytes {
					w.t.violate(checks.B4, "bucket: %s caches %d bytes, above its budget of %d", b.node.Name(), used, w.plan.CacheBytes)
				}
			})
		}
	}
}

func (w *tieredStorage) at(p phase) bool {
	switch {
	case p == phaseHealed:
		return w.awaitUploads() && w.awaitSweeps(&site{t: w.t})
	case p != phaseRestarted:
		return true
	}
	w.checkBudget()
	if w.lookUpTimes() && w.plan.Ending != "" {
		w.t.world.Reach("(tiering) " + w.plan.Ending)
		map[string]func() bool{
			endingOff: w.turnOff, endingDelete: w.deleteTopics, endingRestore: w.restore, endingBackup: w.restore,
			endingCareless: w.runCarelessOperator, endingSnapshots: w.runSnapshotOperator,
		}[w.plan.Ending]()
	}
	return false // the topics or the brokers may be gone
}

// earliestPendingUpload is the ListOffsets timestamp that requests the first offset not yet in the bucket.
const earliestPendingUpload = -6

// awaitUploads waits until the bucket has all records of the plan's topics.
func (w *tieredStorage) awaitUploads() bool {
	c := w.t.newClient("uploads", ActorPlan{})
	defer c.Close()
	return all(w.t.partitions(), func(l *partitionLog) bool {
		return w.t.eventually(checks.D17, fmt.Sprintf("liveness: the upload of %v", l), func() error {
			c.Turn()
			start, _, err := c.ListOffset(l.topic.plan.Name, l.index, client.Earliest)
			pending, _, failed := c.ListOffset(l.topic.plan.Name, l.index, earliestPendingUpload)
			if err = cmp.Or(err, failed); err != nil {
				return err
			}
			behind := max(start, pending) < l.high
			if behind && !w.t.wallClockJumped() {
				return fmt.Errorf("it is at offset %d of %d", pending, l.high)
			}
			w.t.exempt(checks.ExemptLateUploadByClock, behind)
			w.uploaded[l] = pending
			return nil
		})
	})
}

// confirmingReads is the number of corrupt downloads after which a broker takes the object for corrupt.
const confirmingReads = 4

// awaitSweeps waits until the bucket has every part that a replica in s refers to (B2), and no tiered object that
// should have been deleted (B3). It also fails the run if a broker has logged a missing or corrupt object.
func (w *tieredStorage) awaitSweeps(s *site) bool {
	// A broker downloads the objects that a late listing omits.
	counts := slices.Sorted(maps.Values(w.store.corruptReads))
	misled := w.plan.ListLag > 0 && len(counts) > 0 && slices.Max(counts) >= confirmingReads
	for _, b := range s.brokers() {
		reported := b.node.Said("an object in remote storage is missing or corrupt") > 0
		if !w.t.exempt(checks.ExemptCorruptDownloads, reported && misled) && reported {
			w.t.violate(checks.B2, "bucket: %s has found that a listed object is missing", b.node.Name())
			return false
		}
	}
	return w.t.eventually(checks.B3, "bucket: at rest", func() error { return w.compareLists(s) })
}

func (w *tieredStorage) compareLists(s *site) error {
	if w.store.pending > 0 || !all(s.brokers(), (*broker).up) {
		return errors.New("writes are in flight, or a broker is down")
	}
	listed, image := map[string]bool{}, node.Newest(s.brokers()[0].running)
	for t := range image.StoredTopics {
		listed[remote.TopicDir(remote.Topics, t.ID)+"topic"] = true
		for index := range t.Partitions {
			if err := w.addListed(s, partition.ID{Topic: t.ID, Index: int32(index)}, listed); err != nil {
				return err
			}
		}
	}
	return w.leftover(image, remote.Topics, listed)
}

// addListed adds to listed the parts that any replica of a partition refers to. It returns an error if one is missing
// or corrupt, or if a broker is down.
func (w *tieredStorage) addListed(s *site, id partition.ID, listed map[string]bool) error {
	for _, b := range s.brokers() {
		if !b.up() {
			return errBrokerDown
		}
		for _, e := range node.RemoteList(b.running, id).All() {
			for part := range e.Parts {
				name := e.Object(id.RemoteDir(), part)
				if o, ok := w.store.objects.Get(ordered.String(name)); !ok || crc32.ChecksumIEEE(o.data) != w.store.sums[name] {
					return checks.B2.Errorf("a listed object is missing or corrupt: %s on %s", name, b.node.Name())
				}
				listed[name] = true
			}
		}
	}
	return nil
}

// lookUpTimes checks that ListOffsets for the timestamp of one random record returns the first offset with that
// timestamp or a later one (B5).
func (w *tieredStorage) lookUpTimes() bool {
	c, d := w.t.newClient("times", ActorPlan{Timeout: 30 * time.Second}), w.t.world.Draws("bucket/times")
	defer c.Close()
	l := sim.Pick(d, w.t.partitions()...)
	return w.t.eventually(checks.B5, fmt.Sprintf("bucket: a look-up by time in %v", l), func() error {
		x, err := readContents(c, l.name())
		if err != nil || len(x.all) == 0 {
			return err
		}
		at := sim.Pick(sim.NewDraws(w.t.plan.Seed, "bucket/time"), x.all...).Timestamp
		want := x.all[slices.IndexFunc(x.all, func(r client.Fetched) bool { return r.Timestamp >= at })].Offset
		got, _, err := c.ListOffset(l.topic.plan.Name, l.index, at)
		if err == nil && got != want {
			err = fmt.Errorf("got offset %d for time %d, want %d", got, at, want)
		}
		return err
	})
}

func (w *tieredStorage) coverage(counts map[string]int) {
	counts["(tiering) objects written"] = len(w.store.sums)
}
