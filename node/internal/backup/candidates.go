package backup

import (
	"cmp"
	"math"
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/buckets"
	"millrace/node/internal/tiering"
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
	p.Start, p.End, p.Epoch = stored.Start, stored.End, stored.LeaderEpoch
	named, err := decodeExtents(stored.Extents)
	if err != nil {
		return err
	}
	tiered, copies := candidatesOf(p.InTier, remote.Topics, named), candidatesOf(p.InTier, remote.Copies, stored.Copies)
	if p.Version == versionUnnamed && stored.Tiered > stored.Start {
		if tiered, err = p.unlisted(p.InTier, func(u remote.Upload) bool { return u.Start < stored.Tiered }); err != nil {
			return err
		}
		if tiered, _, err = p.sameHistory(tiered); err != nil {
			return err
		}
	}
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

// tieredLog is what was uploaded of a partition under one claim. Its claim is zero for the uploads from before
// feature level 7, which only a listing shows.
type tieredLog struct {
	tiering.PublishedList
	// published is false if the bucket lacks the list.
	published bool
	extents   []*candidate
}

// findNewer returns what tiered storage has uploaded after the backup, and extends the range of offsets to it. Of several
// clusters that have owned the bucket, it takes the last one that has continued the backup.
func (p *planner) findNewer() ([]*candidate, error) {
	logs, err := p.readLists()
	if err != nil {
		return nil, err
	}
	var chosen *tieredLog
	for i, l := range logs {
		continues, err := p.complete(l, i == len(logs)-1 && len(p.Superseded) == 0)
		if err != nil {
			return nil, err
		}
		if continues && (chosen == nil || l.replaces(chosen, p.End)) {
			chosen = l
		}
	}
	if chosen == nil {
		return nil, nil
	}
	p.expiredBelow = chosen.LogStart
	if !chosen.published && p.Expires && len(chosen.extents) > 0 { // without a list, retention is the only known cause
		byStart := func(a, b *candidate) int { return cmp.Compare(a.Extent.Start, b.Extent.Start) }
		p.expiredBelow = slices.MinFunc(chosen.extents, byStart).Extent.Start
	}
	if p.Version == 0 {
		p.Start, p.End = chosen.LogStart, chosen.LogStart
	}
	if endOf(chosen.extents) <= p.End {
		return nil, nil
	}
	p.End = endOf(chosen.extents)
	return chosen.extents, nil
}

// replaces reports whether a later log is of the same cluster, or has added or deleted records after the backup's end.
func (l *tieredLog) replaces(earlier *tieredLog, end int64) bool {
	if l.Claim.Token == earlier.Claim.Token {
		return true
	}
	if l.Closed || l.LogStart > max(earlier.LogStart, end) {
		return true
	}
	return slices.ContainsFunc(l.extents, func(c *candidate) bool { return c.Extent.End > end && !earlier.has(c.Extent.Upload) })
}

func (l *tieredLog) has(u remote.Upload) bool {
	return slices.ContainsFunc(l.extents, func(c *candidate) bool { return c.Extent.Upload == u })
}

// complete adds the uploads that are newer than a log's list, and reports whether the log continues the backup.
// alone means that no other cluster is known to have uploaded after it.
func (p *planner) complete(l *tieredLog, alone bool) (bool, error) {
	stored, listedEnd := &p.job.Stored, endOf(l.extents)
	tagged := l.Claim.Number > 0
	otherCluster := tagged && p.Claim.Number > 0 && l.Claim.Token != p.Claim.Token
	later, err := p.unlisted(true, func(u remote.Upload) bool {
		if !tagged { // a restore raises the leader epochs by more than a stride
			return alone || p.Version == 0 || u.Epoch-stored.LeaderEpoch < catalog.EpochStride
		}
		return !l.Closed && u.HasTag(l.Claim.Tag()) && u.Start >= listedEnd && u.Epoch >= l.LeaderEpoch
	})
	if err != nil {
		return false, err
	}
	l.extents = slices.DeleteFunc(append(l.extents, later...), func(c *candidate) bool { return c.Extent.End < stored.Tiered })
	if endOf(l.extents) <= stored.End {
		return true, nil
	}
	same, proved, err := p.sameHistory(l.extents)
	unproved := otherCluster && stored.End > stored.Start && !proved
	if err != nil {
		return false, err
	}
	if len(same) == len(l.extents) && !unproved {
		return true, nil
	}
	p.Warning = "the bucket has newer records that do not continue this backup; they are left out, and kept there"
	l.extents = same
	return !tagged, nil // a listing mixes the uploads of all clusters
}

func endOf(all []*candidate) (end int64) {
	for _, c := range all {
		end = max(end, c.Extent.End)
	}
	return end
}

// readLists returns a log for each published list, oldest first. It begins with one without a list if the backup's
// cluster has published none.
func (p *planner) readLists() (logs []*tieredLog, err error) {
	r := p.reader(true)
	err = remote.Each(r, buckets.ListPrefix(p.job.ID), func(o host.Object) error {
		l := &tieredLog{published: true}
		var extents []remote.Extent
		// Its leader may have extended it since the listing.
		err := remote.Confirm(func() error { return r.GetJSON(o.Name, o.Size+16<<10, &l.PublishedList) })
		if err == nil {
			extents, err = decodeExtents(l.Extents)
		}
		if remote.Unreadable(err) {
			p.Warning = "its list of uploads is unreadable, so it is unknown whether the last ones are missing"
			return nil
		}
		l.extents = candidatesOf(true, remote.Topics, extents)
		if !slices.Contains(p.Superseded, l.Claim) {
			logs = append(logs, l)
		}
		return err
	})
	listed := slices.ContainsFunc(logs, func(l *tieredLog) bool { return l.Claim == p.Claim })
	mayHaveUploaded := p.Version == versionUnnamed || (p.Version == versionNamed && p.Claim.Number > 0)
	if len(logs) == 0 || (mayHaveUploaded && !listed) {
		logs = slices.Insert(logs, 0, &tieredLog{PublishedList: tiering.PublishedList{Claim: p.Claim}})
	}
	return logs, err
}

// sameHistory drops the extents that have other records than the backup at the same offsets, as those of a restored or
// recovered cluster may, and all that their uploader or a later leader has added. proved says that one of the extents
// has the backup's last record, which by its leader epoch vouches for all before it.
func (p *planner) sameHistory(all []*candidate) (same []*candidate, proved bool, err error) {
	stored, diverged := &p.job.Stored, int32(math.MaxInt32)
	superseded := map[*candidate]bool{}
	for _, c := range all {
		if c.Extent.Start >= stored.End {
			continue
		}
		if err := p.readIndex(c); remote.Unreadable(err) {
			continue
		} else if err != nil {
			return nil, false, err
		}
		epoch := epochAt(c.index, min(c.Extent.End, stored.End)-1)
		hasLast := c.Extent.End >= stored.End && stored.LastEpoch >= 0
		switch {
		case epoch > stored.LeaderEpoch:
			diverged = min(diverged, c.Extent.Epoch)
		case hasLast && epoch != stored.LastEpoch:
			superseded[c] = true
		case hasLast:
			proved = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(c *candidate) bool { return c.Extent.Epoch >= diverged || superseded[c] }), proved, nil
}
