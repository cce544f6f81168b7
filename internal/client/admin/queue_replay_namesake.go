package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// jobLog is what a run has read of a queue's partition, to tell its records from those of a deleted topic.
type jobLog struct {
	topic kadm.TopicDetail
	// start is the offset of the first record, or -1 if there is none, and startMillis is its timestamp.
	start, startMillis int64
	// millis has the timestamps of the last fetch, which covered the offsets from first up to next.
	millis      map[int64]int64
	first, next int64
}

// withoutNamesakes orphans the letters that are older than their topic, and returns the others. They stay for the case
// that their topic is undeleted. If one lacks its record's timestamp, the broker would also replay whichever record has
// its offset now.
func (r *replayer) withoutNamesakes(ctx context.Context, t *replayTask) (rest []*stepLetter, _ error) {
	for _, l := range t.letters {
		older := false
		err := retryQueueStep(ctx, func() (err error) {
			if older, err = r.predatesTopic(ctx, &l.deadLetter); err != nil {
				delete(r.jobLogs, l.queue.TopicPartition) // its leader may have changed
			}
			return err
		})
		switch {
		case err != nil:
			return nil, err
		case older:
			r.orphan(l)
		default:
			rest = append(rest, l)
		}
	}
	return rest, nil
}

// predatesTopic reports whether a letter was written before both the record at its offset and the partition's first.
// Either alone proves little, since a producer's clock may be ahead, and a delayed job has the time when it is due.
func (r *replayer) predatesTopic(ctx context.Context, l *deadLetter) (bool, error) {
	if l.hasCopy { // the broker compares the record's own timestamp
		return false, nil
	}
	log, err := r.openJobs(ctx, l.queue.TopicPartition)
	if err != nil {
		return false, err
	}
	written := l.record.Timestamp.UnixMilli()
	if log.start < 0 || l.Offset < log.start || log.startMillis <= written {
		return false, nil
	}
	if l.Offset < log.first || l.Offset >= log.next {
		records, next, err := r.fetchExisting(ctx, log.topic, l.queue.Partition, l.Offset)
		if err != nil {
			return false, err
		}
		if next <= l.Offset { // the partition has never been that long
			return true, nil
		}
		log.millis, log.first, log.next = map[int64]int64{}, l.Offset, next
		for _, record := range records {
			log.millis[record.Offset] = record.Timestamp.UnixMilli()
		}
	}
	found := log.millis[l.Offset]
	isOwn := l.Timestamp != nil && *l.Timestamp == found
	return found > written && !isOwn, nil
}

// openJobs looks up the first record of a queue's partition. One that does not exist has none.
func (r *replayer) openJobs(ctx context.Context, at TopicPartition) (*jobLog, error) {
	if log := r.jobLogs[at]; log != nil {
		return log, nil
	}
	t, err := r.topicMetadata(ctx, at.Topic)
	log := &jobLog{start: -1}
	switch {
	case err == nil:
		log.topic = fetchable(at.Topic, t)
	case !errors.Is(err, kerr.UnknownTopicOrPartition) && !errors.Is(err, kerr.InvalidTopicException):
		return nil, err
	}
	if _, exists := log.topic.Partitions[at.Partition]; exists {
		if log.start, log.startMillis, err = r.listOffset(ctx, log.topic, at.Partition, 0); err != nil {
			return nil, err
		}
	}
	r.jobLogs[at] = log
	return log, nil
}

// fetchable returns as much of a topic's metadata as fetchOnce needs.
func fetchable(topic string, t *kmsg.MetadataResponseTopic) kadm.TopicDetail {
	d := kadm.TopicDetail{Topic: topic, ID: t.TopicID, Partitions: kadm.PartitionDetails{}}
	for _, p := range t.Partitions {
		d.Partitions[p.Partition] = kadm.PartitionDetail{Topic: topic, Partition: p.Partition, Leader: p.Leader}
	}
	return d
}

// listOffset asks for an offset of one partition by time, so that the leaders of the others need not respond.
func (k Client) listOffset(
	ctx context.Context, t kadm.TopicDetail, index int32, millis int64,
) (offset, timestamp int64, _ error) {
	if leaderless(t.Partitions[index]) {
		return 0, 0, TopicError{Topic: t.Topic, Err: kerr.LeaderNotAvailable}
	}
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = index, millis
	q := kmsg.NewPtrListOffsetsRequest()
	q.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: t.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	a, err := q.RequestWith(ctx, k.Kafka.Broker(int(t.Partitions[index].Leader)))
	if err != nil {
		return 0, 0, fmt.Errorf("listing an offset of %s-%d: %w", t.Topic, index, err)
	}
	if len(a.Topics) != 1 || len(a.Topics[0].Partitions) != 1 {
		return 0, 0, errors.New("the broker's response omits the partition")
	}
	got := a.Topics[0].Partitions[0]
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return 0, 0, TopicError{Topic: t.Topic, Err: err}
	}
	return got.Offset, got.Timestamp, nil
}
