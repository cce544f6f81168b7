package deadletters

import (
	"errors"
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store"
	"millrace/partition/queue"
)

// stepTimeout limits each step of an attempt that waits for other brokers.
const stepTimeout = 5 * time.Second

// attempt writes one batch of a queue's letters, in a task of its own.
type attempt struct {
	*Service
	queueKey
	at store.Partition
	// job belongs to the dispatcher.
	job *job

	// archived is job.archived.
	archived *shard.Pending
	// limit is job.limit.
	limit int
	// omitted is why a written letter lacks its record, if one does.
	omitted string
	// looping counts the records that were archived without a letter.
	looping int
	err     error
	done    *host.Future[struct{}]
}

func (a *attempt) run() error {
	if a.archived != nil { // writing now would repeat its letters
		return a.awaitArchived()
	}
	q := a.at.Shard.Queues(a.id).Get(a.group)
	letters := firstLetters(q)
	if len(letters) == 0 {
		return nil
	}
	to, err := a.target()
	if err != nil {
		return err
	}
	if to.copies || to.chained {
		if letters, err = a.copyRecords(letters, to.batchBytes()); err != nil {
			return err
		}
	} else {
		a.stampRecords(letters)
	}
	letters, looping := to.chain(letters)
	if len(looping) > 0 {
		a.looping = len(looping)
		a.archive(q.Epoch, looping)
		return a.awaitArchived()
	}
	letters, encoded, err := a.encode(to, letters)
	if err != nil {
		return err
	}
	if err := a.send(to, encoded); err != nil {
		return fmt.Errorf("partition %d of topic %s does not take them: %w", to.index, to.topic.Name, err)
	}
	a.written.Add(int64(len(letters)))
	a.archive(q.Epoch, letters)
	return a.awaitArchived()
}

// archive proposes that the offsets of written letters are finished.
func (a *attempt) archive(epoch queue.Epoch, letters []letter) {
	var spans []queue.Span
	for _, l := range letters {
		if n := len(spans); n > 0 && spans[n-1].End == l.offset {
			spans[n-1].End++
		} else {
			spans = append(spans, queue.Span{First: l.offset, End: l.offset + 1})
		}
		if l.omitted != "" {
			a.omitted = l.omitted
		}
	}
	a.archived = a.at.Shard.Queue(a.id, queue.Action{Kind: queue.Archive, Group: a.group, Epoch: epoch, Spans: spans})
}

func (a *attempt) awaitArchived() error {
	result, ok := a.archived.GetUntil(a.now().Add(stepTimeout))
	if ok {
		a.archived = nil
	}
	if err := failure(result, ok); err != nil {
		return fmt.Errorf("they are written, but the queue cannot record that: %w", err)
	}
	return nil
}

// failure is the error of a request to a shard, which may have timed out.
func failure(r shard.Result, answered bool) error {
	switch {
	case !answered:
		return errors.New("no majority of the replicas responds")
	case r.Error == wire.ErrNone:
		return nil
	case r.Message != "":
		return errors.New(r.Message)
	}
	return r.Error
}
