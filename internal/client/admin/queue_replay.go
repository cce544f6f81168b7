package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
)

// ReplayRequest selects the letters of a dead letter topic.
type ReplayRequest struct {
	Topic string
	// Group limits the replay to the letters of one share group.
	Group string
	// Since leaves the letters that were written before it to a later replay.
	Since time.Time
	// FromBeginning includes the letters that were replayed or discarded before.
	FromBeginning bool
	// CopyRemoved produces the copy in a letter to the record's partition, if the record is no longer there and the
	// topic is not compacted.
	CopyRemoved bool
	DryRun      bool
	// Previewed is the scope of a dry run with the same Group. It limits the replay to those letters, and makes it fail
	// if another has acted since.
	Previewed *ReplayScope
	// Waiting, if not nil, lets the replay wait some seconds for another to end, and is told of that.
	Waiting Notify
}

// ReplayScope identifies the letters that a replay of one share group has looked at.
type ReplayScope struct {
	TopicID string
	// Ends has the end offset of each partition, and Positions a digest of what earlier replays had done.
	Ends      map[int32]int64
	Positions string
}

// Replay is what a replay has done, or would do.
type Replay struct {
	Topic  string          `json:"topic"`
	DryRun bool            `json:"dryRun"`
	Queues []ReplayedQueue `json:"queues"`
	// Older counts the letters before Since, and Malformed the records that are not dead letters.
	Older     int64 `json:"older"`
	Malformed int64 `json:"malformed"`
	// Uncopied counts the letters of earlier runs whose records were removed, and which CopyRemoved would produce.
	Uncopied int64 `json:"uncopied"`
	// LastReplay and Scope are set for a request with a Group. LastReplay is zero if no replay is recorded.
	LastReplay time.Time   `json:"lastReplay,omitzero"`
	Scope      ReplayScope `json:"-"`
}

// ReplayedQueue counts the records of one share group and partition.
type ReplayedQueue struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Replayed  int64  `json:"replayed"`
	// Unfinished records will be delivered anyway.
	Unfinished int64 `json:"unfinished"`
	// Removed records are no longer in the log, and were not copied. Copyable are those of them whose letter has a copy.
	Removed  int64 `json:"removed"`
	Copyable int64 `json:"copyable"`
	Copied   int64 `json:"copied"`
	// Superseded are the removed records of a compacted topic, which are never copied.
	Superseded int64 `json:"superseded,omitempty"`
	// Orphaned letters name a partition that no longer exists, is newer than they are, or in which the group has no
	// state. They stay for a later replay.
	Orphaned int64 `json:"orphaned"`
}

// Total sums the counts of all queues.
func (r *Replay) Total() (sum ReplayedQueue) {
	for _, q := range r.Queues {
		sum.Replayed, sum.Unfinished, sum.Removed = sum.Replayed+q.Replayed, sum.Unfinished+q.Unfinished, sum.Removed+q.Removed
		sum.Copyable, sum.Copied, sum.Orphaned = sum.Copyable+q.Copyable, sum.Copied+q.Copied, sum.Orphaned+q.Orphaned
		sum.Superseded += q.Superseded
	}
	return sum
}

// replayer is one run of ReplayLetters.
type replayer struct {
	Client
	ReplayRequest
	began    time.Time
	result   Replay
	producer *kgo.Client // nil until the first copy
	queues   map[queueID]*ReplayedQueue
	groups   map[string]*replayGroup
	// handled has the state of the letters of each record that the run has taken up.
	handled map[queueID]map[recordID]letterState
	jobLogs map[TopicPartition]*jobLog
	// topic is the dead letter topic, and starts and ends are its offsets when the run began.
	topic        kadm.TopicDetail
	starts, ends kadm.ListedOffsets
	// positions are those of each group in the partition that is being read.
	partition int32
	positions map[string]*replayPosition
}

