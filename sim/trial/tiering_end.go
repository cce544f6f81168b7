package trial

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/limits"
	"millrace/net/wire"
	"millrace/node"
	"millrace/partition/remote"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// backupGroup is the consumer group for which backUp commits the first partition's acknowledged end offset.
const backupGroup = "backed-up"

// backupPoint holds the known end offsets and the offset of backupGroup when a backup began. They are lower bounds for
// its restore.
type backupPoint struct {
	ends      map[*partitionLog]int64
	committed int64
	// underLoad is set if transactions may have been open.
	underLoad bool
}

var backupKey = bytes.Repeat([]byte{7}, 32)

func (w *tieredStorage) backUpDuringLoad() {
	t, d := w.t, w.t.world.Draws("backups")
	c := (&site{t: t, name: "primary"}).client("backup")
	defer c.Close()
	for n := 0; n < w.plan.Backups && t.waitDuringLoad(time.Duration(d.Skewed(100, 2000))*time.Millisecond, nil); n++ {
		t.world.Note("backup: %v", w.backUp(c))
	}
}

func (w *tieredStorage) backUp(c *client.Client) error {
	first := w.t.partitions()[0]
	point := &backupPoint{ends: map[*partitionLog]int64{}, committed: first.ackedEnd, underLoad: !w.t.stop}
	if c.CommitOffset(backupGroup, first.topic.plan.Name, first.index, point.committed, "") != nil {
		w.commitInDoubt = true
	}
	for _, l := range w.t.trackedPartitions(true) {
		point.ends[l] = max(l.ackedEnd, l.high)
	}
	_, err := backupJob(c, adminapi.CallBackupCreate, &adminapi.BackupRequest{Token: w.t.token(), Key: backupKey})
	w.backupFailed = err != nil
	if err == nil {
		w.backedUp = point
		w.t.world.Reach("(tiering) backup")
	}
	return err
}

// faultily runs step while brokers of s crash TieringPlan.Crashes times. The store's faults are enabled for at most the
// first five seconds.
func (w *tieredStorage) faultily(s *site, step func() bool) bool {
	w.store.faulty, w.store.downUntil = true, 0
	calm := func() { w.store.faulty = false }
	w.t.world.After(5*time.Second, calm)
	defer calm()
	return s.withCrashes(w.t.world.Draws("tiering/ending"), w.plan.Crashes, step)
}

// turnOff disables tiering for the plan's topics. Each log must keep a suffix of its records, and the objects that no
// backup needs must be deleted.
func (w *tieredStorage) turnOff() bool {
	t, s := w.t, &site{t: w.t, name: "primary"}
	c, before := s.client("operator"), s.readAll(t.partitions())
	defer c.Close()
	if before == nil || !w.faultily(s, func() bool {
		return all(t.topics, func(topic *topicState) bool {
			return t.eventually(checks.D17, "liveness: turning tiering off", func() error {
				c.Turn()
				if err := c.AlterTopic(topic.plan.Name, "remote.log.delete.on.disable", new("true")); err != nil {
					return err
				}
				return c.AlterTopic(topic.plan.Name, "remote.storage.enable", new("false"))
			})
		})
	}) {
		return false
	}
	return w.awaitSweeps(s) && all(t.partitions(), func(l *partitionLog) bool {
		return t.eventually(checks.B5, fmt.Sprintf("bucket: %v without tiering", l), func() error {
			image, dir := node.Newest(s.brokers()[0].running), remote.Dir(remote.Topics, l.topic.id, l.index)
			if err := w.leftover(image, dir, nil); err != nil {
				return err
			}
			after, err := readContents(c, l.name())
			return cmp.Or(err, before[l].equals(&after, false))
		})
	})
}

// deleteTopics deletes the plan's topics, creates a backup that supersedes the earlier ones, and checks the bucket with
// awaitSweeps.
func (w *tieredStorage) deleteTopics() bool {
	t, s := w.t, &site{t: w.t, name: "primary"}
	c := s.client("operator")
	defer c.Close()
	return w.faultily(s, func() bool {
		return all(t.topics, func(topic *topicState) bool {
			return t.eventually(checks.D17, "liveness: deleting a tiered topic", func() error {
				c.Turn()
				if err := c.DeleteTopic(topic.plan.Name); !client.IsCode(err, wire.ErrUnknownTopicOrPartition) {
					return err
				}
				return nil
			})
		})
	}) && t.eventually(checks.D17, "liveness: a backup", func() error { return w.backUp(c) }) && w.awaitSweeps(s)
}

