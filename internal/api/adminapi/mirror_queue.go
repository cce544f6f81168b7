package adminapi

// CallMirrorQueue asks the leader of a partition which offsets a share group has finished.
const CallMirrorQueue Call[MirrorQueueRequest, MirrorQueue] = "mirror.queue"

// MirrorQueueRequest asks for the finished offsets from From on.
type MirrorQueueRequest struct {
	Queue QueueID `json:"queue"`
	From  int64   `json:"from"`
}

// MirrorQueue is a part of a queue's finished offsets.
type MirrorQueue struct {
	// Start is the queue's start offset, or -1 if the group has delivered nothing since its offset was last set.
	Start int64 `json:"start"`
	// Finished ascend, and are above Start. More means that further ones follow the last.
	Finished []OffsetRange `json:"finished,omitempty"`
	More     bool          `json:"more,omitempty"`
}

// OffsetRange is the offsets from First up to, but not including, End.
type OffsetRange struct {
	First int64 `json:"first"`
	End   int64 `json:"end"`
}
