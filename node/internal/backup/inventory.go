package backup

import (
	"fmt"
	"maps"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/partition/remote"
)

// entry is a backup that a bucket has, or should have.
type entry struct {
	number int32
	// size is that of the manifest.
	size int64
	// deleted backups are in their grace period. unfinished ones have a manifest, but were never reported as finished.
	deleted, unfinished bool
}

// inventory is what a bucket and the cluster metadata say about backups.
type inventory struct {
	reader remote.Reader
	state  buckets.Backups
	// entries ascend by number. highest is the highest number that was ever used.
	entries []entry
	highest int32
	// deleted has the numbers of all deleted backups, also after their grace period.
	deleted map[int32]bool
}

func (s *Service) inventoryOf(k *buckets.Bucket) (*inventory, error) {
	image, err := s.broker.Latest()
	if err != nil {
		return nil, err
	}
	v := &inventory{reader: k.Client, state: k.Backups(image)}
	v.highest = v.state.Begun
	sizes, deleted := map[int32]int64{}, map[int32]bool{}
	v.deleted = deleted
	for _, number := range v.state.Dropped {
		deleted[number] = true
	}
	for _, kept := range v.state.Kept {
		sizes[kept.Number] = kept.Size
	}
	for _, prefix := range []string{buckets.Manifests, buckets.DeletedBackups} {
		if err := remote.Each(v.reader, prefix, func(o host.Object) error {
			number := buckets.BackupNumber(o.Name)
			v.highest = max(v.highest, number)
			if prefix == buckets.DeletedBackups {
				deleted[number] = true
			} else if number > 0 {
				sizes[number] = o.Size
			}
			return nil
		}); err != nil {
			return nil, err
		}
	}
	for _, number := range slices.Sorted(maps.Keys(sizes)) {
		v.entries = append(v.entries, entry{number: number, size: sizes[number],
			deleted:    deleted[number],
			unfinished: slices.Contains(v.state.Unfinished, number)})
	}
	return v, nil
}

// listed returns the backups that `backup list` shows as finished.
func (v *inventory) listed() []entry {
	return slices.DeleteFunc(slices.Clone(v.entries), func(e entry) bool { return e.deleted || e.unfinished })
}

// find also finds a deleted backup.
func (v *inventory) find(number int32) (entry, error) {
	i := slices.IndexFunc(v.entries, func(e entry) bool { return e.number == number })
	if i < 0 {
		return entry{}, adminapi.Errorf(wire.ErrResourceNotFound, "there is no backup %d: see `millrace backup list`", number)
	}
	return v.entries[i], nil
}

func (v *inventory) read(e entry) (*manifest, error) { return readManifest(v.reader, e.number, e.size) }

// maxProbed limits the reads that look for manifests which a listing has omitted.
const maxProbed = 100

// unaccounted returns the manifests of the next backup, and of the newest ones that are neither known nor deleted.
func (v *inventory) unaccounted() (names []string) {
	for n := v.highest + 1; n > 0 && len(names) < maxProbed; n-- {
		if !v.deleted[n] && !v.has(n) && !slices.Contains(v.state.Unfinished, n) {
			names = append(names, buckets.ManifestName(n))
		}
	}
	return names
}

// checkedInventory is inventoryOf, but fails if the listing omits a backup. Only a listing shows the inherited ones.
func (s *Service) checkedInventory(k *buckets.Bucket) (*inventory, error) {
	v, err := s.inventoryOf(k)
	if err != nil {
		return nil, err
	}
	late, err := k.CheckUnlisted(buckets.Manifests, v.unaccounted())
	if err != nil || len(late) == 0 {
		return v, err
	}
	return s.inventoryOf(k)
}

