package httpmember

import "time"

// The range of the times that a worker may choose (decision 85).
const (
	MinLock  = time.Second
	MaxLock  = 12 * time.Hour
	MaxDelay = 30 * 24 * time.Hour
)

// The tagged fields of share requests without a session. All but TagHolder are an int64 that is absent if 0.
const (
	// TagLock is a chosen lock in milliseconds: in both requests, and in a partition of a ShareAcknowledge response.
	TagLock = 19794
	// TagDelay, in a ShareAcknowledge request, is the delay of a release in milliseconds, plus one.
	TagDelay = 19795
	// TagHolder, in a ShareFetch request, is the member ID for its acknowledgements. If they fail, it locks nothing.
	TagHolder = 19795
	// TagReady, in a partition of the response to a fetch of no records, is how many could be delivered.
	TagReady = 19794
	// TagAcquired takes the place of TagReady in a partition with acquired records. It is JobExpiring, or absent.
	TagAcquired = TagReady
	// TagSkipped, in a partition of a ShareFetch response, counts the offsets that a new queue has started after.
	TagSkipped = 19795
	// TagState, in a partition of a ShareAcknowledge response, is the JobState of a stale receipt or a renewal.
	TagState = 19795
)

// JobState says what has become of the job of a stale receipt.
type JobState int64

// The values of JobState. A finished job is not delivered again.
const (
	JobUnknown JobState = iota
	JobUnfinished
	JobFinished
	// JobExpiring goes with a delivery or a renewal: retention may delete the job before its lock ends.
	JobExpiring
)
