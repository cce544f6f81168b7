package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// ReplayRequest selects the letters of a dead letter topic.
type ReplayRequest struct {
	Topic string
	// Group limits the replay to the letters of one share group.
	Group string
	// Since skips the letters that were written before it.
	Since time.Time
	// FromBeginning includes the letters that earlier replays have passed.
	FromBeginning bool
	// CopyRemoved produces the copy in a letter to the record's partition, if the record is no longer there and the
	// topic is not compacted.
	CopyRemoved bool
	DryRun      bool
}

// Replay is what a replay has done, or would do.
type Replay struct {
	Topic  string          `json:"topic"`
	DryRun bool            `json:"dryRun"`
	Queues []ReplayedQueue `json:"queues"`
	// Older counts the letters before Since, and Malformed the records that are not dead letters.
	Older     int64 `json:"older"`
	Malformed int64 `json:"malformed"`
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
	// Orphaned letters name a partition that no longer exists, or in which the group has no state.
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
	result   Replay
	producer *kgo.Client // nil until the first copy
	queues   map[queueID]*ReplayedQueue
	// starts and ends are those of the dead letter topic when the run began.
	starts, ends kadm.ListedOffsets
	// positions are those of each group in the partition that is being read.
	partition int32
	positions map[string]*replayPosition
}

