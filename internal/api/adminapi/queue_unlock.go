package adminapi

// CallQueueUnlock goes to a share group's coordinator, and releases the jobs that HTTP workers hold.
const CallQueueUnlock Call[QueueUnlockRequest, QueueUnlocked] = "queue.unlock"

// QueueUnlockRequest names a share group.
type QueueUnlockRequest struct {
	Group []byte `json:"group"`
}

// QueueUnlocked is the result of CallQueueUnlock.
type QueueUnlocked struct {
	Released int64 `json:"released"`
	// Incomplete is set if the leader of a partition has not confirmed the release.
	Incomplete bool `json:"incomplete"`
}