// backUpLast makes a backup with records that are not tiered yet. With busy, records and commits continue meanwhile.
func (w *tieredStorage) backUpLast(s *site, busy bool) bool {
	t, c, writer := w.t, s.client("operator"), w.t.newClient("last writer", ActorPlan{})
	defer c.Close()
	defer writer.Close()
	ok := t.produceToAll(writer)
	t.spawn("last writer", func() {
		for l, n := t.partitions()[0], 0; busy && n < 20 && t.produceToAll(writer); n++ {
			_ = writer.CommitOffset(backupGroup+"-moving", l.topic.plan.Name, l.index, l.ackedEnd, "")
		}
	})
	ok = ok && t.eventually(checks.D17, "liveness: a backup", func() error { return w.backUp(c) })
	busy = false
	return ok && t.await("the last writer", func() bool { return t.loadTasks == 0 })
}

// restore destroys the cluster, restores it into a new one, and compares their logs (B6). The new cluster starts first,
// and must not write to the bucket before the restore.
func (w *tieredStorage) restore() bool {
	t, old := w.t, &site{t: w.t, name: "primary"}
	s := t.newSite("restored", sim.Pick(t.world.Draws("tiering/nodes"), 1, 1, 3), w.configure)
	complete := w.plan.Ending == endingBackup
	t.host.Clock.Sleep(time.Second)
	planned := complete || w.backedUp == nil || w.plan.Backups < 3
	repeated := t.exempt(checks.ExemptRestoreAfterFailedBackup, !planned && w.backupFailed)
	if (planned || repeated) && !w.backUpLast(old, !complete) {
		return false
	}
	w.store.readOnly = true // the cluster is lost from here on
	before := old.readAll(t.trackedPartitions(true))
	if before == nil || !t.readEverything(beforeRestore) {
		return false
	}
	for _, b := range t.brokers {
		b.node.Crash(sim.Power)
	}
	t.host.Clock.Sleep(w.plan.ListLag + time.Second)
	w.inherited = w.store.objects
	w.restoring, w.store.readOnly = true, false
	c := s.client("operator")
	defer c.Close()
	if !w.faultily(s, func() bool {
		return t.eventually(checks.D17, "liveness: the restore", func() error {
			q := &adminapi.RestoreRequest{Token: t.token(), Key: backupKey}
			_, err := backupJob(c, adminapi.CallBackupRestore, q)
			// A full history loses spans, and retention may have deleted all that the uploads share with the backup.
			trimmed := t.world.Reached()[limits.HistorySpans.Counter()] > 0
			unproven := trimmed && says(err, "--accept-unproven-uploads")
			if t.exempt(checks.ExemptUnprovenUploads, unproven) {
				q.Token, q.AcceptUnknownHistory = t.token(), true
				_, err = backupJob(c, adminapi.CallBackupRestore, q)
			}
			if err != nil && strings.Contains(err.Error(), "needs an empty cluster") { // the response to an earlier attempt was lost
				return nil
			}
			return err
		})
	}) {
		return false
	}
	return all(t.trackedPartitions(true), func(l *partitionLog) bool {
		_, known := w.backedUp.ends[l]
		if t.exempt(checks.ExemptPartitionAfterBackup, !known && w.uploaded[l] <= before[l].start) {
			return true
		}
		return t.eventually(checks.B6, fmt.Sprintf("restore: %v", l), func() error {
			return w.compareRestored(c, l, before[l], complete)
		})
	}) && w.awaitSweeps(s) && s.stop()
}

func (w *tieredStorage) compareRestored(c *client.Client, l *partitionLog, original *contents, complete bool) error {
	x, err := readContents(c, l.name())
	want := w.backedUp.ends[l]
	if original.start < w.uploaded[l] {
		want = max(want, w.uploaded[l])
	}
	if w.t.exempt(checks.ExemptRestoredRetention, l.hasRetention && x.start > original.start) {
		original.start = x.start
		original.all, original.committed = within(original.all, original.start, original.end), within(original.committed, original.start, original.end)
	}
	switch {
	case err != nil:
	case x.end < want || x.stable < x.end:
		err = fmt.Errorf("it ends at %d with the last stable offset %d, want at least %d for both", x.end, x.stable, want)
	case complete && original.stable == original.end:
		err = x.equals(original, l.topic.plan.compacts())
	case l.topic.plan.compacts():
		if w.t.exempt(checks.ExemptCompactedAfterAbort, w.backedUp.underLoad) {
			want = 0
		}
		err = x.compactedPrefixOf(original, want)
	default:
		err = x.prefixOf(original, want)
	}
	if err != nil || l != w.t.partitions()[0] {
		return err
	}
	offset, _, err := c.FetchOffset(backupGroup, l.topic.plan.Name, l.index)
	moving, _, failed := c.FetchOffset(backupGroup+"-moving", l.topic.plan.Name, l.index)
	if err = cmp.Or(err, failed); err == nil && (max(offset, moving) > x.end || (offset < w.backedUp.committed && !w.commitInDoubt)) {
		err = fmt.Errorf("the groups are at %d and %d, want from %d to the end %d", offset, moving, w.backedUp.committed, x.end)
	}
	return err
}