// ReplayLetters makes the records that the letters name available again, each to the group that gave it up. It reads
// the letters that exist when it starts, and excludes other replays of their groups. If it fails after it has begun, it
// returns what it has done together with the error.
func (k Client) ReplayLetters(ctx context.Context, o ReplayRequest) (*Replay, error) {
	details, err := k.Admin.ListTopics(ctx, o.Topic)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	topic, ok := details[o.Topic]
	if !ok || topic.Err != nil {
		return nil, TopicError{Topic: o.Topic, Err: cmp.Or[error](topic.Err, kerr.UnknownTopicOrPartition)}
	}
	if o.Previewed != nil && o.Previewed.TopicID != topic.ID.String() {
		return nil, stalePreview("topic " + o.Topic + " was deleted and created again")
	}
	r := &replayer{Client: k, ReplayRequest: o, began: time.Now(), topic: topic, queues: map[queueID]*ReplayedQueue{},
		groups: map[string]*replayGroup{}, handled: map[queueID]map[recordID]letterState{},
		jobLogs: map[TopicPartition]*jobLog{}}
	defer r.close(ctx)
	err = retryQueueStep(ctx, func() error { return r.listOffsets(ctx) })
	if err != nil && r.ends == nil { // the error of one partition does not keep those before it from their replay
		return nil, err
	}
	r.result = Replay{Topic: o.Topic, DryRun: o.DryRun, Queues: []ReplayedQueue{}}
	r.result.Scope = ReplayScope{TopicID: topic.ID.String(), Ends: map[int32]int64{}}
	for _, index := range sortedPartitions(topic.Partitions) {
		r.partition, r.positions = index, map[string]*replayPosition{}
		if err = r.readPartition(ctx); err != nil {
			break
		}
	}
	if err != nil && len(r.queues) == 0 {
		return nil, err
	}
	for _, q := range r.queues {
		r.result.Queues = append(r.result.Queues, *q)
	}
	slices.SortFunc(r.result.Queues, func(a, b ReplayedQueue) int {
		return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return &r.result, err
}

// close stops the producer first, so that no copy follows the release of a lock.
func (r *replayer) close(ctx context.Context) {
	if r.producer != nil {
		r.producer.Close()
	}
	for _, g := range r.groups {
		if g.lock != nil {
			g.lock.release(ctx)
		}
	}
}

// counts returns the row of a queue in the result.
func (r *replayer) counts(id queueID) *ReplayedQueue {
	if r.queues[id] == nil {
		r.queues[id] = &ReplayedQueue{Group: id.group, Topic: id.Topic, Partition: id.Partition}
	}
	return r.queues[id]
}

// listOffsets reads the range of each partition of the dead letter topic.
func (r *replayer) listOffsets(ctx context.Context) (err error) {
	if r.starts, err = r.Admin.ListStartOffsets(ctx, r.Topic); err != nil {
		return fmt.Errorf("listing start offsets: %w", err)
	}
	if r.ends, err = r.Admin.ListEndOffsets(ctx, r.Topic); err != nil {
		return fmt.Errorf("listing end offsets: %w", err)
	}
	return cmp.Or(r.starts.Error(), r.ends.Error())
}

// fetch is fetchOnce that follows the partition to a new leader.
func (r *replayer) fetch(ctx context.Context, offset int64) (records []*kgo.Record, next int64, _ error) {
	err := r.atLeader(ctx, func() (err error) {
		records, next, err = r.fetchOnce(ctx, r.topic, r.partition, offset)
		return err
	})
	return records, next, err
}

// atLeader retries a read of the partition, and notes its new leader in the topic.
func (r *replayer) atLeader(ctx context.Context, read func() error) error {
	return retryQueueStep(ctx, func() error {
		err := read()
		if err == nil {
			return nil
		}
		if p, unknown := r.partitionOf(ctx, r.Topic, r.partition); unknown == nil {
			r.topic.Partitions[r.partition] = p
		}
		return err
	})
}

func (r *replayer) readPartition(ctx context.Context) error {
	offset, noStart := LookupOffset(r.starts, r.Topic, r.partition)
	end, noEnd := LookupOffset(r.ends, r.Topic, r.partition)
	if err := cmp.Or(noStart, noEnd); err != nil {
		return err
	}
	if r.Previewed != nil {
		end = min(end, r.Previewed.Ends[r.partition])
	}
	r.result.Scope.Ends[r.partition] = end
	if r.Group != "" && offset < end {
		p, err := r.position(ctx, r.Group)
		if err != nil {
			return err
		}
		if !r.FromBeginning {
			offset = p.firstUnsettled()
		}
	}
	for offset < end {
		records, next, err := r.fetch(ctx, offset)
		if err != nil {
			return err
		}
		records = slices.DeleteFunc(records, func(record *kgo.Record) bool { return record.Offset >= end })
		for some := range slices.Chunk(records, adminapi.MaxQueueLetters) {
			if err := r.replayRecords(ctx, some); err != nil {
				return err
			}
		}
		offset = next
	}
	return r.finishPartition(ctx, end)
}

// finishPartition moves the positions past the records after their last letters.
func (r *replayer) finishPartition(ctx context.Context, end int64) error {
	for _, group := range sortedKeys(r.positions) {
		p := r.positions[group]
		p.finish(end)
		if r.Since.IsZero() && p.next == end { // every uncopied letter was checked
			p.loose = false
		}
		if err := r.save(ctx, group); err != nil {
			return err
		}
	}
	return nil
}