// ReplayLetters makes the records that the letters name available again, each to the group that gave it up. It reads the letters
// that exist when it starts. If it fails after it has begun, it returns what it has done together with the error.
func (k Client) ReplayLetters(ctx context.Context, o ReplayRequest) (*Replay, error) {
	details, err := k.Admin.ListTopics(ctx, o.Topic)
	if err != nil {
		return nil, fmt.Errorf("fetching topic metadata: %w", err)
	}
	topic, ok := details[o.Topic]
	if !ok || topic.Err != nil {
		return nil, TopicError{Topic: o.Topic, Err: cmp.Or[error](topic.Err, kerr.UnknownTopicOrPartition)}
	}
	r := &replayer{Client: k, ReplayRequest: o, queues: map[queueID]*ReplayedQueue{}}
	err = retryQueueStep(ctx, func() error { return r.listOffsets(ctx) })
	if err != nil && r.ends == nil { // the error of one partition does not keep those before it from their replay
		return nil, err
	}
	r.result = Replay{Topic: o.Topic, DryRun: o.DryRun, Queues: []ReplayedQueue{}}
	for _, index := range sortedPartitions(topic.Partitions) {
		r.partition, r.positions = index, map[string]*replayPosition{}
		if err = r.readPartition(ctx, topic); err != nil {
			break
		}
	}
	if r.producer != nil {
		r.producer.Close()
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

// fetch is fetchOnce that follows the partition to a new leader, which it notes in the topic.
func (r *replayer) fetch(
	ctx context.Context, topic kadm.TopicDetail, offset int64,
) (records []*kgo.Record, next int64, _ error) {
	err := retryQueueStep(ctx, func() (err error) {
		if records, next, err = r.fetchOnce(ctx, topic, r.partition, offset); err == nil {
			return nil
		}
		if p, unknown := r.partitionOf(ctx, r.Topic, r.partition); unknown == nil {
			topic.Partitions[r.partition] = p
		}
		return err
	})
	return records, next, err
}

func (r *replayer) readPartition(ctx context.Context, topic kadm.TopicDetail) error {
	offset, noStart := LookupOffset(r.starts, r.Topic, r.partition)
	end, noEnd := LookupOffset(r.ends, r.Topic, r.partition)
	if err := cmp.Or(noStart, noEnd); err != nil {
		return err
	}
	if r.Group != "" && offset < end {
		p, err := r.position(ctx, r.Group)
		if err != nil {
			return err
		}
		offset = max(offset, p.resume(&r.ReplayRequest))
	}
	for offset < end {
		records, next, err := r.fetch(ctx, topic, offset)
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
	return nil
}

// replayRecords replays the letters among consecutive records of the dead letter topic, and saves each group's position.
func (r *replayer) replayRecords(ctx context.Context, records []*kgo.Record) error {
	// A task is the letters of one queue. Those that an earlier run has passed are only checked for being removed.
	type task struct {
		queue  queueID
		passed bool
	}
	var tasks []task
	letters, groups := map[task][]deadLetter{}, map[string]*replayPosition{}
	for _, record := range records {
		l, ok := parseLetter(record)
		if !ok {
			r.result.Malformed++
		}
		if !ok || (r.Group != "" && l.queue.group != r.Group) {
			continue
		}
		p, err := r.position(ctx, l.queue.group)
		if err != nil {
			return err
		}
		t := task{l.queue, !r.FromBeginning && record.Offset < p.next}
		if t.passed && !(r.CopyRemoved && p.awaitsCopy(record.Offset)) {
			continue
		}
		groups[l.queue.group] = p
		if record.Timestamp.Before(r.Since) {
			r.result.Older++
		} else if letters[t] = append(letters[t], l); len(letters[t]) == 1 {
			tasks = append(tasks, t)
		}
	}
	for _, t := range tasks {
		if err := r.replayQueue(ctx, t.queue, letters[t], t.passed); err != nil {
			return err
		}
	}
	for _, group := range sortedKeys(groups) {
		groups[group].advance(records[len(records)-1].Offset+1, r.CopyRemoved)
		if err := r.save(ctx, group, groups[group]); err != nil {
			return err
		}
	}
	return nil
}

func (r *replayer) replayQueue(ctx context.Context, id queueID, letters []deadLetter, passed bool) error {
	slices.SortStableFunc(letters, func(a, b deadLetter) int { return cmp.Compare(a.Offset, b.Offset) })
	letters = slices.CompactFunc(letters, func(a, b deadLetter) bool { return a.Offset == b.Offset })
	report, err := r.askReplay(ctx, id, letters, r.DryRun || passed)
	if err != nil {
		return err
	}
	if r.queues[id] == nil {
		r.queues[id] = &ReplayedQueue{Group: id.group, Topic: id.Topic, Partition: id.Partition}
	}
	counts := r.queues[id]
	var copies []*kgo.Record
	for i, outcome := range report.Outcomes {
		switch l := &letters[i]; {
		case outcome == adminapi.QueueRemoved && l.hasCopy() && r.CopyRemoved && !report.Compacted:
			copies = append(copies, l.copy())
		case passed:
		case outcome == adminapi.QueueRemoved && report.Compacted:
			counts.Removed++
			counts.Superseded++
		case outcome == adminapi.QueueRemoved:
			counts.Removed++
			if l.hasCopy() {
				counts.Copyable++
				r.positions[id.group].noteUncopied(l.record.Offset)
			}
		case outcome == adminapi.QueueReplayed:
			counts.Replayed++
		case outcome == adminapi.QueueUnfinished:
			counts.Unfinished++
		default:
			counts.Orphaned++
		}
	}
	if len(copies) > 0 && !r.DryRun {
		if err := r.produce(ctx, copies); err != nil {
			return TopicError{Topic: id.Topic, Err: err}
		}
	}
	counts.Copied += int64(len(copies))
	return nil
}

// produce writes records to the partitions that they name.
func (r *replayer) produce(ctx context.Context, records []*kgo.Record) (err error) {
	if r.producer == nil {
		options := append(slices.Clone(r.Kafka.Opts()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if r.producer, err = kgo.NewClient(options...); err != nil {
			return err
		}
	}
	return r.producer.ProduceSync(ctx, records...).FirstErr()
}

// askReplay returns a report with an outcome for each letter.
func (r *replayer) askReplay(ctx context.Context, id queueID, letters []deadLetter, dryRun bool) (*adminapi.QueueReport, error) {
	replay := &adminapi.QueueReplay{From: r.Topic, DryRun: dryRun}
	for _, l := range letters {
		replay.Letters = append(replay.Letters, l.QueueLetter)
	}
	query := &adminapi.QueueQuery{Group: []byte(id.group), Topic: id.Topic, Partition: id.Partition, Replay: replay}
	report, err := r.askQueueFor(ctx, query, changePatience)
	explained, _ := errors.AsType[*Error](err)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException), explained != nil && explained.Kind == NotFound:
		return &adminapi.QueueReport{Outcomes: slices.Repeat([]adminapi.QueueOutcome{adminapi.QueueMissing}, len(letters))}, nil
	case err != nil:
		return nil, err
	case report.Refusal != "":
		return nil, &Error{Kind: Rejected, Message: fmt.Sprintf("%v of group %s: %s", id.TopicPartition, human.Printable(id.group), report.Refusal),
			Hint: "`millrace queue explain` shows its state; run the replay again to continue"}
	case len(report.Outcomes) != len(letters):
		return nil, fmt.Errorf("the broker responded for %d letters instead of %d", len(report.Outcomes), len(letters))
	}
	return report, nil
}
