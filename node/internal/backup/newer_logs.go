package backup

import (
	"cmp"
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/tiering"
	"millrace/partition/history"
	"millrace/partition/remote"
)

// tieredLog is what was uploaded of a partition under one claim. Its claim is zero for the uploads from before
// feature level 7, which only a listing shows.
type tieredLog struct {
	tiering.PublishedList
	// published is false if the bucket lacks the list.
	published bool
	extents   []*candidate
	// history is that of its last readable extent.
	history history.History
	fit     fit
}

func (l *tieredLog) tagged() bool { return l.Claim.Number > 0 }

func (l *tieredLog) has(u remote.Upload) bool { return hasUpload(l.extents, u) }

// findNewer returns what tiered storage has besides the backup's extents, and extends the range of offsets to it.
func (p *planner) findNewer() ([]*candidate, error) {
	logs, err := p.readLists()
	if err != nil {
		return nil, err
	}
	for i, l := range logs {
		alone := i == len(logs)-1 && len(p.Superseded) == 0
		if err := p.examine(l, alone); err != nil {
			return nil, err
		}
	}
	chosen := p.chooseLog(logs)
	if chosen == nil {
		return nil, nil
	}
	p.unproved = p.unproved || chosen.fit == fitUnknown
	if chosen.fit == fitDisputed {
		p.Warning = "its last records were uploaded before `remote claim`, perhaps by a copy of the cluster"
	}
	p.expiredBelow = chosen.LogStart
	if !chosen.published && p.Expires && len(chosen.extents) > 0 { // without a list, retention is the only known cause
		p.expiredBelow = startOf(chosen.extents)
	}
	if p.Version == 0 {
		p.Start, p.End = chosen.LogStart, chosen.LogStart
	}
	if p.Expired && len(chosen.extents) > 0 {
		p.Start = min(p.Start, startOf(chosen.extents))
	} else if endOf(chosen.extents) <= p.End {
		return nil, nil
	}
	p.End = max(p.End, endOf(chosen.extents))
	return chosen.extents, nil
}

// readLists returns a log for each published list, oldest first. It begins with one without a list if the backup's
// cluster has published none.
func (p *planner) readLists() (logs []*tieredLog, err error) {
	r := p.reader(true)
	err = eachLatestList(r, p.job.ID, func(o host.Object) error {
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
		logs = slices.Insert(logs, 0, &tieredLog{Claim: p.Claim})
	}
	return logs, err
}

// examine adds the uploads that a log's list lacks, and compares the log with the backup. alone means that no other
// cluster is known to have uploaded after it.
func (p *planner) examine(l *tieredLog, alone bool) (err error) {
	if err := p.addLater(l, alone); err != nil {
		return err
	}
	if l.history, err = p.lastHistory(l.extents); err != nil {
		return err
	}
	if err := p.addExpired(l); err != nil {
		return err
	}
	l.fit, err = p.compareWithBackup(l)
	return err
}

// addLater adds the uploads that are newer than a log's list.
func (p *planner) addLater(l *tieredLog, alone bool) error {
	stored, listedEnd := &p.job.Stored, endOf(l.extents)
	later, err := p.unlisted(true, func(u remote.Upload) bool {
		if !l.tagged() { // a restore raises the leader epochs by more than a stride
			return alone || p.Version == 0 || u.Epoch-stored.LeaderEpoch < catalog.EpochStride
		}
		return !l.Closed && u.Start >= listedEnd && l.isOfLastLeaders(u)
	})
	if err != nil {
		return err
	}
	if l.tagged() {
		l.extents = append(l.extents, later...)
		return nil
	}
	// A listing mixes the uploads of all clusters.
	later = slices.DeleteFunc(later, func(c *candidate) bool { return c.Extent.End < stored.Tiered })
	same, err := p.withoutOtherLeaders(later)
	if err != nil {
		return err
	}
	l.extents = append(l.extents, same...)
	if others := slices.DeleteFunc(later, func(c *candidate) bool { return l.has(c.Extent.Upload) }); endOf(others) > stored.End {
		newer := slices.ContainsFunc(others, func(c *candidate) bool { return c.Extent.Epoch > stored.LeaderEpoch })
		p.omit(startOf(others), endOf(others), fitDiffers.reason(), alone && newer)
	}
	return nil
}

// isOfLastLeaders reports whether an upload is by the leader that published the list, or by one after it.
func (l *tieredLog) isOfLastLeaders(u remote.Upload) bool {
	return u.HasTag(l.Claim.Tag()) && u.Epoch >= l.LeaderEpoch
}

// lastHistory returns the history of the readable extent that reaches furthest.
func (p *planner) lastHistory(all []*candidate) (history.History, error) {
	byEnd := slices.SortedStableFunc(slices.Values(all), func(a, b *candidate) int { return cmp.Compare(b.Extent.End, a.Extent.End) })
	for _, c := range byEnd {
		err := p.readIndex(c)
		if err == nil {
			return c.index.History, nil
		}
		if !remote.Unreadable(err) {
			return history.History{}, err
		}
	}
	return history.History{}, nil
}

// addExpired adds the extents that have left a log's list, and are still in the bucket for their grace period. Without
// planOptions.Expired it adds only those after the backup's end.
func (p *planner) addExpired(l *tieredLog) error {
	after := p.job.Stored.End
	if p.Expired {
		after = 0
	} else if p.Version == 0 {
		return nil
	}
	if l.LogStart <= after {
		return nil
	}
	found, err := p.unlisted(true, func(u remote.Upload) bool { return u.Start < l.LogStart && !l.has(u) && !hasUpload(p.saved, u) })
	if err != nil {
		return err
	}
	var unknown []*candidate
	for _, c := range found {
		if c.Extent.End <= after {
			continue
		}
		if err := p.readIndex(c); remote.Unreadable(err) { // its deletion may have begun
			continue
		} else if err != nil {
			return err
		}
		f := l.fitOfExpired(c, p.job.Stored.history())
		if !p.accepts(f) {
			if f == fitUnknown {
				unknown = append(unknown, c)
			}
			continue
		}
		l.extents = append(l.extents, c)
		if c.index.History.End > l.history.End {
			l.history = c.index.History
		}
	}
	if len(unknown) > 0 {
		p.omit(max(startOf(unknown), after), endOf(unknown), "which have expired, and "+unknownAdvice, false)
	}
	return nil
}

// fitOfExpired reports whether an extent that has left the log's list has the log's records. It may instead have
// records that a failback has truncated, or those of another cluster. saved is the backup's history.
func (l *tieredLog) fitOfExpired(c *candidate, saved history.History) fit {
	withLog, withBackup := history.Compare(c.index.History, l.history), history.Compare(c.index.History, saved)
	switch {
	case withLog.Conflicts() || withBackup.Conflicts():
		return fitDiffers
	case withLog.Common >= c.Extent.End || withBackup.Common >= c.Extent.End:
		return fitContinues
	case !c.Extent.HasTag(l.Claim.Tag()):
		return fitDiffers
	case l.isOfLastLeaders(c.Extent.Upload):
		return fitContinues
	case c.index.History.Recorded() && withLog.Agrees() && withBackup.Agrees():
		return fitContinues // all records of the log have expired, and this is the newest history that it has had
	}
	return fitUnknown
}
