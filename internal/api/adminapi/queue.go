package adminapi

import (
	"cmp"
	"time"
)

// The calls for share groups. A broker responds only for the partitions that it leads.
const (
	CallQueueTotals   Call[struct{}, QueueReport]             = "queue.totals"
	CallQueueDescribe Call[QueueDescribeRequest, QueueReport] = "queue.describe"
	CallQueueExplain  Call[QueueExplainRequest, QueueReport]  = "queue.explain"
	CallQueueReplay   Call[QueueReplayRequest, QueueReport]   = "queue.replay"
)

// QueueID names the state of a share group in one partition.
type QueueID struct {
	// Group is not a string, because JSON would alter an ID that is not UTF-8.
	Group     []byte `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// QueueDescribeRequest requests the status of all queues of a share group, without ranges.
type QueueDescribeRequest struct {
	Group []byte `json:"group"`
}

// QueueExplainRequest requests the status of a queue with its first unfinished ranges, or with the range of Offset.
type QueueExplainRequest struct {
	QueueID
	Offset *int64 `json:"offset,omitempty"`
}

// QueueReplayRequest replays dead letters into a queue.
type QueueReplayRequest struct {
	QueueID
	Replay QueueReplay `json:"replay"`
}

// QueueReplay makes the records of dead letters available again.
type QueueReplay struct {
	// From is the dead letter topic.
	From string `json:"from"`
	// Letters ascend strictly by offset.
	Letters []QueueLetter `json:"letters"`
	DryRun  bool          `json:"dryRun,omitempty"`
}

// QueueLetter names a record.
type QueueLetter struct {
	Offset int64 `json:"offset"`
	// Timestamp is the record's, if the letter has it. It tells the record from that of a later topic with the same name.
	Timestamp *int64 `json:"timestamp,omitempty"`
}

// QueueOutcome is what a replay does with a letter.
type QueueOutcome string

// The values of QueueOutcome.
const (
	QueueReplayed   QueueOutcome = "replayed"
	QueueUnfinished QueueOutcome = "unfinished" // the group will get the record anyway
	QueueRemoved    QueueOutcome = "removed"    // the record is no longer in the log
	QueueMissing    QueueOutcome = "no-queue"   // the group has no state in the partition
)

// MaxQueueLetters limits the letters of one QueueReplay.
const MaxQueueLetters = 200

// QueueReport is one broker's response. Fields may be added; none changes its meaning.
type QueueReport struct {
	// Error is the Kafka error code of Explain or Replay.
	Error int16 `json:"error,omitempty"`
	// Refusal says why a replay has changed nothing. Retry is set if the cause usually ends within moments.
	Refusal  string         `json:"refusal,omitempty"`
	Retry    bool           `json:"retry,omitempty"`
	Totals   []QueueTotals  `json:"totals,omitempty"`
	Statuses []QueueStatus  `json:"statuses,omitempty"`
	Outcomes []QueueOutcome `json:"outcomes,omitempty"`
	// Compacted is set by a replay into a compacted topic, where a copy of a removed record would undo later ones.
	Compacted bool `json:"compacted,omitempty"`
}

// Counts are numbers of unfinished records.
type Counts struct {
	Locked  int64 `json:"locked"`
	Delayed int64 `json:"delayed"`
	// Letters counts the records whose dead letter is not written yet. LetterReason is why the last attempt failed, and LetterSince
	// when the attempts began to fail on this leader.
	Letters      int64     `json:"waitingLetters"`
	LetterReason string    `json:"letterReason,omitempty"`
	LetterSince  time.Time `json:"letterSince,omitzero"`
	// Blocked says why a limit or the object store blocks records.
	Blocked string `json:"blocked,omitempty"`
	// BehindKey counts the records that wait for another record of their key. They do not count as Delayed.
	BehindKey int64 `json:"behindKey,omitempty"`
	// BehindTransaction counts the records that an open transaction keeps from a read_committed group, including its
	// own. It is not set in totals.
	BehindTransaction int64 `json:"behindTransaction,omitempty"`
	// KeyLimit describes a partition in which an ordered group is at its limit of waiting records. Blocked is the same, unless
	// another partition has another reason. It is set in totals only.
	KeyLimit string `json:"keyLimit,omitempty"`
	// RetentionUsed and Removed are set in totals only. From a RetentionUsed of 1 on, retention may remove unfinished
	// records. If it has within the last hour, Removed counts them since the broker started.
	RetentionUsed float64 `json:"retentionUsed,omitempty"`
	Removed       int64   `json:"removed,omitempty"`
	// Expiring counts the expired locks while locks keep expiring. GivenUp counts the records that a group without a
	// dead letter topic has given up, if it has within the last hour. Both are set in totals only.
	Expiring int64 `json:"expiringLocks,omitempty"`
	GivenUp  int64 `json:"givenUp,omitempty"`
	// Skipped counts the offsets that a first HTTP receive has started after within the last hour, in totals only.
	Skipped int64 `json:"skipped,omitempty"`
}

// Add adds other counts, and keeps the oldest failure.
func (c *Counts) Add(o Counts) {
	c.Locked, c.Delayed, c.Letters = c.Locked+o.Locked, c.Delayed+o.Delayed, c.Letters+o.Letters
	c.BehindKey += o.BehindKey
	c.BehindTransaction += o.BehindTransaction
	c.Blocked, c.KeyLimit = cmp.Or(c.Blocked, o.Blocked), cmp.Or(c.KeyLimit, o.KeyLimit)
	c.RetentionUsed = max(c.RetentionUsed, o.RetentionUsed)
	c.Removed += o.Removed
	c.Expiring += o.Expiring
	c.GivenUp += o.GivenUp
	c.Skipped += o.Skipped
	if o.LetterReason != "" && (c.LetterReason == "" || o.LetterSince.Before(c.LetterSince)) {
		c.LetterReason, c.LetterSince = o.LetterReason, o.LetterSince
	}
}

// QueueTotals sums up the queues of a share group in the partitions of a topic that one broker leads.
type QueueTotals struct {
	Group string `json:"group"`
	Topic string `json:"topic"`
	Lag   int64  `json:"lag"`
	Counts
	LetterTarget
	// Hold is set if the group has a retention hold.
	Hold *QueueHold `json:"hold,omitempty"`
	// CopiesDenied is set if the group's dead letters lack the permission for copies of the topic's records.
	CopiesDenied bool `json:"copiesDenied,omitempty"`
}

// QueueStatus is the state of a share group in one partition.
type QueueStatus struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Open is false if the group has never fetched from the partition. Start, Next and Lag are 0 then.
	Open bool `json:"open"`
	// Below Start all records are finished; from Next on none was delivered.
	Start int64 `json:"start"`
	Next  int64 `json:"next"`
	Lag   int64 `json:"lag"`
	// LogStart and End are the partition's. End is the last stable offset if Committed is set.
	LogStart  int64 `json:"logStart"`
	End       int64 `json:"end"`
	Committed bool  `json:"readCommitted,omitempty"`
	Counts
	// Full is set if the queue has too many waiting records to deliver new records, Paused while its leadership is about to move.
	Full          bool  `json:"full,omitempty"`
	Paused        bool  `json:"paused,omitempty"`
	MaxLocks      int64 `json:"maxLocks"`
	DeliveryLimit int16 `json:"deliveryLimit"`
	// Unchecked counts the last records before End whose timestamps were not read, in a topic that delays jobs.
	Unchecked int64 `json:"unchecked,omitempty"`
	LetterTarget
	Holders    []QueueHolder `json:"holders,omitempty"`
	Ranges     []QueueRange  `json:"ranges,omitempty"`
	MoreRanges int           `json:"moreRanges,omitempty"`
	// Order is set if the queue is open and keeps the order of each key.
	Order *QueueOrder `json:"order,omitempty"`
	// Hold is set if the group has a retention hold.
	Hold *QueueHold `json:"hold,omitempty"`
}

// QueueOrder is what the leader of an ordered queue knows of its keys.
type QueueOrder struct {
	// KeysKnown is the offset from which the leader has not read the keys. Fetches read them as they need more records.
	KeysKnown int64 `json:"keysKnown"`
	// Keys are those with the most waiting records. Only an explanation without an offset has them.
	Keys []QueueKey `json:"keys,omitempty"`
	// KeysHidden is set if the principal may not read the topic.
	KeysHidden bool `json:"keysHidden,omitempty"`
}

// QueueKey is a key with waiting records.
type QueueKey struct {
	QueueKeyName
	// First is the offset of its first unfinished record, and Waiting counts those after it.
	First   int64 `json:"first"`
	Waiting int64 `json:"waiting"`
}

// QueueKeyName is the key of a record.
type QueueKeyName struct {
	// Key is nil if it is hidden or cannot be read now. KeyTruncated is set if it is only the beginning of a long key.
	Key          []byte `json:"key"`
	KeyTruncated bool   `json:"keyTruncated,omitempty"`
}

// QueueKeyWait says what a record of an ordered queue waits for.
type QueueKeyWait struct {
	// The key is given only if the request names the offset.
	QueueKeyName
	// Before is the unfinished record of the key that precedes it. Current is the one whose turn it is: the key's locked record, or
	// else its first. For the first record of a key both are a later one that is still locked.
	Before  int64 `json:"before"`
	Current int64 `json:"current"`
}

// QueueHolder is a member that has locked records. Client and Host are empty if it has no share session at the leader.
type QueueHolder struct {
	Member  string `json:"member"`
	Client  string `json:"client,omitempty"`
	Host    string `json:"host,omitempty"`
	Records int64  `json:"records"`
}

// QueueRange is the offsets from First to Last, which are in the same state.
type QueueRange struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	// State is available, locked, acknowledged, archiving or archived. Cause is empty, released, expired, rejected, exhausted, gap
	// or aborted.
	State      string `json:"state"`
	Cause      string `json:"cause,omitempty"`
	Deliveries int16  `json:"deliveries"`
	// Holder is set if the range is locked. HeldMs counts from the delivery, its last renewal, or the leader's election if Inherited.
	Holder     *QueueHolder `json:"holder,omitempty"`
	HeldMs     int64        `json:"heldMs,omitempty"`
	LockLeftMs int64        `json:"lockLeftMs,omitempty"`
	Inherited  bool         `json:"inherited,omitempty"`
	// DueInMs is the time until an available range may be delivered, after its back-off or at its timestamp.
	DueInMs     int64 `json:"dueInMs,omitempty"`
	ByTimestamp bool  `json:"byTimestamp,omitempty"`
	// ChosenMs is the length of the lock or delay, if a worker has chosen it.
	ChosenMs int64 `json:"chosenMs,omitempty"`
	// BehindKey is set if each record of an available range waits for another of its key. It describes the first.
	BehindKey *QueueKeyWait `json:"behindKey,omitempty"`
}
