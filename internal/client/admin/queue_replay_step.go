package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
)

// stepLetter is a letter with its state, which a step changes.
type stepLetter struct {
	deadLetter
	state letterState
}

// recordID tells the records of a queue apart. Only its timestamp tells a record from that of a recreated topic.
type recordID struct{ offset, timestamp int64 }

func (l *deadLetter) recordID() recordID {
	if l.Timestamp == nil {
		return recordID{l.Offset, -1}
	}
	return recordID{l.Offset, *l.Timestamp}
}

// replayTask is the letters of one request to the leader of a queue. Their offsets differ.
type replayTask struct {
	queue queueID
	// copyOnly is set for letters that an earlier run has left uncopied. They are never replayed in place.
	copyOnly bool
	letters  []*stepLetter
}

// replayStep is some consecutive records of the dead letter topic, after which the positions are saved.
type replayStep struct {
	// letters has all those of each group, in order, and selected those that the run takes up.
	letters  map[string][]*stepLetter
	selected []*stepLetter
	older    int64
}

// stepGrace is how long a request of a step outlasts the end of the run, so that its letters are not replayed again.
const stepGrace = 3 * time.Second

func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	graceful, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(stepGrace, cancel) })
	return graceful, func() {
		stop()
		cancel()
	}
}

// replayRecords runs one step. If it fails midway, it still saves what it has done.
func (r *replayer) replayRecords(ctx context.Context, records []*kgo.Record) error {
	step, err := r.readStep(ctx, records)
	if err != nil {
		return err
	}
	if err := r.checkSpace(step); err != nil {
		return err
	}
	r.result.Older += step.older
	err = r.replaySelected(ctx, step.selected)
	for _, group := range sortedKeys(step.letters) {
		for _, l := range step.letters[group] {
			r.positions[group].mark(&l.deadLetter, l.state)
		}
		err = cmp.Or(err, r.save(ctx, group))
	}
	return err
}

func (r *replayer) readStep(ctx context.Context, records []*kgo.Record) (*replayStep, error) {
	step := &replayStep{letters: map[string][]*stepLetter{}}
	for _, record := range records {
		parsed, ok := parseLetter(record)
		if !ok {
			r.result.Malformed++
		}
		group := parsed.queue.group
		if !ok || (r.Group != "" && group != r.Group) {
			continue
		}
		p, err := r.position(ctx, group)
		if err != nil {
			return nil, err
		}
		l := &stepLetter{parsed, p.state(&parsed)}
		step.letters[group] = append(step.letters[group], l)
		switch {
		case l.state == letterSettled && !r.FromBeginning:
		case record.Timestamp.Before(r.Since):
			step.older++
		default:
			step.selected = append(step.selected, l)
		}
	}
	return step, nil
}

// checkSpace refuses a step whose older letters alternate with newer ones too often for the position to record them.
func (r *replayer) checkSpace(step *replayStep) error {
	if step.older == 0 {
		return nil
	}
	for group, letters := range step.letters {
		p := r.positions[group].clone()
		for _, l := range letters {
			state := letterSettled
			if l.record.Timestamp.Before(r.Since) {
				state = l.state
			}
			p.mark(&l.deadLetter, state)
		}
		if _, metadata := p.commit(); len(metadata) > positionBytes {
			return &Error{Kind: Rejected, Hint: "choose another time, or none",
				Message: "letters from before and after that time alternate too often to record which were replayed"}
		}
	}
	return nil
}

// replaySelected replays each record once in a run, however many letters name it. Those letters share its state.
func (r *replayer) replaySelected(ctx context.Context, letters []*stepLetter) error {
	for len(letters) > 0 {
		var tasks []*replayTask
		tasks, letters = r.planTasks(letters)
		for _, t := range tasks {
			if err := ctx.Err(); err != nil {
				return err
			}
			if err := r.runTask(ctx, t); err != nil {
				return err
			}
		}
	}
	return nil
}

// planTasks divides letters among tasks. It returns those as the rest whose offset is in a task already.
func (r *replayer) planTasks(letters []*stepLetter) (tasks []*replayTask, rest []*stepLetter) {
	type queueOffset struct {
		queue  queueID
		offset int64
	}
	planned := map[queueOffset]bool{}
	for _, l := range letters {
		if state, handled := r.handled[l.queue][l.recordID()]; handled {
			l.state = state
			continue
		}
		if planned[queueOffset{l.queue, l.Offset}] {
			rest = append(rest, l)
			continue
		}
		planned[queueOffset{l.queue, l.Offset}] = true
		copyOnly := l.state == letterUncopied && !r.FromBeginning
		i := slices.IndexFunc(tasks, func(t *replayTask) bool { return t.queue == l.queue && t.copyOnly == copyOnly })
		if i < 0 {
			i, tasks = len(tasks), append(tasks, &replayTask{queue: l.queue, copyOnly: copyOnly})
		}
		tasks[i].letters = append(tasks[i].letters, l)
	}
	return tasks, rest
}