// readPins reads every manifest of a bucket, whichever cluster wrote it. It fails if one is unreadable, since that backup
// may need any object.
func (s *Service) readPins(k *buckets.Bucket) (*buckets.Pins, error) {
	v, err := s.checkedInventory(k)
	if err != nil {
		return nil, err
	}
	pins := &buckets.Pins{Uploads: map[string]bool{}, Below: map[string]int64{}, Deleted: map[string]bool{}}
	for _, e := range v.entries {
		pins.Deleted[buckets.ManifestName(e.number)] = e.deleted
		m, err := v.read(e)
		if err == nil {
			err = m.pin(pins)
		}
		switch {
		case remote.Unreadable(err) && e.deleted:
		case remote.Unreadable(err):
			return nil, fmt.Errorf("%w: put it back, or run `millrace backup delete %d`", err, e.number)
		case err != nil:
			return nil, err
		}
	}
	return pins, nil
}

func (m *manifest) pin(pins *buckets.Pins) error {
	for _, t := range m.Topics {
		for index, p := range t.Stored {
			if m.Version == versionUnnamed && p.Tiered > p.Start {
				dir := t.partition(int32(index)).RemoteDir()
				pins.Below[dir] = max(pins.Below[dir], p.Tiered)
			}
		}
	}
	return m.eachExtent(func(_, dir string, e *remote.Extent) { pins.Uploads[e.Prefix(dir)] = true })
}

// holding returns the bucket that has a backup, with its inventory. For the number 0 it is the first that has any. The
// bucket of tiered storage may have backups from before backup.storage.url was set.
func (s *Service) holding(number int32) (k *buckets.Bucket, v *inventory, err error) {
	for _, k = range slices.Backward(s.buckets.All) {
		if v, err = s.inventoryOf(k); err != nil {
			return nil, nil, err
		}
		if v.has(number) {
			break
		}
	}
	return k, v, nil
}

// has reports whether the bucket has a backup, or for the number 0 whether it lists any.
func (v *inventory) has(number int32) bool {
	if number == 0 {
		return len(v.listed()) > 0
	}
	_, missing := v.find(number)
	return missing == nil
}

// skips reports whether an error is that of a lost bucket of tiered storage, which the backups in their own bucket outlive.
func (r *run) skips(k *buckets.Bucket, err error) bool {
	if err == nil || k == r.bucket {
		return false
	}
	r.warn("it is unknown whether %s has backups too: %v", k.Config, err)
	return true
}

func (r *run) list(*adminapi.BackupListRequest) error {
	for _, k := range r.buckets.All {
		v, err := r.inventoryOf(k)
		if r.skips(k, err) {
			continue
		}
		if err != nil {
			return err
		}
		for _, e := range v.listed() {
			info, _, err := v.describe(e)
			if err != nil {
				return err
			}
			info.URL = k.URL
			r.report.Backups = append(r.report.Backups, info)
		}
		if n := len(v.state.Unfinished); n > 0 {
			info := adminapi.BackupInfo{Number: v.state.Unfinished[n-1], State: adminapi.BackupInterrupted, Time: v.state.Attempt, URL: k.URL}
			if v.state.Running != nil {
				info.State = adminapi.BackupRunning
			}
			r.report.Backups = append(r.report.Backups, info)
		}
	}
	return nil
}

// describe reads a backup's manifest, which is nil if it is unreadable.
func (v *inventory) describe(e entry) (adminapi.BackupInfo, *manifest, error) {
	info := adminapi.BackupInfo{Number: e.number, State: adminapi.BackupComplete}
	info.Inherited = v.state.Find(e.number) == nil && v.state.Complete != e.number
	m, err := v.read(e)
	if err == nil {
		err = m.eachExtent(func(_, _ string, e *remote.Extent) { info.Bytes += e.Bytes })
	}
	if remote.Unreadable(err) {
		info.State, info.Problems = adminapi.BackupDamaged, []string{err.Error()}
		return info, nil, nil
	}
	if err != nil {
		return info, nil, err
	}
	info.Cluster, info.Time, info.Topics, info.Encrypted = m.Cluster, m.Time, len(m.Topics), m.Nonce != nil
	info.Problems = m.failures()
	switch {
	case slices.Contains(v.state.Damaged, e.number):
		info.State = adminapi.BackupDamaged
	case len(info.Problems) > 0:
		info.State = adminapi.BackupPartial
	}
	return info, m, nil
}
