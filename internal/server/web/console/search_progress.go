package console

import (
	"fmt"
	"strings"

	"millrace/internal/client/browse"
)

// searchProgress is the state of a search, for the page and for its script.
type searchProgress struct {
	State   browse.State `json:"state"`
	Summary string       `json:"summary"`
	Warning string       `json:"warning,omitempty"`
	// Searched and Total count offsets.
	Searched int64 `json:"searched"`
	Total    int64 `json:"total"`
	// Unjudged counts the records that may match although they are not listed.
	Unjudged int64 `json:"unjudged,omitempty"`
	// Unavailable lists the partitions that were left out.
	Unavailable []int32 `json:"unavailablePartitions,omitempty"`
	// NoExport means that an export would fail for the reason in Warning.
	NoExport bool `json:"noExport,omitempty"`
	// Next is the query string that continues the search.
	Next string `json:"next"`
}

func (s *recordSearch) progress(u browse.Update) searchProgress {
	c := u.Cursor
	p := searchProgress{State: u.State, Searched: c.Covered, Total: c.Covered + u.Remaining}
	p.Next = s.address("cursor", c.String())
	p.Summary, p.Unjudged = count(c.Matched, "record"), c.Unjudged
	if s.Selective() {
		p.Summary = fmt.Sprintf("%s found in %s searched", number(c.Matched), count(c.Scanned, "record"))
	}
	if c.Absent > 0 {
		p.Summary += fmt.Sprintf(" (%s without a field of the filter)", number(c.Absent))
	}
	switch {
	case c.Skipped > 0:
		p.Summary += ", " + count(c.Skipped, "offset") + " skipped"
	case u.Remaining > 0:
		p.Summary += ", " + count(u.Remaining, "offset") + " to go"
	}
	if u.Waiting && s.Selective() && u.State != browse.Full {
		p.Summary += "; a further match waits until the other partitions are searched as far as its time"
	}
	if u.State == browse.Spent {
		p.Summary += ": stopped at the limit of time or bytes"
	}
	p.Unavailable, p.NoExport = u.Unavailable, len(u.Unavailable) > 0 || c.Unjudged > 0
	if u.Unavailable != nil {
		p.Warning = "These partitions are unavailable and were left out: " + shorten(ids(u.Unavailable), 200) + ". "
	}
	if u.Replaced {
		p.Warning += "The topic was deleted and created again, and is followed from its start. " +
			"Earlier rows are records of the deleted topic. "
	}
	switch {
	case s.wordInFilter:
		p.Warning += "The filter is not an expression, so it is searched for as text. "
	case c.Matched == 0 && browse.LooksLikeFilter(s.form.value("contains")):
		p.Warning += "“Contains” looks for this text as it is. An expression belongs under “Filter”. "
	}
	tally := browse.Tally{Counts: c.Counts, Reasons: u.Reasons}
	if warning := tally.Warning(&s.Query, c.Matched); warning != "" {
		p.Warning += strings.ToUpper(warning[:1]) + text(warning[1:]) + ". "
	}
	if p.NoExport && s.Start != browse.End {
		p.Warning += "This search cannot be exported, since the file might lack matches."
	}
	p.Warning = strings.TrimSpace(p.Warning)
	return p
}
