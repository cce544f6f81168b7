package node

import "millrace/node/internal/queues"

type (
	// QueueQuery asks a broker about the share groups of the partitions that it leads, as part of an ActivityQuery.
	QueueQuery = queues.Query
	// QueueReport is the response to a QueueQuery.
	QueueReport = queues.Report
	// QueueCounts are the numbers of locked and delayed records and of waiting dead letters.
	QueueCounts = queues.Counts
	// QueueStatus is the state of a share group in one partition.
	QueueStatus = queues.Status
	// QueueHolder is a member that has locked records.
	QueueHolder = queues.Holder
	// QueueRange is a range of offsets in the same state.
	QueueRange = queues.Range
	// QueueReplay makes the records of dead letters available again, as part of a QueueQuery.
	QueueReplay = queues.Replay
	// QueueLetter names a record in a QueueReplay.
	QueueLetter = queues.Letter
	// QueueOutcome is what a QueueReplay does with a letter.
	QueueOutcome = queues.Outcome
)

// MaxQueueLetters limits the letters of a QueueReplay.
const MaxQueueLetters = queues.MaxLetters

// The values of QueueOutcome.
const (
	QueueReplayed   = queues.Replayed
	QueueUnfinished = queues.Unfinished
	QueueRemoved    = queues.Removed
	QueueMissing    = queues.NoQueue
)
