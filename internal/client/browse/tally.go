package browse

import (
	"cmp"
	"fmt"

	"millrace/internal/base/human"
)

// Counts say what has become of the records that a search has tested.
type Counts struct {
	Scanned int64
	// Unjudged records may match: they could not be decoded, or the filter has failed on them.
	Unjudged int64
	// Absent counts those that do not match because they lack a field of the filter, or have null there.
	Absent int64
}

var oneRecord = Counts{Scanned: 1}

func (c Counts) plus(d Counts) Counts {
	return Counts{c.Scanned + d.Scanned, c.Unjudged + d.Unjudged, c.Absent + d.Absent}
}

func (c Counts) minus(d Counts) Counts {
	return Counts{c.Scanned - d.Scanned, c.Unjudged - d.Unjudged, c.Absent - d.Absent}
}

// Reasons describe the first record of each kind in Counts. They may quote a record, and are empty if unknown.
type Reasons struct{ WhyUnjudged, WhyAbsent string }

func (r *Reasons) add(later Reasons) {
	*r = Reasons{cmp.Or(r.WhyUnjudged, later.WhyUnjudged), cmp.Or(r.WhyAbsent, later.WhyAbsent)}
}

// Tally is what a search must tell its user besides the matches.
type Tally struct {
	Counts
	Reasons
}

// Warning says why matches may be missing, or is empty. Records of other shapes are normal, so absent fields matter
// only if nothing has matched, as after a misspelled name.
func (t *Tally) Warning(q *Query, matched int64) string {
	var text, reason string
	switch {
	case t.Unjudged > 0:
		subject := "search"
		if q.Filter != nil {
			subject = "filter"
		}
		const format = "the %s failed on %s that it could not judge, so matches may be missing"
		text, reason = fmt.Sprintf(format, subject, human.Count(int(t.Unjudged), "record")), t.WhyUnjudged
	case t.Absent > 0 && matched == 0:
		text = "a field of the filter is missing or null in " + human.Count(int(t.Absent), "record")
		reason = t.WhyAbsent
	}
	if reason == "" {
		return text
	}
	return fmt.Sprintf("%s: %.400s", text, reason)
}
