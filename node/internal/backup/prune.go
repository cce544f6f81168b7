package backup

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/storage/bucketio"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/store"
	"millrace/partition/remote"
)

// maintain is the active controller's task that ends interrupted backups, prunes old ones, and records their deletion.
func (s *Service) maintain() {
	for s.tasks.Sleep(s.buckets.Interval()) {
		image := s.broker.Store.Catalog()
		if !s.broker.IsController() || buckets.Restoring(image) {
			continue
		}
		state := s.bucket.Backups(image)
		if state.Running != nil {
			_, err := s.checkDirector(state.Running)
			s.buckets.Warn(err)
		} else {
			var paused int32
			image.Document(catalog.CompactionPause, &paused)
			s.resumeCompaction(paused)
		}
		if s.bucket.Status().Err == nil && len(s.expired(s.broker.Store.Policies.Local(), &state)) > 0 {
			// UpdateBackups confirms the image by a read index, again for each attempt.
			s.buckets.Warn(s.bucket.UpdateBackups(func(confirmed *catalog.Image, state *buckets.Backups) error {
				state.Drop(s.expired(store.DeletionPolicy{Image: confirmed}, state)...)
				return nil
			}))
		}
		for _, k := range s.buckets.All {
			if k.Status().Err == nil {
				s.buckets.Warn(s.recordDropped(k))
			}
		}
	}
}

// expired returns the backups to prune now.
func (s *Service) expired(policy store.DeletionPolicy, state *buckets.Backups) []int32 {
	image := policy.Image
	if image.HasDocument(catalog.RemoteHold) {
		return nil
	}
	if !policy.CoversCluster() {
		return nil // backup.keep.count and backup.keep.ms are from the recovered metadata too
	}
	l := s.broker.Layers(image)
	numbers := surplus(state, l.Int(config.BackupKeepCount), l.Duration(config.BackupKeepAge), s.broker.Store.AgreedWall())
	return slices.DeleteFunc(numbers, func(number int32) bool { return isBeingRestored(image, number) })
}

// surplus returns the backups that neither backup.keep.count nor backup.keep.ms keeps. Partial and damaged backups never
// take the place of a complete one.
func surplus(state *buckets.Backups, keepCount int64, keepAge time.Duration, now time.Time) (numbers []int32) {
	var newer, newerComplete int64
	for _, kept := range slices.Backward(state.Kept) {
		successors := newerComplete
		if kept.Partial {
			successors = newer
		}
		if successors >= keepCount && now.Sub(kept.Time) >= keepAge {
			numbers = append(numbers, kept.Number)
		}
		newer++
		if !kept.Partial && !slices.Contains(state.Damaged, kept.Number) {
			newerComplete++
		}
	}
	return numbers
}

// isBeingRestored reports whether the unfinished restore of a topic needs a backup.
func isBeingRestored(image *catalog.Image, number int32) bool {
	for id, x := range image.Imports.All {
		var state restoreState
		if x.Active && image.Document(catalog.TopicRestore+id.String(), &state) > 0 && state.Number == number {
			return true
		}
	}
	return false
}

// recordDropped turns the dropped backups of a bucket into decisions.
func (s *Service) recordDropped(k *buckets.Bucket) error {
	image := s.broker.Store.Catalog()
	dropped := k.Backups(image).Dropped
	if len(dropped) == 0 {
		return nil
	}
	if err := k.Owns(); err != nil {
		return err
	}
	v, err := s.inventoryOf(k)
	if err != nil {
		return err
	}
	for _, number := range dropped {
		copies, err := v.copiesOf(number)
		if err != nil {
			return err
		}
		// The marker comes first: another cluster must not list a backup whose objects are about to go.
		marker := buckets.DeletedName(number)
		err = k.Client.PutJSON(marker, number, true)
		if err != nil && !errors.Is(err, host.ErrExist) && k.Client.GetJSON(marker, 64, new(int32)) != nil {
			return err
		}
		if err := k.Decide(image, dropOf(number, copies)); err != nil {
			return err
		}
		if err := k.UpdateBackups(func(_ *catalog.Image, state *buckets.Backups) error {
			state.Dropped = slices.DeleteFunc(state.Dropped, func(n int32) bool { return n == number })
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

func dropOf(number int32, copies []int32) buckets.Decision {
	manifest := buckets.ManifestName(number)
	return buckets.Decision{Reason: buckets.BackupDropped, Prefixes: []string{manifest}, Copies: copies}
}

// droppedBackups returns the decisions that recordDropped has yet to record.
func (s *Service) droppedBackups(k *buckets.Bucket) (all []buckets.Decision, _ error) {
	v, err := s.inventoryOf(k)
	if err != nil {
		return nil, err
	}
	for _, number := range v.state.Dropped {
		copies, err := v.copiesOf(number)
		if err != nil {
			return nil, err
		}
		all = append(all, dropOf(number, copies))
	}
	return all, nil
}

// copiesOf returns the numbers of the backups that have uploaded a backup's copies, as far as that is known.
func (v *inventory) copiesOf(number int32) ([]int32, error) {
	numbers := []int32{number}
	e, missing := v.find(number)
	if missing != nil {
		return numbers, nil
	}
	m, err := v.read(e)
	if err == nil {
		err = m.eachExtent(func(area, _ string, e *remote.Extent) {
			if area == remote.Copies && !slices.Contains(numbers, e.Epoch) {
				numbers = append(numbers, e.Epoch)
			}
		})
	}
	if remote.Unreadable(err) {
		err = nil
	}
	return numbers, err
}

func (r *run) delete(q *adminapi.BackupDeleteRequest) error {
	k, v, err := r.holding(q.Number)
	if err != nil {
		return err
	}
	if slices.Contains(r.bucket.Backups(r.broker.Store.Catalog()).Unfinished, q.Number) {
		return fmt.Errorf("backup %d is unfinished: use `millrace backup cancel`", q.Number)
	}
	e, err := v.find(q.Number)
	if err != nil {
		return err
	}
	if e.deleted {
		return adminapi.Errorf(wire.ErrResourceNotFound, "backup %d is already deleted", q.Number)
	}
	if err := k.Owns(); err != nil {
		return err
	}
	if err := r.findSoleCopies(v, e); err != nil {
		return err
	}
	if err := k.UpdateBackups(func(image *catalog.Image, state *buckets.Backups) error {
		if buckets.Restoring(image) || isBeingRestored(image, q.Number) {
			return buckets.ErrRestoring
		}
		if err := r.refuseLast(q); err != nil { // within the update, so that two deletions cannot rely on each other
			return err
		}
		state.Drop(q.Number)
		return nil
	}); err != nil {
		return err
	}
	r.report.URL, r.report.Number = k.URL, q.Number
	r.report.DeleteAfter = r.broker.Host.Clock.Wall().Add(r.buckets.Grace()).UTC()
	err = r.retry(func() error { return r.recordDropped(k) })
	if errors.Is(err, bucketio.ErrFull) { // the metadata has the deletion
		r.warn("the bucket is full, so the grace period begins once it has room: `millrace remote free` does not wait")
		return nil
	}
	return err
}

// refuseLast refuses to leave the cluster without a complete backup.
func (r *run) refuseLast(q *adminapi.BackupDeleteRequest) error {
	if q.Force {
		return nil
	}
	others := &run{Service: r.Service}
	if err := others.list(nil); err != nil {
		return err
	}
	for _, b := range others.report.Backups {
		if b.Number != q.Number && b.State == adminapi.BackupComplete {
			return nil
		}
	}
	return fmt.Errorf("no complete backup would be left without backup %d: run `millrace backup` first, or add --force", q.Number)
}
