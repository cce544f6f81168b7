package adminapi

import "errors"

// The calls that compare a table with its topic. They need READ on the topic.
const (
	// CallTableVerifyPlan returns the offsets that the table's current snapshot covers. Any broker serves it.
	CallTableVerifyPlan Call[TableVerifyRequest, TableVerifyResponse] = "table.verify.plan"
	// CallTableVerifyFiles fails if one of the next data files is unreadable, or contradicts its manifest. Any broker serves it.
	CallTableVerifyFiles Call[TableVerifyRequest, TableVerifyResponse] = "table.verify.files"
	// CallTableVerifyPage compares the beginning of some ranges, as much as fits in memory. It goes to their leader.
	CallTableVerifyPage Call[TableVerifyRequest, TableVerifyResponse] = "table.verify.page"
	// CallTableVerifyKeys lists the keys of some records that follow the End of each range, for a TableKeyCheck. It goes to their leader.
	CallTableVerifyKeys Call[TableVerifyRequest, TableVerifyResponse] = "table.verify.keys"
)

// TableVerifyRequest is one step of a verification.
type TableVerifyRequest struct {
	Job
	Topic string `json:"topic"`
	// The other fields are those of earlier responses. Ranges are sorted by partition.
	After    string       `json:"after,omitempty"`
	Identity string       `json:"identity,omitempty"`
	Ranges   []TableRange `json:"ranges,omitempty"`
	// ListKeys has a page return Keys, instead of reading the rest of the log for later records of its keys.
	ListKeys bool `json:"listKeys,omitempty"`
}

// Validate rejects ranges that no response has.
func (q TableVerifyRequest) Validate() error {
	last := int32(-1)
	for _, r := range q.Ranges {
		if r.Partition <= last || r.First < 0 || r.End < r.First {
			return errors.New("the ranges are invalid, or not sorted by partition")
		}
		last = r.Partition
	}
	return q.Job.Validate()
}

// TableRange is a range of offsets, without End.
type TableRange struct {
	Partition int32 `json:"partition"`
	First     int64 `json:"first"`
	End       int64 `json:"end"`
}

// TableVerifyResponse is the result of a step, unless Running is set.
type TableVerifyResponse struct {
	Running bool `json:"running,omitempty"`
	// Identity changes if the table is rebuilt or replaced.
	Identity string `json:"identity,omitempty"`
	// After is the last file that was checked, or empty if none remains.
	After string `json:"after,omitempty"`
	// Ranges remain to be compared.
	Ranges []TableRange `json:"ranges,omitempty"`
	// ListKeys is set in the plan of an upsert table. The client may then ask for Keys.
	ListKeys bool        `json:"listKeys,omitempty"`
	Keys     []TableKeys `json:"keys,omitempty"`
	// Warnings, in a plan, say how the table may differ from its source database even if it matches the log.
	Warnings []string `json:"warnings,omitempty"`
	TableComparison
}

// TableComparison counts what a verification has found.
type TableComparison struct {
	// Rows counts those of the table, or for CallTableVerifyFiles of the checked files. GapOffsets is the size of the table's gaps.
	Rows       int64 `json:"rows"`
	GapOffsets int64 `json:"gapOffsets"`
	// UnacceptedOffsets is the part of GapOffsets that no operator has acknowledged.
	UnacceptedOffsets int64 `json:"unacceptedOffsets,omitempty"`
	// Matched rows equal their record, and Different ones do not. Duplicates are further rows of a record.
	Matched    int64 `json:"matched"`
	Different  int64 `json:"different"`
	Duplicates int64 `json:"duplicates"`
	// Missing records have no row, and Unexpected rows have no committed record.
	Missing    int64 `json:"missing"`
	Unexpected int64 `json:"unexpected"`
	// Expired records have no row, and are no newer than rows that table.retention.ms has removed.
	Expired int64 `json:"expired,omitempty"`
	// Pending counts the committed offsets after those that were compared.
	Pending int64 `json:"pending"`
	// Examples are the first MaxTableExamples differences.
	Examples []TableDifference `json:"examples,omitempty"`
}

// MaxTableExamples limits TableComparison.Examples.
const MaxTableExamples = 20

// TableDifference locates a difference between a table and its topic.
type TableDifference struct {
	// Kind is different, duplicate, missing or unexpected.
	Kind      string `json:"kind"`
	Partition int64  `json:"partition"`
	Offset    int64  `json:"offset"`
	File      string `json:"file,omitempty"`
}

// Report counts a difference in one of the comparison's counters, and keeps it if it is among the first.
func (c *TableComparison) Report(counter *int64, kind string, d TableDifference) {
	*counter++
	d.Kind = kind
	if len(c.Examples) < MaxTableExamples {
		c.Examples = append(c.Examples, d)
	}
}

// Add includes the result of a page.
func (c *TableComparison) Add(page TableComparison) {
	c.Matched += page.Matched
	c.Different += page.Different
	c.Duplicates += page.Duplicates
	c.Missing += page.Missing
	c.Unexpected += page.Unexpected
	c.Expired += page.Expired
	c.Pending += page.Pending
	c.Examples = append(c.Examples, page.Examples...)
	c.Examples = c.Examples[:min(len(c.Examples), MaxTableExamples)]
}

// Differences counts those of all kinds.
func (c TableComparison) Differences() int64 {
	return c.Different + c.Duplicates + c.Missing + c.Unexpected
}
