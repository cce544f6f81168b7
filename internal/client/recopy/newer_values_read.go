package recopy

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
)

// comparedLog is a partition of the topic, as of the first read. Its offsets from readFrom on have been read.
type comparedLog struct {
	logBounds
	readFrom int64
}

// read notes the records that follow the first one with a timestamp of at least sinceMillis in each partition. Those
// before it are neither newer than that time, nor later than a record that is.
func (n *NewerValues) read(ctx context.Context, sinceMillis int64) error {
	logs := n.logs
	if logs == nil {
		bounds, err := boundsOf(ctx, n.k, n.policy.Topic)
		if err != nil {
			return err
		}
		logs = map[int32]*comparedLog{}
		for at, b := range bounds {
			logs[at.Partition] = &comparedLog{logBounds: b, readFrom: b.stable}
		}
		if err := n.readUnstable(ctx, logs); err != nil {
			return err
		}
		n.logs = logs
	}
	windows, err := n.unreadSince(ctx, sinceMillis)
	if err != nil {
		return err
	}
	err = n.readWindows(ctx, true, windows, func(r *kgo.Record) {
		if r.Key != nil {
			n.note(n.idOf(r), n.valueOf(r))
		}
	})
	if err != nil {
		return err
	}
	for _, w := range windows {
		logs[w.Partition].readFrom = w.From
	}
	n.sinceMillis = sinceMillis
	return nil
}

// readWindows visits the committed records of some windows, or else all, with aborted ones and markers. It passes over
// offsets that retention has deleted meanwhile.
func (n *NewerValues) readWindows(
	ctx context.Context, committed bool, windows []logread.Range, visit func(*kgo.Record),
) error {
	reader := logread.Reader{Client: n.k.Kafka, Topic: n.policy.Topic, Committed: committed}
	o := logread.Options{Markers: !committed, SkipDeleted: true, Patience: logread.Patience}
	return admin.ReadError(n.policy.Topic, reader.Read(ctx, windows, o, func(records []*kgo.Record) error {
		for _, r := range records {
			visit(r)
		}
		return nil
	}))
}

// unreadSince returns the stable offsets that read lacks for a time.
func (n *NewerValues) unreadSince(ctx context.Context, millis int64) (windows []logread.Range, _ error) {
	firsts := map[int32]int64{}
	if millis > 0 {
		listed, err := n.k.Admin.ListOffsetsAfterMilli(ctx, millis, n.policy.Topic)
		if err != nil {
			return nil, err
		}
		for partition, first := range listed[n.policy.Topic] {
			if first.Err != nil {
				return nil, admin.TopicError{Topic: n.policy.Topic, Err: first.Err}
			}
			firsts[partition] = first.Offset
		}
	}
	for partition, log := range n.logs {
		if from := max(log.start, firsts[partition]); from < log.readFrom {
			windows = append(windows, logread.Range{Partition: partition, From: from, To: log.readFrom})
		}
	}
	return windows, nil
}

// readUnstable notes the records after the last stable offsets, except those of aborted transactions. A reader of
// committed records would wait there for as long as a transaction stays open.
func (n *NewerValues) readUnstable(ctx context.Context, logs map[int32]*comparedLog) error {
	var windows []logread.Range
	for partition, log := range logs {
		windows = append(windows, logread.Range{Partition: partition, From: max(log.start, log.stable), To: log.end})
	}
	type transaction struct {
		partition int32
		producer  int64
	}
	open := map[transaction]map[digest]latestValue{}
	end := func(t transaction, aborted, decided bool) {
		n.undecided -= len(open[t])
		for id, value := range open[t] {
			value.open = !decided
			if !aborted {
				n.note(id, value)
			}
		}
		delete(open, t)
	}
	err := n.readWindows(ctx, false, windows, func(r *kgo.Record) {
		t := transaction{r.Partition, r.ProducerID}
		switch {
		case r.Attrs.IsControl():
			end(t, !commits(r), true)
		case r.Key == nil:
		case !r.Attrs.IsTransactional():
			n.note(n.idOf(r), n.valueOf(r))
		case !n.hasRoom():
			value := n.valueOf(r)
			value.open = true
			n.note(n.idOf(r), value)
		default:
			if open[t] == nil {
				open[t] = map[digest]latestValue{}
			}
			n.undecided -= len(open[t])
			open[t][n.idOf(r)] = n.valueOf(r)
			n.undecided += len(open[t])
		}
	})
	for t := range open {
		end(t, false, false)
	}
	return err
}

func (n *NewerValues) valueOf(r *kgo.Record) latestValue {
	return latestValue{offset: r.Offset, millis: r.Timestamp.UnixMilli(), hash: n.hash(r.Value)}
}

// hasRoom reports whether one more key or undecided record may be held. A refusal of Reserve is final, since a key
// that has found no room must not be listed later by an earlier record.
func (n *NewerValues) hasRoom() bool {
	held := len(n.latest) + n.undecided + len(n.tied)/tiedPerKey
	if held >= n.limit {
		return false
	}
	if n.Reserve == nil || held < n.reserved {
		return true
	}
	if !n.Reserve((n.reserved + reservedKeys) * keyBytes) {
		n.limit = held
		return false
	}
	n.reserved += reservedKeys
	return true
}

// note takes a record of the topic that is not aborted. The records of a key may come in any order.
func (n *NewerValues) note(id digest, value latestValue) {
	known, listed := n.latest[id]
	if !listed && (n.unlistedMillis > 0 || !n.hasRoom()) {
		n.unlistedMillis = max(n.unlistedMillis, value.millis, 1)
		return
	}
	if listed {
		known.untracked = !n.noteTie(id, known, value) || known.untracked
		value = laterOf(known, value)
	}
	value.replaced, value.reached, value.untracked = known.replaced, known.reached, known.untracked
	n.latest[id] = value
}

// noteTie remembers the earlier of two records of a key if they share a millisecond. It reports false without room.
func (n *NewerValues) noteTie(id digest, earlier, later latestValue) bool {
	if earlier.millis != later.millis {
		return true
	}
	if len(n.tied) >= maxTied || !n.hasRoom() {
		return false
	}
	if earlier.offset > later.offset {
		earlier = later
	}
	n.tied[tiedValue{id, earlier.millis, earlier.hash}] = struct{}{}
	return true
}

// laterOf returns what is the latest of two records of a key, or may become it.
func laterOf(earlier, later latestValue) latestValue {
	if earlier.offset > later.offset {
		earlier, later = later, earlier
	}
	if !later.open {
		return later
	}
	later.millis = max(later.millis, earlier.millis)
	if later.hash != earlier.hash {
		later.hash = severalValues
	}
	return later
}
