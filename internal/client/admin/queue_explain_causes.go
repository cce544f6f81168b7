package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// queueTransactions describes the open transactions before which the queues of a read_committed group have stopped. A
// partition whose transaction cannot be looked up, as without READ on the topic, is described without it.
func (k Client) queueTransactions(ctx context.Context, statuses []adminapi.QueueStatus) (all []BlockedPartition) {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	blocked := map[string][]BlockedPartition{}
	for _, s := range statuses {
		if s.BehindTransaction == 0 {
			continue
		}
		h := BlockedPartition{Topic: s.Topic, Partition: s.Partition, ProducerID: -1, Epoch: -1}
		h.Stable, h.End = s.End, s.End+s.BehindTransaction
		h.Text = []string{
			fmt.Sprintf("%s: an open transaction blocks the records from offset %d on", h.Name(), h.Stable),
			fmt.Sprintf("`millrace transaction explain %s:%d` names it",
				human.ShellArgument(s.Topic, "TOPIC"), s.Partition),
		}
		blocked[s.Topic] = append(blocked[s.Topic], h)
	}
	for _, topic := range sortedKeys(blocked) {
		var indexes []int32
		for _, h := range blocked[topic] {
			indexes = append(indexes, h.Partition)
		}
		named, err := k.BlockedPartitions(ctx, topic, indexes)
		if err != nil {
			named = blocked[topic]
		}
		all = append(all, slices.DeleteFunc(named, func(h BlockedPartition) bool { return h.End < 0 })...)
	}
	return all
}

// The values of QueueExplanation.Skipped.
const (
	SkippedAborted = "aborted"
	SkippedMarker  = "marker"
)

// findSkipped returns the Skipped of the explained offset, which a queue knows only while a fetch passes it. It is
// empty if the leader does not tell, as without DESCRIBE on the cluster.
func (k Client) findSkipped(ctx context.Context, e *QueueExplanation) string {
	delivered := len(e.Ranges) > 0 && e.Ranges[0].Deliveries > 0
	if e.Offset == nil || delivered || *e.Offset < e.LogStart || *e.Offset >= e.End {
		return ""
	}
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	p, err := k.partitionOf(ctx, e.Topic, e.Partition)
	if err != nil {
		return ""
	}
	record, err := k.requestExplanation(ctx, p.Leader, e.Topic, e.Partition, *e.Offset)
	switch {
	case err != nil:
	case record.State == "marker":
		return SkippedMarker
	case record.Aborted && e.Committed: // other groups get aborted records
		return SkippedAborted
	}
	return ""
}

// skippedState describes the explained offset if it is Skipped.
func (e *QueueExplanation) skippedState() string {
	text := "aborted with its transaction, so the group does not get it"
	if e.Skipped == SkippedMarker {
		text = "a transaction marker, which is not a record"
	}
	if *e.Offset >= e.Next {
		text += "; it counts as available until a fetch passes it"
	}
	return text
}

// FoundLetter is the latest dead letter of a record.
type FoundLetter struct {
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	Written   time.Time `json:"written"`
	// AwaitsReplay is nil if the position of the replays cannot be read.
	AwaitsReplay *bool `json:"awaitsReplay,omitempty"`
}

// mayHaveLetter reports whether the explained offset is finished, and may have been given up.
func (e *QueueExplanation) mayHaveLetter() bool {
	if e.Offset == nil || e.LetterTopic == "" || e.Skipped != "" {
		return false
	}
	if len(e.Ranges) > 0 {
		return e.Ranges[0].State == "archived" && e.Ranges[0].Cause != "gap" && e.Ranges[0].Cause != "aborted"
	}
	return *e.Offset < e.Start
}

// findLetter looks for the dead letter of the explained offset, within a budget. It returns nil if it finds none.
func (k Client) findLetter(ctx context.Context, e *QueueExplanation) (found *FoundLetter) {
	ctx, cancel := optionalContext(ctx)
	defer cancel()
	log, err := k.openLetters(ctx, e.LetterTopic)
	if err != nil || len(log.partitions) == 0 {
		return nil
	}
	// The broker writes the letters of a queue to one partition, unless the topic has grown since.
	usual := e.Partition % int32(len(log.partitions))
	i := max(slices.IndexFunc(log.partitions, func(p Partition) bool { return p.Partition == usual }), 0)
	for _, p := range slices.Concat(log.partitions[i:], log.partitions[:i]) {
		var latest *deadLetter
		end := log.read(ctx, e.Group, p, p.LogStart, func(l *deadLetter) {
			if l.queue.TopicPartition == (TopicPartition{e.Topic, e.Partition}) && l.Offset == *e.Offset {
				latest = l
			}
		})
		if latest == nil {
			continue
		}
		found = &FoundLetter{Partition: p.Partition, Offset: latest.record.Offset,
			Written: latest.record.Timestamp.UTC()}
		if e.ReplayHidden || end < p.LogEnd { // the unread letters may have a later one
			return found
		}
		if committed, err := k.replayCommits(ctx, e.Group, e.LetterTopic); err == nil {
			if position, verified := log.position(ctx, p, committed[p.Partition], e.LettersHidden); verified {
				found.AwaitsReplay = new(position.state(latest) != letterSettled)
			}
		}
		return found
	}
	return nil
}

// letterSentence points to the dead letter of the explained offset.
func (e *QueueExplanation) letterSentence() string {
	if e.Letter == nil {
		return "if it was given up, its dead letter was written to " + e.LetterTopic
	}
	text := fmt.Sprintf("its dead letter is at offset %d of %s-%d, written at %s", e.Letter.Offset, e.LetterTopic,
		e.Letter.Partition, human.TimestampUTC(e.Letter.Written.UnixMilli()))
	switch {
	case e.Letter.AwaitsReplay == nil:
		return text
	case *e.Letter.AwaitsReplay:
		return text + ", and awaits a replay: `" + ReplayCommand(e.LetterTopic, e.Group) + "`"
	}
	return text + ", and has been replayed or discarded"
}

// ReplayCommand returns the command that replays the dead letters of a share group.
func ReplayCommand(topic, group string) string {
	return "millrace queue replay " + human.ShellArgument(topic, "TOPIC") +
		" --group " + human.ShellArgument(group, "GROUP")
}
