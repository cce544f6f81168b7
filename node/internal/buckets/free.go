package buckets

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/host"
)

// tally counts what Free deletes.
type tally struct {
	adminapi.BucketFreed
	dryRun bool
	// seen has the objects of a dry run, which several decisions may name.
	seen map[string]bool
	// last is the sample that shows whether the deletions had an effect.
	last string
}

// count does nothing on a nil tally.
func (t *tally) count(o host.Object) {
	if t == nil || t.seen[o.Name] {
		return
	}
	if t.dryRun {
		t.seen[o.Name] = true
	}
	t.last = o.Name
	t.Objects++
	t.Bytes += o.Size
}

// Free is an operator's way out of a full bucket. It carries out the recorded decisions, those of dropped backups and
// the given ones, without a grace period and without needing a write. The operator vouches for what a heartbeat would
// prove: that this cluster is no copy. since is as for Decide.
func (k *Bucket) Free(since *catalog.Image, unrecorded []Decision, dryRun bool) (none adminapi.BucketFreed, _ error) {
	if !dryRun {
		_ = k.Beat() // if it succeeds, it stops all copies; inScope repeats its reads
	}
	scope := k.scope(since)
	dropped, err := k.service.DroppedBackups(k)
	if err != nil {
		return none, err
	}
	count := 0
	due, err := k.readDecisions(scope, func(string, time.Time) bool {
		count++
		return count <= maxDecisions
	})
	if err != nil {
		return none, err
	}
	image, err := k.inScope(scope)
	if err != nil {
		return none, err
	}
	if err := k.service.refuseWhileReading(image); err != nil {
		return none, err
	}
	begun := k.Backups(image).Begun
	for _, d := range slices.Concat(unrecorded, dropped) {
		d.name, d.Backup = scope, begun
		due = append(due, &d)
	}
	c := collector{Bucket: k, pinned: map[string]bool{}, tally: &tally{dryRun: dryRun, seen: map[string]bool{}}}
	err = c.carryOutAll(scope, due)
	if err == nil && !dryRun && c.tally.last != "" {
		err = k.checkDeleted(c.tally.last)
	}
	c.tally.URL, c.tally.Pinned = k.URL, len(c.pinned) > 0
	return c.tally.BucketFreed, err
}

func (k *Bucket) checkDeleted(name string) error {
	exists, err := k.Client.Exists(name)
	if exists {
		return fmt.Errorf("delete %s: %w: run `millrace remote test`", name, errNotDeleted)
	}
	return err
}

// refuseWhileReading protects the operations that may read objects in their grace period.
func (s *Service) refuseWhileReading(image *catalog.Image) error {
	if s.Backup.Backups(image).Running != nil {
		return Refusal("a backup is running: wait for its end, or run `millrace backup cancel`")
	}
	for _, x := range image.Imports.All {
		if x.Active && x.Kind == catalog.Restored {
			return ErrRestoring
		}
	}
	return nil
}
