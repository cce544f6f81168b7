package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"millrace/internal/api/adminapi"
)

// LetterCounts counts the dead letters of a share group. The counts are nil without a topic, and -1 if unknown.
type LetterCounts struct {
	LetterTopic string `json:"deadLetterTopic,omitempty"`
	// DeadLetters counts all records in LetterTopic.
	DeadLetters *int64 `json:"deadLetters,omitempty"`
	// AwaitingReplay counts the group's letters that no replay has replayed or copied, and that one still could.
	AwaitingReplay *int64 `json:"awaitingReplay,omitempty"`
	// AwaitingAtMost is set if AwaitingReplay may include other letters, which were not read.
	AwaitingAtMost bool `json:"awaitingAtMost,omitempty"`
}

// LetterCount returns DeadLetters, or 0 if the group has no dead letter topic.
func (c LetterCounts) LetterCount() int64 {
	if c.DeadLetters == nil {
		return 0
	}
	return *c.DeadLetters
}

// Awaiting returns AwaitingReplay, or -1 if the group has no dead letter topic.
func (c LetterCounts) Awaiting() int64 {
	if c.AwaitingReplay == nil {
		return -1
	}
	return *c.AwaitingReplay
}

// queueLetters names the dead letters of one share group.
type queueLetters struct {
	group string
	adminapi.LetterTarget
}

// countLetters counts the letters of several share groups at once. Counts that take too long are unknown.
func (k Client) countLetters(ctx context.Context, queues []queueLetters) []LetterCounts {
	const concurrency = 8
	all, slots := make([]LetterCounts, len(queues)), make(chan struct{}, concurrency)
	var indexes []int32
	for i, q := range queues {
		if q.LetterTopic != "" {
			indexes = append(indexes, int32(i))
		}
	}
	for i, r := range askEach(ctx, indexes, func(ctx context.Context, i int32) (LetterCounts, error) {
		slots <- struct{}{}
		defer func() { <-slots }()
		return k.countLettersOf(ctx, queues[i]), nil
	}) {
		all[i] = r.value
		if r.err != nil {
			all[i] = unknownLetters(queues[i].LetterTopic)
		}
	}
	return all
}

func unknownLetters(topic string) LetterCounts {
	return LetterCounts{LetterTopic: topic, DeadLetters: new(int64(-1)), AwaitingReplay: new(int64(-1))}
}

func (k Client) countLettersOf(ctx context.Context, q queueLetters) LetterCounts {
	counts := unknownLetters(q.LetterTopic)
	log, err := k.openLetters(ctx, q.LetterTopic)
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return counts
	}
	*counts.DeadLetters = 0
	for _, p := range log.partitions {
		*counts.DeadLetters = AddOffsets(*counts.DeadLetters, p.LogEnd-p.LogStart)
	}
	if *counts.DeadLetters == 0 {
		*counts.AwaitingReplay = 0
		return counts
	}
	if q.ReplayHidden {
		return counts
	}
	committed, err := k.replayCommits(ctx, q.group, q.LetterTopic)
	if err != nil {
		return counts
	}
	*counts.AwaitingReplay = 0
	for _, p := range log.partitions {
		position, verified := log.position(ctx, p, committed[p.Partition], q.LettersHidden)
		n, exact := log.countAwaiting(ctx, q, p, position)
		*counts.AwaitingReplay = AddOffsets(*counts.AwaitingReplay, n)
		counts.AwaitingAtMost = counts.AwaitingAtMost || !exact || !verified
	}
	return counts
}

// letterReadBytes limits what one count or search reads of a dead letter topic.
const letterReadBytes = 8 << 20

// letterLog is a dead letter topic with the offsets of its partitions, and a budget for reading them.
type letterLog struct {
	client     Client
	topic      kadm.TopicDetail
	partitions []Partition
	budget     int
}

// openLetters fails if the offsets of a partition are unknown.
func (k Client) openLetters(ctx context.Context, topic string) (letterLog, error) {
	t, err := k.topicMetadata(ctx, topic)
	if err != nil {
		return letterLog{}, err
	}
	log := letterLog{client: k, topic: fetchable(topic, t), budget: letterReadBytes}
	for _, p := range t.Partitions {
		log.partitions = append(log.partitions,
			Partition{Partition: p.Partition, Leader: p.Leader, LogStart: -1, LogEnd: -1})
	}
	k.AddLogOffsets(ctx, topic, log.partitions)
	for _, p := range log.partitions {
		if p.LogStart < 0 || p.LogEnd < 0 {
			return letterLog{}, fmt.Errorf("the offsets of %s-%d are unknown", topic, p.Partition)
		}
	}
	return log, nil
}

// position returns a replay's position in a partition. If its last letter is hidden or cannot be read, it relies on
// the offset alone, and reports whether that loses nothing.
func (log *letterLog) position(
	ctx context.Context, p Partition, o kadm.OffsetResponse, hidden bool,
) (_ *replayPosition, verified bool) {
	if !hidden {
		if position, err := log.client.readPosition(ctx, log.topic, p.Partition, o, p.LogStart); err == nil {
			return position, true
		}
	}
	position, trusted := parsePosition(o.At, o.Metadata, p.LogStart), max(o.At, p.LogStart)
	verified = position.next == trusted
	position.forgetFrom(trusted)
	return position, verified
}

// read visits a share group's letters from an offset on. It returns the offset at which the end of the partition, the
// budget or an error has stopped it.
func (log *letterLog) read(
	ctx context.Context, group string, p Partition, offset int64, visit func(*deadLetter),
) int64 {
	for offset < p.LogEnd && log.budget > 0 {
		records, next, err := log.client.fetchOnce(ctx, log.topic, p.Partition, offset)
		if err != nil || next <= offset {
			break
		}
		for _, record := range records {
			log.budget -= len(record.Key) + len(record.Value)
			for _, h := range record.Headers {
				log.budget -= len(h.Key) + len(h.Value)
			}
			if l, ok := parseLetter(record); ok && l.queue.group == group && record.Offset < p.LogEnd {
				visit(&l)
			}
		}
		offset = next
	}
	return offset
}

// countAwaiting counts a share group's unsettled letters in a partition. It reads them only if the offsets do not tell.
func (log *letterLog) countAwaiting(
	ctx context.Context, q queueLetters, p Partition, position *replayPosition,
) (n int64, exact bool) {
	from, offsetsTell := position.firstUnsettled(), q.LettersExclusive && len(position.orphaned) == 0
	if !offsetsTell && !q.LettersHidden {
		from = log.read(ctx, q.group, p, from, func(l *deadLetter) {
			if position.state(l) != letterSettled {
				n++
			}
		})
	}
	unread := position.unsettled().count(from, p.LogEnd)
	return n + unread, !position.loose && (offsetsTell || unread == 0)
}
