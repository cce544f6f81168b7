package linearizability

import "fmt"

// The kinds of Violation. The names are Jepsen's where it has one.
const (
	InconsistentOffsets = "inconsistent-offsets"  // one offset holds two records
	Duplicate           = "duplicate"             // one record at two offsets
	LostWrite           = "lost-write"            // what was acknowledged or read is not there any more
	Unseen              = "unseen"                // what was acknowledged is there, and nobody has polled it
	AbortedRead         = "aborted-read"          // a produce failed for certain and its record was read (G1a)
	NeverSent           = "never-sent"            // a record that nobody produced
	NonmonotonicSend    = "nonmonotonic-send"     // produces of one client in another order
	IntNonmonotonicSend = "int-nonmonotonic-send" // the records of one produce in another order
	NonmonotonicPoll    = "nonmonotonic-poll"     // a consumer went back
	IntNonmonotonicPoll = "int-nonmonotonic-poll" // one poll goes back
	PollSkip            = "poll-skip"             // a consumer jumped over records between two polls
	IntPollSkip         = "int-poll-skip"         // one poll jumps over records
	StaleEnd            = "stale-end"             // an end below what was known before it was asked for
	StaleOffset         = "stale-offset"          // an append below what was known before it began
	StaleCommit         = "stale-commit"          // a committed offset that was overwritten before it was asked for
	EpochBack           = "epoch-back"            // leader epochs fall along the log, or change
	Divergent           = "divergent"             // two replicas end in different places
	NotLinearizable     = "not-linearizable"
	NoAnswer            = "no-answer"         // linearizability was not decided in time, which counts as a failure
	TornTransaction     = "torn-transaction"  // committed records of a transaction were read in part
	PrecommittedRead    = "precommitted-read" // a transaction was read before its commit, or by itself
	CircularRead        = "circular-read"     // transactions have read from each other (G1c)
	WriteCycle          = "write-cycle"       // transactions have written between each other's records (G0), which Kafka allows
	Malformed           = "malformed"         // the history contradicts itself
)

// Violation is an anomaly in a history.
type Violation struct {
	Kind string `json:"kind"`
	Log  string `json:"log"`
	What string `json:"what"`
}

func (v Violation) String() string { return fmt.Sprintf("%s: %s: %s", v.Log, v.Kind, v.What) }
