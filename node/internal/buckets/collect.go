package buckets

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/storage/bucketio"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/copyguard"
	"millrace/partition/remote"
)

// maxDecisions limits the decisions that one pass holds in memory.
const maxDecisions = 10_000

// collector carries out the decisions of one bucket, on the active controller.
type collector struct {
	*Bucket
	// pinned are the decisions that wait for a backup or a replica. They are read again when manifests has changed, or
	// at recheckAt.
	pinned    map[string]bool
	manifests []host.Object
	recheckAt host.Instant
	// aside is what set-aside copies need. The decisions that wait for one are in pinned too, until this changes.
	aside asidePins
	// finished are the decisions that the last pass has deleted.
	finished map[string]bool
	// tally is nil except for an operator's Free.
	tally *tally
}

func (k *Bucket) collectForever() {
	s, clock := k.service, k.broker.Host.Clock
	c := collector{Bucket: k, pinned: map[string]bool{}}
	for last := clock.Now(); s.Tasks.Sleep(s.Interval()); {
		k.checkWritten()
		image := k.broker.Store.Catalog()
		if !s.broker.IsController() || !mayCollect(k.Status().Err) || Restoring(image) {
			k.stuck.Store(new(error))
			continue
		}
		pause := s.DeletionInterval()
		if *k.stuck.Load() != nil {
			pause = min(pause, 30*s.Interval())
		}
		if clock.Now().Sub(last) < pause {
			continue
		}
		err := c.pass(k.scope(image))
		if err != nil {
			err = notDeleting(err)
		}
		s.Warn(err)
		k.stuck.Store(&err)
		last = clock.Now()
	}
}

func notDeleting(cause error) error {
	return fmt.Errorf("expired objects are not being deleted: %w", cause)
}

// mayCollect reports whether the result of a heartbeat allows recorded decisions to be carried out. A full bucket takes
// no heartbeat, so this cluster may be a copy. But it takes no decision of a copy either, and the owner would carry out
// the same ones.
func mayCollect(heartbeat error) bool {
	return heartbeat == nil || errors.Is(heartbeat, bucketio.ErrFull)
}

// pass carries out the decisions whose grace period is over. It reads the decisions, then the metadata, and then the
// manifests. A backup that may need their objects is therefore seen either as running or by its manifest.
func (c *collector) pass(scope string) error {
	grace := c.service.Grace()
	due, err := c.dueDecisions(scope, grace)
	if err != nil || len(due) == 0 {
		return err
	}
	if err := c.Beat(); !mayCollect(err) {
		return err
	}
	policy, err := c.broker.Store.Policies.Confirm()
	if err != nil {
		return err
	}
	if c.broker.Layers(policy.Image).Duration(config.RemoteGrace) > grace {
		return nil // the next pass chooses by the longer period
	}
	var ineffective error
	for _, d := range due {
		if c.finished[d.name] && d.Reason != "" { // it was read again, and not only listed
			ineffective = fmt.Errorf("delete %s: %w", d.name, errNotDeleted)
		}
	}
	return cmp.Or(c.carryOutAll(scope, due), ineffective)
}

// carryOutAll deletes what no backup or copy needs of decisions that the caller has read before.
func (c *collector) carryOutAll(scope string, due []*Decision) error {
	c.finished = map[string]bool{}
	image, err := c.inScope(scope)
	if err != nil {
		return err
	}
	backups := c.Backups(image)
	due = slices.DeleteFunc(due, func(d *Decision) bool { return d.awaitsBackup(backups) })
	due = c.withoutHeldByReplicas(image, due)

	// A manifest goes before the objects that it names, so every manifest in the bucket can be restored.
	var refused error
	due = slices.DeleteFunc(due, func(d *Decision) bool {
		manifests := slices.DeleteFunc(slices.Clone(d.Prefixes), func(p string) bool { return !isManifest(p) })
		err := c.delete(d, manifests)
		if err != nil {
			refused = err
		}
		return err != nil
	})
	pins, err := c.service.ReadPins(c.Bucket)
	if err != nil {
		return err
	}
	c.refreshAside(image)
	// A decision that the store refuses, as under Object Lock, must not stop the others.
	for _, d := range due {
		err := c.carryOut(d, pins, backups.Unfinished)
		if errors.Is(err, host.ErrBucketRefused) || errors.Is(err, ErrIncompleteListing) {
			refused = err
		} else if err != nil {
			return err
		}
	}
	return refused
}

// withoutHeldByReplicas removes and pins the decisions whose uploads a replica may still list.
func (c *collector) withoutHeldByReplicas(image *catalog.Image, due []*Decision) []*Decision {
	replicas := c.service.newReplicaCheck(image)
	return slices.DeleteFunc(due, func(d *Decision) bool {
		held := replicas.holds(d)
		if held {
			c.pinned[d.name] = true
		}
		return held
	})
}

// refreshAside asks the brokers what their copies need now.
func (c *collector) refreshAside(image *catalog.Image) {
	if now := c.readAsidePins(image); !now.equal(c.aside) {
		c.aside = now
		clear(c.pinned)
	}
}

func (c *collector) dueDecisions(scope string, grace time.Duration) ([]*Decision, error) {
	clock := c.broker.Host.Clock
	if len(c.pinned) > 0 {
		c.refreshAside(c.broker.Store.Catalog())
		manifests, err := remote.Sorted(c.Client, Manifests)
		if err != nil {
			return nil, err
		}
		if !slices.Equal(manifests, c.manifests) || clock.Now() >= c.recheckAt {
			c.manifests, c.recheckAt = manifests, clock.Now().Add(c.service.SweepInterval())
			clear(c.pinned)
		}
	}
	count, now := 0, c.broker.Store.AgreedWall()
	afterStart := copyguard.Grace{Period: grace, Uptime: c.service.uptime()}
	return c.readDecisions(scope, func(name string, at time.Time) bool {
		if now.Sub(at) < grace || c.pinned[name] {
			return false
		}
		if afterStart.Holds(now.Sub(at) - grace) {
			return false
		}
		count++
		return count <= maxDecisions
	})
}

// delete is Bucket.remove, except in a dry run.
func (c *collector) delete(d *Decision, names []string) error {
	if c.tally != nil && c.tally.dryRun {
		return nil
	}
	return c.remove(d, names)
}

// namesCopy reports whether an object was uploaded by one of the decision's backups. The uploads of an unfinished
// backup stay, because its next attempt continues with them.
func (d *Decision) namesCopy(name string, unfinished []int32) bool {
	_, upload, _, isPart := remote.ParseObject(name)
	backup := upload.Epoch
	return isPart && slices.Contains(d.Copies, backup) && !slices.Contains(unfinished, backup)
}

// awaitsBackup reports whether the running backup may have found the decision's objects in use, and so may name them.
func (d *Decision) awaitsBackup(b Backups) bool { return b.Running != nil && b.Begun <= d.Backup }

// remove is the only function that deletes from a bucket. It first checks that the decision is still in force.
func (k *Bucket) remove(d *Decision, names []string) error {
	if len(names) == 0 {
		return nil
	}
	if d.Reason != probed {
		scope := d.name[:strings.LastIndex(d.name, "/")+1]
		if _, err := k.inScope(scope); err != nil {
			return err
		}
		if names[0] != d.name {
			k.broker.Host.Log.Info("deleting objects from the bucket", "reason", string(d.Reason), "objects", len(names), "first", names[0])
		}
	}
	return k.Client.Delete(names...)
}
