package backup

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/buckets"
	"millrace/node/store"
	"millrace/partition/history"
	"millrace/partition/remote"
)

const (
	errEnded     = buckets.Refusal("the backup was cancelled, or another one has replaced it")
	errCancelled = buckets.Refusal("the backup was cancelled")
	errBusy      = buckets.Refusal("another backup is running")
)

// maxUnfinished limits the interrupted backups whose copies are kept for reuse.
const maxUnfinished = 100

// joinOrBegin waits for a running backup. If that has all that the request needs, it becomes c.m. Otherwise a new backup
// begins. begun is the last backup that had begun before the request.
func (c *creation) joinOrBegin(begun int32) (joined bool, err error) {
	for {
		if state := c.bucket.Backups(c.broker.Store.Catalog()); state.Running != nil || state.Begun > begun {
			if joined, err := c.join(state.Begun, state.Begun > begun); joined || err != nil {
				return joined, err
			}
		}
		if err := c.retryUpTo(6, c.begin); !errors.Is(err, errBusy) {
			return false, err
		}
	}
}

// join waits until a backup has ended, and reports whether it serves the request.
func (c *creation) join(number int32, beganLater bool) (bool, error) {
	state := c.bucket.Backups(c.broker.Store.Catalog())
	for state.Begun == number && state.Running != nil {
		p, err := c.checkDirector(state.Running)
		if err != nil {
			return false, err
		}
		c.setProgress(p.Done, p.Total)
		if !c.tasks.Sleep(100 * time.Millisecond) {
			return false, tasks.ErrStopped
		}
		state = c.bucket.Backups(c.broker.Store.Catalog())
	}
	if state.Cancelled == number {
		return false, errCancelled
	}
	kept := state.Find(number)
	if kept == nil {
		return false, nil
	}
	m, err := readManifest(c.bucket.Client, number, kept.Size)
	if err != nil {
		return false, nil
	}
	if m.Quick && !c.quick {
		return false, nil
	}
	settings, err := m.open(c.key)
	if err != nil {
		return false, nil
	}
	if !beganLater && !c.unchangedSince(m, settings) {
		return false, nil
	}
	c.m = m
	return true, nil
}

// unchangedSince reports whether the topics, configs, log ends, queues and settings still equal those in m, and no
// transaction is open.
func (c *creation) unchangedSince(m *manifest, settings []catalog.Record) bool {
	if m.Version < versionNamed || len(m.failures()) > 0 {
		return false
	}
	now, err := c.readEnds()
	if err != nil || now.offline || int64(len(now.ends)) != countPartitions(m.Topics) {
		return false
	}
	for _, stored := range m.Topics {
		t, ok := now.image.TopicByID(stored.ID)
		if !ok || t.Name != stored.Name || !slices.Equal(t.Configs, stored.Configs) {
			return false
		}
		for index, p := range stored.Stored {
			end := now.ends[stored.partition(int32(index))]
			if end == nil || !p.covers(end) {
				return false
			}
		}
	}
	return slices.EqualFunc(settings, now.image.PortableRecords(), func(a, b catalog.Record) bool { return reflect.DeepEqual(a, b) })
}

// covers reports whether a backup at a cut would save nothing more of the partition.
func (p *storedPartition) covers(c *partitionCut) bool {
	open := c.Stable < c.End // such a transaction may be committed already, and only lack its marker
	rewritten := history.Compare(c.Last, p.History).Conflicts()
	return c.End == p.End && !open && !rewritten && bytes.Equal(c.Queues, p.Queues)
}

// checkDirector returns the progress of the running backup. If its director is gone, it records the interruption.
func (s *Service) checkDirector(running *buckets.RunningBackup) (progress, error) {
	p, err := s.progressCall().To(running.Broker, &running.Run, 2*time.Second)
	director, registered := s.broker.Store.Catalog().Broker(running.Broker)
	// A link that is down for a moment must not end a backup.
	mayBeRunning := s.broker.Cluster.Alive(running.Broker) || (registered && !director.Fenced)
	if p.Active || (err != nil && mayBeRunning) {
		return p, nil
	}
	return p, s.endRun(running.Run, fmt.Sprintf("it was interrupted on broker %d", running.Broker))
}

// endRun records that a backup has ended unfinished. The next one reuses its copies.
func (s *Service) endRun(id uint64, reason string) error {
	return s.bucket.UpdateBackups(func(_ *catalog.Image, state *buckets.Backups) error {
		if state.DirectedBy(id) {
			state.Running, state.Failure = nil, reason
		}
		return nil
	})
}

