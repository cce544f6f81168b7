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
	Clock        = 27 // asks for the wall time; from level 11
	ProposeBatch = 28 // forwards several commands; from level 7
)

// The calls of reassignments. The first four need level 11.
const (
	Capture    = 12 // replaces Source
	ProgressAt = 13 // replaces Progress
	State      = 14 // reads a chunk of producer and queue state
	Copied     = 15 // tells the source's leader how far a replica has copied the new records
	Source     = 16 // starts or seals moves in the source shard, and returns manifests
	Progress   = 17 // asks a destination replica whether its copies are complete
	Tail       = 18 // reads the newest batches of a partition from the source shard
	Moving     = 19 // lists a partition's segment files in the source shard
)

// The calls of recoveries. An older release rejects those about copies, which deletes nothing.
const (
	Survivor = 20 // asks for the state of a replica whose shard has lost its quorum
	Intact   = 21 // asks up to which offsets such a replica has all committed records
	LiveLog  = 22 // asks a leader for the manifest of a partition, to compare a copy with it
	Surplus  = 23 // asks whether a node still has a partition's directory
	Replicas = 29 // asks which partitions a node lacks or has; from level 11
	Verify   = 30 // has a replica verify its segments; from level 11
)

// The calls of repair and compaction.
const (
	Files    = 32 // lists the segment files of a partition
	Range    = 33 // reads a range of a segment file
	Suspect  = 34 // reports that a range was corrupt, so that its file is verified
	Settled  = 35 // asks how far a partition is compacted
	Segments = 36 // replaces Files from level 2; the response uses tagged sections
	Holes    = 37 // asks for a holes.Report; from level 11
)

// isBulk reports whether a call takes the bulk stream, where it cannot delay votes and heartbeats. The small responses
// that a seal, a copy or a compaction waits for must not queue behind the file ranges there.
func isBulk(kind uint8) bool {
	switch kind {
	case Positions, Capture, State, Source, Tail, Moving, Survivor, Intact, LiveLog, Surplus, Replicas, Verify,
		Files, Range, Suspect, Segments, Holes:
		return true
	}
	return false
}
