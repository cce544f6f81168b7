package buckets

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/partition/remote"
)

// Manifests is the prefix of the objects that describe backups.
const Manifests = "backups/"

// ManifestName returns the name of a backup's manifest.
func ManifestName(number int32) string { return fmt.Sprintf("%s%010d", Manifests, number) }

// RestoreDocument exists in the cluster metadata from the beginning of a cluster's restore to its end.
const RestoreDocument = "remote/restore"

// ErrRestoring is the error of an operation that needs the restored state.
const ErrRestoring = Refusal("a restore is unfinished: run `millrace recover bucket` again")

// Restoring reports whether a restore of the whole cluster has begun and not ended.
func Restoring(image *catalog.Image) bool { return image.HasDocument(RestoreDocument) }

// Backups is what the cluster metadata records of the backups in one bucket. A number moves from Unfinished to Kept or to
// Dropped, and from Kept to Dropped.
type Backups struct {
	// Begun is the number of the last backup that was begun, and Complete that of the last complete one, which began at Time.
	Begun    int32     `json:"begun"`
	Complete int32     `json:"complete"`
	Time     time.Time `json:"time,omitzero"`
	// Index is that of the cluster metadata when the last complete backup began. It is 0 below feature level 8.
	Index uint64 `json:"index,omitempty"`

	// Running is set while backup Begun is being made.
	Running *RunningBackup `json:"running,omitempty"`
	// Unfinished are the running backup and the interrupted ones, whose copies it reuses.
	Unfinished []int32 `json:"unfinished,omitempty"`
	// Kept are the finished backups that this cluster may prune, oldest first.
	Kept []KeptBackup `json:"kept,omitempty"`
	// Dropped are the backups whose deletion is decided, but not recorded in the bucket yet.
	Dropped []int32 `json:"dropped,omitempty"`
	// Cancelled is the number of the last backup that an operator has cancelled.
	Cancelled int32 `json:"cancelled,omitempty"`
	// Damaged are the backups in which the last check has found unreadable objects.
	Damaged []int32 `json:"damaged,omitempty"`
	// Attempt is when backup Begun began, and Failure why the last attempt gave no complete backup.
	Attempt time.Time `json:"attempt,omitzero"`
	Failure string    `json:"failure,omitempty"`
}

// RunningBackup identifies the task that directs a backup.
type RunningBackup struct {
	Broker int32  `json:"broker"`
	Run    uint64 `json:"run"`
}

// KeptBackup is a finished backup.
type KeptBackup struct {
	Number int32     `json:"number"`
	Time   time.Time `json:"time"`
	// Size is that of its manifest, which can therefore be read before a listing shows it.
	Size    int64 `json:"size"`
	Partial bool  `json:"partial,omitempty"`
}

// Find returns a kept backup, or nil.
func (s *Backups) Find(number int32) *KeptBackup {
	if i := slices.IndexFunc(s.Kept, func(k KeptBackup) bool { return k.Number == number }); i >= 0 {
		return &s.Kept[i]
	}
	return nil
}

// DirectedBy reports whether a run is making the running backup.
func (s *Backups) DirectedBy(run uint64) bool { return s.Running != nil && s.Running.Run == run }

// SetDamaged records the result of a backup's check.
func (s *Backups) SetDamaged(number int32, damaged bool) {
	s.Damaged = slices.DeleteFunc(s.Damaged, func(n int32) bool { return n == number })
	if damaged {
		s.Damaged = append(s.Damaged, number)
	}
}

// Drop decides to delete backups that are not running.
func (s *Backups) Drop(numbers ...int32) {
	dropped := func(n int32) bool { return slices.Contains(numbers, n) }
	s.Dropped = append(slices.DeleteFunc(s.Dropped, dropped), numbers...)
	s.Unfinished, s.Damaged = slices.DeleteFunc(s.Unfinished, dropped), slices.DeleteFunc(s.Damaged, dropped)
	s.Kept = slices.DeleteFunc(s.Kept, func(k KeptBackup) bool { return dropped(k.Number) })
	if !dropped(s.Complete) {
		return
	}
	s.Complete, s.Time = 0, time.Time{}
	for _, k := range s.Kept {
		if !k.Partial {
			s.Complete, s.Time = k.Number, k.Time
		}
	}
}

// Backups returns the state of the bucket's backups.
func (k *Bucket) Backups(image *catalog.Image) (s Backups) {
	image.Document(k.documents+"backup", &s)
	return s
}

// BackedUpAt returns an index of the cluster metadata. No change after it is in the last complete backup.
func (k *Bucket) BackedUpAt(image *catalog.Image) uint64 {
	var s Backups
	version := image.Document(k.documents+"backup", &s)
	return cmp.Or(s.Index, version)
}

// ClaimedAt returns the index of the cluster metadata at which the cluster last claimed the bucket, or 0.
func (k *Bucket) ClaimedAt(image *catalog.Image) uint64 {
	return image.Document(k.documents+"claim", new(Claim))
}

// UpdateBackups changes the state atomically. It calls change again after a concurrent update.
func (k *Bucket) UpdateBackups(change func(*catalog.Image, *Backups) error) error {
	for {
		image, err := k.broker.Latest()
		if err != nil {
			return err
		}
		var s Backups
		version := image.Document(k.documents+"backup", &s)
		if err := change(image, &s); err != nil {
			return err
		}
		if err := k.broker.Change(catalog.NewDocument(k.documents+"backup", version, s)); !errors.Is(err, catalog.Conflict) {
			return err
		}
	}
}

// RelistBackups removes the markers by which another owner has deleted backups that this cluster keeps, if their manifests
// still exist. A manifest is deleted before its objects, so those backups are whole.
func (k *Bucket) RelistBackups() error {
	found := map[string]bool{}
	for _, prefix := range []string{Manifests, DeletedBackups} {
		if err := remote.Each(k.Client, prefix, func(o host.Object) error {
			found[o.Name] = true
			return nil
		}); err != nil {
			return err
		}
	}
	image, err := k.broker.Latest() // after the listing: a backup leaves Kept before this cluster writes its marker
	if err != nil {
		return err
	}
	var markers []string
	for _, kept := range k.Backups(image).Kept {
		if found[ManifestName(kept.Number)] && found[DeletedName(kept.Number)] {
			markers = append(markers, DeletedName(kept.Number))
		}
	}
	return k.remove(&Decision{Reason: relisted, name: k.scope(image)}, markers)
}

// Pins are the objects that the backups in a bucket need.
type Pins struct {
	// Uploads has the remote.Upload.Prefix of each extent that a manifest names.
	Uploads map[string]bool
	// Below has, by partition, the offset below which all extents are needed. Manifests of version 1 do not name them.
	Below map[string]int64
	// Deleted are the manifests of deleted backups. They pin their objects until they are gone.
	Deleted map[string]bool
}

// Has reports whether a backup needs a part of an extent.
func (p *Pins) Has(name string) bool {
	dir, u, _, ok := remote.ParseObject(name)
	return ok && (p.Uploads[u.Prefix(dir)] || u.Start < p.Below[dir])
}
