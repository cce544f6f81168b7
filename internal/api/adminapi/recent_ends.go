package adminapi

import "time"

// CallRecentEnds returns the recent end offsets of the partitions that one broker leads.
const CallRecentEnds Call[RecentEndsRequest, RecentEndsReport] = "topic.recent-ends"

// RecentEndsRequest names topics. Those that do not exist, or that the principal may not describe, are left out of the report.
type RecentEndsRequest struct {
	Topics []string `json:"topics"`
}

// RecentEndsReport is one broker's response.
type RecentEndsReport struct {
	Partitions []RecentEnds `json:"partitions"`
}

// RecentEnds are some of the ends that a partition has had, oldest first. The last is the current one.
type RecentEnds struct {
	Topic     string      `json:"topic"`
	Partition int32       `json:"partition"`
	Ends      []RecentEnd `json:"ends"`
}

// RecentEnd is an end offset and its time. Times are ages on the broker's monotonic clock, as of a moment between the request
// and the response, so they need no synchronized clocks.
type RecentEnd struct {
	Offset int64 `json:"offset"`
	// Age is for how long at least all records below Offset have been committed.
	Age time.Duration `json:"ageNanos"`
	// NextAge is for how long the record at Offset has been committed, or 0 if there is none.
	NextAge time.Duration `json:"nextAgeNanos,omitempty"`
}
