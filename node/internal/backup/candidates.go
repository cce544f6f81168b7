package backup

import (
	"cmp"
	"math"
	"slices"

	"millrace/partition/remote"
)

// candidate is an extent that a restore may take records from.
type candidate struct {
	location
	// unreadableUntil is the offset below which it was found unreadable, and cause why.
	unreadableUntil int64
	cause           error
	index           *remote.Index
}

// location names an extent of a partition.
type location struct {
	// InTier selects the bucket of remote.storage.url instead of that for backups.
	InTier bool
	Area   string
	Extent remote.Extent
}

// isTiered reports whether a restored partition can list the extent where it is.
func (l location) isTiered() bool { return l.InTier && l.Area == remote.Topics }

func candidatesOf(inTier bool, area string, extents []remote.Extent) (all []*candidate) {
	for _, e := range extents {
		all = append(all, &candidate{location: location{inTier, area, e}})
	}
	return all
}

// findCandidates sets the candidates, in the order of preference, and the range of offsets to restore.
func (p *planner) findCandidates() error {
	stored := &p.job.Stored
	p.Start, p.End, p.Epoch, p.History = stored.Start, stored.End, stored.LeaderEpoch, stored.History
	named, err := decodeExtents(stored.Extents)
	if err != nil {
		return err
	}
	tiered, copies := candidatesOf(p.InTier, remote.Topics, named), candidatesOf(p.InTier, remote.Copies, stored.Copies)
	if p.Version == versionUnnamed && stored.Tiered > stored.Start {
		if tiered, err = p.unlisted(p.InTier, func(u remote.Upload) bool { return u.Start < stored.Tiered }); err != nil {
			return err
		}
		if tiered, err = p.withoutOtherLeaders(tiered); err != nil {
			return err
		}
	}
	p.saved = slices.Concat(tiered, copies)
	var newer []*candidate
	if p.Newer {
		if newer, err = p.findNewer(); err != nil {
			return err
		}
	}
	if p.Adopt { // only a prefix of tiered extents can stay in the bucket
		p.candidates = slices.Concat(tiered, newer, copies)
	} else {
		p.candidates = slices.Concat(tiered, copies, newer)
	}
	return nil
}

// unlisted returns tiered extents by a listing. Where several overlap, that of the latest leader comes first.
func (p *planner) unlisted(inTier bool, wanted func(remote.Upload) bool) ([]*candidate, error) {
	listed, err := p.listing(inTier, remote.Topics)
	if err != nil {
		return nil, err
	}
	extents, err := readFooters(p.reader(inTier), listed, wanted)
	slices.SortStableFunc(extents, func(a, b remote.Extent) int { return cmp.Or(cmp.Compare(b.Epoch, a.Epoch), cmp.Compare(b.End, a.End)) })
	return candidatesOf(inTier, remote.Topics, extents), err
}

func startOf(all []*candidate) int64 {
	return slices.MinFunc(all, func(a, b *candidate) int { return cmp.Compare(a.Extent.Start, b.Extent.Start) }).Extent.Start
}

func endOf(all []*candidate) (end int64) {
	for _, c := range all {
		end = max(end, c.Extent.End)
	}
	return end
}

func hasUpload(all []*candidate, u remote.Upload) bool {
	return slices.ContainsFunc(all, func(c *candidate) bool { return c.Extent.Upload == u })
}

// containing returns the first candidate with an offset, or nil.
func containing(all []*candidate, offset int64) *candidate {
	for _, c := range all {
		if c.Extent.Start <= offset && offset < c.Extent.End {
			return c
		}
	}
	return nil
}

// withoutOtherLeaders filters a listing of uploads from below feature level 7, whose names do not show their cluster. It
// drops the extents whose leader epochs contradict the backup, as those of a restored or recovered cluster may, and all
// that their uploader or a later leader has added. That is no evidence for the rest.
func (p *planner) withoutOtherLeaders(all []*candidate) ([]*candidate, error) {
	stored, diverged := &p.job.Stored, int32(math.MaxInt32)
	superseded := map[*candidate]bool{}
	for _, c := range all {
		if c.Extent.Start >= stored.End {
			continue
		}
		if err := p.readIndex(c); remote.Unreadable(err) {
			continue
		} else if err != nil {
			return nil, err
		}
		epoch := epochAt(c.index, min(c.Extent.End, stored.End)-1)
		hasLast := c.Extent.End >= stored.End && stored.LastEpoch >= 0
		switch {
		case epoch > stored.LeaderEpoch:
			diverged = min(diverged, c.Extent.Epoch)
		case hasLast && epoch != stored.LastEpoch:
			superseded[c] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return c.Extent.Epoch >= diverged || superseded[c] }), nil
}
