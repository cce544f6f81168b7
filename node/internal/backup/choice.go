package backup

import (
	"fmt"
	"slices"

	"millrace/partition/history"
)

// fit is how a tiered log relates to the backup.
type fit int

const (
	// fitContinues means that they have the same records as far as both reach.
	fitContinues fit = iota
	// fitDiffers means that they have different records at some offset.
	fitDiffers
	// fitUnknown means that no history is recorded, and no records are left to compare.
	fitUnknown
	// fitDisputed means that the log continues the backup, but may be that of a copy of the cluster.
	fitDisputed
)

const unknownAdvice = "have no recorded history that links them to this backup " +
	"(--accept-unproven-uploads restores them)"

// reason returns why a restore leaves out offsets whose fit it does not accept.
func (f fit) reason() string {
	switch f {
	case fitUnknown:
		return "which " + unknownAdvice
	case fitDisputed:
		return "which were uploaded before `remote claim`, perhaps by a copy of the cluster (--topic restores them)"
	}
	return "which do not continue this backup"
}

// omission is records in the bucket that a restore does not use.
type omission struct {
	Text string
	// Loss means that they may be the newest records of the partition, so the restore needs --accept-loss.
	Loss bool
}

func (p *plan) omit(start, end int64, reason string, loss bool) {
	p.Omitted = append(p.Omitted, omission{fmt.Sprintf("offsets %d to %d in the bucket, %s", start, end-1, reason), loss})
}

func (o *planOptions) accepts(f fit) bool {
	return f == fitContinues || (f == fitUnknown && o.AcceptUnknown) || (f == fitDisputed && o.AcceptDisputed)
}

// chooseLog returns the log of the last owner that has continued the backup, or nil, and records what the others have
// besides. The logs are in the order of their claims.
func (p *planner) chooseLog(logs []*tieredLog) (chosen *tieredLog) {
	end := p.job.Stored.End
	for i, l := range logs {
		if p.accepts(l.fit) && endOf(l.extents) > end && p.isDisputed(l, logs[i+1:]) {
			p.unproved = p.unproved || l.fit == fitUnknown
			l.fit = fitDisputed
		}
		if !p.accepts(l.fit) {
			continue
		}
		if chosen == nil || l.replaces(chosen, end) {
			chosen = l
		}
	}
	for i, l := range logs {
		if l == chosen || len(l.extents) == 0 {
			continue
		}
		from := max(startOf(l.extents), history.Compare(l.history, p.job.Stored.history()).Common)
		reason := l.fit.reason()
		if p.accepts(l.fit) {
			from, reason = max(from, end, l.sharedUntil(chosen)), "which a later owner of the bucket does not have"
		}
		if from < endOf(l.extents) {
			isNewest := i > slices.Index(logs, chosen)
			p.omit(from, endOf(l.extents), reason, isNewest && !p.accepts(l.fit))
		}
	}
	return chosen
}

// isDisputed reports whether the log's cluster has claimed the bucket again, and published no list of the partition since.
func (o *planOptions) isDisputed(l *tieredLog, later []*tieredLog) bool {
	relisted := slices.ContainsFunc(later, func(next *tieredLog) bool { return next.Claim.Token == l.Claim.Token })
	return slices.Contains(o.Disputed, l.Claim) && !relisted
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

// sharedUntil returns the offset below which another log is known to have had the same records.
func (l *tieredLog) sharedUntil(other *tieredLog) int64 {
	until := history.Compare(l.history, other.history).Common
	for _, c := range l.extents {
		if other.has(c.Extent.Upload) {
			until = max(until, c.Extent.End)
		}
	}
	return until
}