func (r *replayer) runTask(ctx context.Context, t *replayTask) (err error) {
	slices.SortFunc(t.letters, func(a, b *stepLetter) int { return cmp.Compare(a.Offset, b.Offset) })
	if t.letters, err = r.withoutNamesakes(ctx, t); err != nil || len(t.letters) == 0 {
		return err
	}
	ctx, cancel := withGrace(ctx)
	defer cancel()
	report, err := r.askReplay(ctx, t)
	if err != nil {
		return err
	}
	var copies []*stepLetter
	for i, l := range t.letters {
		outcome := report.Outcomes[i]
		copyable := outcome == adminapi.QueueRemoved && l.hasCopy && !report.Compacted
		switch {
		case copyable && r.CopyRemoved:
			copies = append(copies, l)
		case outcome == adminapi.QueueMissing:
			r.orphan(l)
		case t.copyOnly && copyable:
			r.result.Uncopied++
		case t.copyOnly:
			l.state = letterSettled
		case copyable:
			r.counts(l.queue).Removed++
			r.counts(l.queue).Copyable++
			r.settle(l, letterUncopied)
		default:
			r.counts(l.queue).add(outcome, report.Compacted)
			r.settle(l, letterSettled)
		}
	}
	return r.copyRecords(ctx, t.queue, copies)
}

// add counts a letter that needs no further replay.
func (q *ReplayedQueue) add(outcome adminapi.QueueOutcome, compacted bool) {
	switch outcome {
	case adminapi.QueueReplayed:
		q.Replayed++
	case adminapi.QueueUnfinished:
		q.Unfinished++
	default:
		q.Removed++
		if compacted {
			q.Superseded++
		}
	}
}

// orphan leaves a letter to a later run, since its topic or its group's state may return.
func (r *replayer) orphan(l *stepLetter) {
	r.counts(l.queue).Orphaned++
	if l.state == letterWaiting {
		l.state = letterOrphaned
	}
}

// settle gives a letter its new state, and remembers that for further letters of its record.
func (r *replayer) settle(l *stepLetter, state letterState) {
	l.state = state
	if r.handled[l.queue] == nil {
		r.handled[l.queue] = map[recordID]letterState{}
	}
	r.handled[l.queue][l.recordID()] = state
	r.positions[l.queue.group].replayedAt = r.began.UnixMilli()
}

// copyRecords produces the copies in letters to the partition of their queue.
func (r *replayer) copyRecords(ctx context.Context, id queueID, letters []*stepLetter) (err error) {
	copied := func(l *stepLetter) {
		r.counts(id).Copied++
		r.settle(l, letterSettled)
	}
	if r.DryRun || len(letters) == 0 {
		for _, l := range letters {
			copied(l)
		}
		return nil
	}
	if r.producer == nil {
		// A copy that is in flight must not be sent again once the lock is lost.
		options := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.AllowIdempotentProduceCancellation()}
		if r.producer, err = kgo.NewClient(slices.Concat(r.Kafka.Opts(), options)...); err != nil {
			return err
		}
	}
	records, letterOf := make([]*kgo.Record, len(letters)), map[*kgo.Record]*stepLetter{}
	for i, l := range letters {
		records[i] = l.copy()
		letterOf[records[i]] = l
	}
	var results kgo.ProduceResults
	produce := func(ctx context.Context) { results = r.ProduceWithinBudget(ctx, r.producer, id.Topic, records) }
	if err := r.groups[id.group].lock.act(ctx, produce); err != nil {
		return err
	}
	for _, result := range results {
		if result.Err == nil {
			copied(letterOf[result.Record])
		}
	}
	if err := results.FirstErr(); err != nil {
		return TopicError{Topic: id.Topic, Err: err}
	}
	return nil
}

// askReplay returns a report with an outcome for each letter.
func (r *replayer) askReplay(ctx context.Context, t *replayTask) (*adminapi.QueueReport, error) {
	id, replay := t.queue, &adminapi.QueueReplay{From: r.Topic, DryRun: r.DryRun || t.copyOnly}
	for _, l := range t.letters {
		replay.Letters = append(replay.Letters, l.QueueLetter)
	}
	var lock *replayLock
	if !replay.DryRun {
		lock = r.groups[id.group].lock
	}
	query := &adminapi.QueueQuery{Group: []byte(id.group), Topic: id.Topic, Partition: id.Partition, Replay: replay}
	report, err := r.askQueueFor(ctx, query, changePatience, lock)
	explained, _ := errors.AsType[*Error](err)
	noPartition := explained != nil && explained.Kind == NotFound
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.InvalidTopicException), noPartition:
		missing := slices.Repeat([]adminapi.QueueOutcome{adminapi.QueueMissing}, len(t.letters))
		return &adminapi.QueueReport{Outcomes: missing}, nil
	case err != nil:
		return nil, err
	case report.Refusal != "":
		return nil, &Error{Kind: Rejected,
			Message: fmt.Sprintf("%v of group %s: %s", id.TopicPartition, human.Printable(id.group), report.Refusal),
			Hint:    "`millrace queue explain` shows its state; run the replay again to continue"}
	case len(report.Outcomes) != len(t.letters):
		return nil, fmt.Errorf("the broker responded for %d letters instead of %d",
			len(report.Outcomes), len(t.letters))
	}
	return report, nil
}
