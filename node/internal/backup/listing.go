package backup

import (
	"errors"
	"maps"
	"slices"

	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/partition"
	"millrace/partition/remote"
)

// listedUpload is what a listing shows of an extent.
type listedUpload struct {
	parts int
	// last is its part with the highest number.
	last   host.Object
	number int
}

// listUploads lists the uploads of one partition in one area.
func listUploads(r remote.Reader, dir string) (map[remote.Upload]listedUpload, error) {
	all := map[remote.Upload]listedUpload{}
	return all, remote.Each(r, dir, func(o host.Object) error {
		in, id, number, ok := remote.ParseObject(o.Name)
		if !ok || in != dir {
			return nil
		}
		u := all[id]
		u.parts++
		if number >= u.number {
			u.last, u.number = o, number
		}
		all[id] = u
		return nil
	})
}

// eachLatestList visits the last generation of a partition's list under each claim, the oldest claim first.
func eachLatestList(r remote.Reader, id partition.ID, visit func(host.Object) error) error {
	all, err := remote.Sorted(r, buckets.ListPrefix(id))
	if err != nil {
		return err
	}
	for i, o := range all {
		if i+1 < len(all) && buckets.FirstGeneration(all[i+1].Name) == buckets.FirstGeneration(o.Name) {
			continue
		}
		if err := visit(o); err != nil {
			return err
		}
	}
	return nil
}

// readFooters returns the extents of the wanted uploads, by their start. It skips those that were never finished.
func readFooters(r remote.Reader, listed map[remote.Upload]listedUpload, wanted func(remote.Upload) bool) (all []remote.Extent, err error) {
	last := map[string]host.Object{}
	for u, l := range listed { //host:ordered it fills a map, whose keys are sorted below
		if wanted(u) {
			last[l.last.Name] = l.last
		}
	}
	for _, name := range slices.Sorted(maps.Keys(last)) {
		err := remote.Confirm(func() error {
			e, err := r.ReadFooter(last[name])
			if err == nil {
				all = append(all, e)
			}
			return err
		})
		unfinished := remote.Unreadable(err) && !errors.Is(err, host.ErrArchived)
		if err != nil && !unfinished {
			return nil, err
		}
	}
	return all, nil
}

// epochAt returns the leader epoch of an offset in an extent, or -1 if no batch begins at or before it.
func epochAt(x *remote.Index, offset int64) int32 {
	epoch := int32(-1)
	for _, e := range x.Epochs {
		if e.Start <= offset {
			epoch = e.Epoch
		}
	}
	return epoch
}
