package node

import "millrace/internal/api/adminapi"

type (
	// QueueQuery asks a broker about the share groups of the partitions that it leads, as part of an ActivityQuery.
	QueueQuery = adminapi.QueueQuery
	// QueueReport is the response to a QueueQuery.
	QueueReport = adminapi.QueueReport
	// QueueCounts are the numbers of locked and delayed records and of waiting dead letters.
	QueueCounts = adminapi.Counts
	// QueueStatus is the state of a share group in one partition.
	QueueStatus = adminapi.QueueStatus
	// QueueHolder is a member that has locked records.
	QueueHolder = adminapi.QueueHolder
	// QueueRange is a range of offsets in the same state.
	QueueRange = adminapi.QueueRange
	// QueueOrder is what the leader of an ordered queue knows of its keys.
	QueueOrder = adminapi.QueueOrder
	// QueueKey is a key with waiting records.
	QueueKey = adminapi.QueueKey
	// QueueKeyName is the key of a record.
	QueueKeyName = adminapi.QueueKeyName
	// QueueKeyWait says what a record of an ordered queue waits for.
	QueueKeyWait = adminapi.QueueKeyWait
	// QueueReplay makes the records of dead letters available again, as part of a QueueQuery.
	QueueReplay = adminapi.QueueReplay
	// QueueLetter names a record in a QueueReplay.
	QueueLetter = adminapi.QueueLetter
	// QueueOutcome is what a QueueReplay does with a letter.
	QueueOutcome = adminapi.QueueOutcome
)

// MaxQueueLetters limits the letters of a QueueReplay.
const MaxQueueLetters = adminapi.MaxQueueLetters

// The values of QueueOutcome.
const (
	QueueReplayed   = adminapi.QueueReplayed
	QueueUnfinished = adminapi.QueueUnfinished
	QueueRemoved    = adminapi.QueueRemoved
	QueueMissing    = adminapi.QueueMissing
)
