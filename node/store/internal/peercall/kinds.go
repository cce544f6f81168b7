package peercall

// The kinds of calls between nodes. A number is never reused.
const (
	Introduce    = 1  // exchanges identities during bootstrap
	Propose      = 2  // forwards a command to the active controller
	Transfer     = 3  // asks a shard's leader to transfer its leadership
	Quorum       = 4  // asks the active controller for the state of the quorum
	TopicReady   = 5  // waits until a leader has created a topic's partitions
	Positions    = 6  // asks for log start and end offsets
	Level        = 7  // asks for the highest supported feature level
	Admit        = 8  // is a join request
	ConfChange   = 9  // promotes and demotes controller quorum voters
	Replace      = 10 // asks for an automatic replacement
	Confirm      = 11 // asks which replicas are complete
	Clock        = 27 // asks for the wall time
	ProposeBatch = 28 // forwards several commands
)

// The calls of reassignments. Number 17 is retired.
const (
	Capture    = 12 // starts or seals moves in the source shard, and returns manifests
	ProgressAt = 13 // asks a destination replica whether its copies are complete
	State      = 14 // reads a chunk of producer and queue state
	Copied     = 15 // tells the source's leader how far a replica has copied the new records
	Source     = 16 // is retired; the calls from it on have its form of request
	Tail       = 18 // reads the newest batches of a partition from the source shard
	Moving     = 19 // lists a partition's segment files in the source shard
)

// The calls of recoveries.
const (
	Survivor = 20 // asks for the state of a replica whose shard has lost its quorum
	Intact   = 21 // asks up to which offsets such a replica has all committed records
	LiveLog  = 22 // asks a leader for the manifest of a partition, to compare a copy with it
	Surplus  = 23 // asks whether a node still has a partition's directory
	Replicas = 29 // asks which partitions a node lacks or has
	Verify   = 30 // has a replica verify its segments
)

// The calls of repair and compaction.
const (
	Files    = 32 // is retired, and begins this range
	Range    = 33 // reads a range of a segment file
	Suspect  = 34 // reports that a range was corrupt, so that its file is verified
	Settled  = 35 // asks how far a partition is compacted
	Segments = 36 // lists the segment files of a partition
	Holes    = 37 // asks for a holes.Report
)

// isBulk reports whether a call takes the bulk stream, where it cannot delay votes and heartbeats. The small responses
// that a seal, a copy or a compaction waits for must not queue behind the file ranges there.
func isBulk(kind uint8) bool {
	switch kind {
	case Positions, Capture, State, Tail, Moving, Survivor, Intact, LiveLog, Surplus, Replicas, Verify,
		Range, Suspect, Segments, Holes:
		return true
	}
	return false
}
