package explain

// Explanation describes one offset of a log for diagnostics: its record, or the reason why there is none.
type Explanation struct {
	// Offset is the requested offset. LogStart and End are the log's range, which is compacted below Cleaned.
	Offset   int64 `json:"offset"`
	LogStart int64 `json:"logStartOffset"`
	End      int64 `json:"logEndOffset"`
	Cleaned  int64 `json:"compactedTo"`
	// State is "below" (Offset < LogStart), "beyond" (Offset >= End), "missing" (in a hole), "removed" (in an offset
	// gap, as after compaction), "there" (a data record) or "marker" (a control record).
	State string `json:"state"`
	// Segment is the segment or remote extent that covers the offset, or nil.
	Segment *Segment `json:"segment,omitempty"`
	// Batch is the batch that contains the offset or, if compaction removed that, the next one.
	Batch *Batch `json:"batch,omitempty"`
	// Timestamp, Key, Tombstone and ValueSize describe the record, if it exists.
	Timestamp int64 `json:"timestamp,omitempty"`
	// Key is at most 128 bytes of the key; nil when there is none.
	Key       []byte `json:"key,omitempty"`
	Tombstone bool   `json:"tombstone,omitempty"`
	ValueSize int    `json:"valueSize,omitempty"`
	// Aborted is true for a record of an aborted transaction.
	Aborted bool `json:"aborted,omitempty"`
	// OpenTransaction is the offset from which an open transaction holds back records, if this record is among them.
	OpenTransaction *int64 `json:"openTransactionAt,omitempty"`
	// Superseded is the offset of the next record with this key that is not aborted, -1 when there is none below
	// Searched.
	Superseded int64 `json:"supersededAt"`
	Searched   int64 `json:"searchedTo,omitempty"`
	// Compaction is nil when the topic is not compacted.
	Compaction *Compaction `json:"compaction,omitempty"`
}

// Segment is a segment in an Explanation.
type Segment struct {
	Base         int64 `json:"baseOffset"`
	End          int64 `json:"endOffset"`
	Bytes        int64 `json:"bytes"`
	Generation   int64 `json:"generation"`
	Active       bool  `json:"active"`
	Compacted    bool  `json:"compacted"`
	MaxTimestamp int64 `json:"maxTimestamp"`
	// Remote is true if this describes an extent in the object store.
	Remote bool `json:"remote,omitempty"`
}

// Batch is a batch in an Explanation.
type Batch struct {
	Base          int64  `json:"baseOffset"`
	Last          int64  `json:"lastOffset"`
	Records       int32  `json:"records"`
	Bytes         int    `json:"bytes"`
	Codec         string `json:"codec"`
	LeaderEpoch   int32  `json:"leaderEpoch"`
	ProducerID    int64  `json:"producerId"`
	DeleteHorizon int64  `json:"deleteHorizon,omitempty"`
}

// Compaction is the compaction backlog in an Explanation.
type Compaction struct {
	// Dirty is the number of bytes that can be compacted now, and Total adds those already compacted. A run is due when
	// Ratio, their quotient, exceeds MinRatio, a dirty record is older than max.compaction.lag.ms, or a delete horizon
	// has passed.
	Dirty    int64   `json:"dirtyBytes"`
	Total    int64   `json:"bytes"`
	Ratio    float64 `json:"dirtyRatio"`
	MinRatio float64 `json:"minDirtyRatio"`
	Due      bool    `json:"due"`
	// To is the offset up to which the log can be compacted now. Held is the reason why compaction must stop there.
	To   int64  `json:"to"`
	Held string `json:"held,omitempty"`
	// DeleteRetentionMs is delete.retention.ms.
	DeleteRetentionMs int64 `json:"deleteRetentionMs"`
}