// begin gives the backup its number, and reads the previous one.
func (c *creation) begin() error {
	if err := c.bucket.Beat(); err != nil && !errors.Is(err, catalog.Conflict) {
		return err
	}
	var v *inventory
	highest := int32(0) // numbers are unique across both buckets, and across the clusters that have owned them
	for _, k := range c.buckets.All {
		other, err := c.inventoryOf(k)
		switch {
		case err == nil:
			v, highest = other, max(highest, other.highest)
		case k == c.bucket:
			return err
		default: // an outage of tiered storage must not stop a backup into another bucket
			highest = k.Backups(c.broker.Store.Catalog()).Begun
		}
	}
	var kept []buckets.KeptBackup
	if err := c.bucket.UpdateBackups(func(image *catalog.Image, state *buckets.Backups) error {
		switch {
		case buckets.Restoring(image):
			return buckets.ErrRestoring
		case state.Running == nil:
			c.recordBegin(state, v, highest)
		case !state.DirectedBy(c.id): // otherwise an attempt whose response was lost has succeeded
			return errBusy
		}
		c.m = &manifest{Version: versionNamed, Cluster: image.ClusterID, Number: state.Begun, Time: state.Attempt}
		c.began = image.Index
		c.unfinished, kept = state.Unfinished, state.Kept
		c.quick = c.quick && !mayBeDamaged(state)
		return nil
	}); err != nil {
		return err
	}
	c.base = new(manifest)
	if len(kept) == 0 {
		return nil
	}
	last := kept[len(kept)-1]
	base, err := readManifest(c.bucket.Client, last.Number, last.Size)
	if remote.Unreadable(err) {
		c.base.Number = last.Number
		c.baseDamaged.Add(1)
		return nil
	}
	c.base = base
	return err
}

// mayBeDamaged reports whether the bucket may have objects that are known to be corrupt, which a listing would accept.
func mayBeDamaged(state *buckets.Backups) bool {
	return len(state.Damaged) > 0 || lastIsPartial(state)
}

func lastIsPartial(state *buckets.Backups) bool {
	n := len(state.Kept)
	return n > 0 && state.Kept[n-1].Partial
}

func (c *creation) recordBegin(state *buckets.Backups, v *inventory, highest int32) {
	if e, err := v.find(state.Complete); err == nil && len(state.Kept) == 0 && !e.deleted { // release 0.1.0 has made it
		state.Kept = []buckets.KeptBackup{{Number: e.number, Time: state.Time, Size: e.size}}
	}
	state.Begun = max(state.Begun, highest) + 1
	state.Running = &buckets.RunningBackup{Broker: c.broker.Config.NodeID, Run: c.id}
	state.Attempt = c.broker.Host.Clock.Wall().UTC()
	state.Unfinished = append(state.Unfinished, state.Begun)
	if len(state.Unfinished) > maxUnfinished {
		state.Drop(state.Unfinished[0])
	}
}

// stillRunning returns an error if the backup has been ended, or the cluster cannot write to the bucket.
func (c *creation) stillRunning() error {
	image, err := c.broker.Latest()
	if err != nil {
		return err
	}
	if state := c.bucket.Backups(image); !state.DirectedBy(c.id) {
		return errEnded
	}
	return c.bucket.Owns()
}

// finish records the backup, whose manifest is in the bucket. The manifest now pins what it has reused.
func (c *creation) finish() error {
	m, failures := c.m, c.m.failures()
	size, err := remote.JSONSize(m)
	if err != nil {
		return err
	}
	damaged := c.baseDamaged.Load() > 0
	if damaged {
		c.tiering.CountUnreadable()
		c.warn("backup %d has missing or corrupt objects; `millrace backup verify` checks all backups", c.base.Number)
	}
	return c.retry(func() error {
		return c.bucket.UpdateBackups(func(image *catalog.Image, state *buckets.Backups) error {
			if state.Find(m.Number) != nil {
				return nil
			}
			if !state.DirectedBy(c.id) {
				return errEnded
			}
			state.Dropped = append(state.Dropped, state.Unfinished[:len(state.Unfinished)-1]...)
			state.Running, state.Unfinished, state.Failure = nil, nil, summarize(failures)
			state.Kept = append(state.Kept, buckets.KeptBackup{Number: m.Number, Time: m.Time, Size: size, Partial: len(failures) > 0})
			if len(failures) == 0 {
				state.Complete, state.Time, state.Index = m.Number, m.Time, c.began
			}
			if damaged {
				state.SetDamaged(c.base.Number, true)
			}
			state.Drop(c.expired(store.DeletionPolicy{Image: image}, state)...)
			return nil
		})
	})
}

// abort ends a backup that has failed, and returns the error for its client.
func (c *creation) abort(cause error) error {
	if c.tasks.Stopped() {
		return cause
	}
	_ = c.endRun(c.id, cause.Error()) // otherwise the active controller finds that the run is gone
	if c.bucket.Backups(c.broker.Store.Catalog()).Cancelled == c.m.Number {
		return errCancelled
	}
	return fmt.Errorf("backup %d has failed, and the next one continues it: %w", c.m.Number, cause)
}

func (r *run) cancel(*adminapi.BackupCancelRequest) error {
	return r.bucket.UpdateBackups(func(_ *catalog.Image, state *buckets.Backups) error {
		if len(state.Unfinished) == 0 {
			return adminapi.Errorf(wire.ErrResourceNotFound, "no backup is running or interrupted")
		}
		r.report.Number = state.Begun
		state.Running, state.Cancelled, state.Failure = nil, state.Begun, ""
		state.Drop(slices.Clone(state.Unfinished)...)
		return nil
	})
}
