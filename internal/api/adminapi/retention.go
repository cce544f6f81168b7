package adminapi

// The calls for the pause of retention and compaction after a recovery of the metadata. Any broker serves them. They
// neither read nor change millrace.retention.paused.
const (
	// CallRetentionPaused lists the paused topics whose configs the client may describe.
	CallRetentionPaused Call[struct{}, PausedTopics] = "retention.paused"
	// CallRetentionResume ends the pause of topics. It succeeds for a topic that is not paused.
	CallRetentionResume Call[PausedTopics, PausedTopics] = "retention.resume"
)

// PausedTopics names topics whose configs await a review.
type PausedTopics struct {
	Topics []string `json:"topics"`
}
