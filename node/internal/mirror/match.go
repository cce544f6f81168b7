package mirror

import (
	"fmt"
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/history"
)

const (
	// matchPartitions and matchBytes limit what matchKnown compares with one request.
	matchPartitions = 256
	matchBytes      = 4 << 20
)

// keptConnection reports whether the connection to the leader is still the one on which the cursors were compared. If not, it
// has them compared again: a source that returns to a snapshot keeps its ids and leader epochs, but not its connections.
func (f *fetcher) keptConnection() bool {
	current := f.client.Connection(f.leader)
	if current == f.connection {
		return true
	}
	f.connection = current
	for _, c := range f.cursors {
		c.ready, c.committed = false, nil
	}
	return false
}

// due returns the cursors that wait for a comparison.
func (f *fetcher) due() (due []*cursor) {
	now := f.now()
	for _, c := range f.cursors {
		if !c.ready && c.task == nil && now >= c.retryAt {
			due = append(due, c)
		}
	}
	return due
}

// match compares the due cursors with the source, for about compareTime.
func (f *fetcher) match() {
	deadline := f.now().Add(compareTime)
	if err := f.client.Connect(f.leader); err != nil {
		for _, c := range f.due() {
			f.retry(c, err)
		}
		return
	}
	f.keptConnection()
	defer f.keptConnection()
	for some := range slices.Chunk(f.dueFirst(), matchPartitions) {
		f.matchKnown(some)
		for _, c := range some {
			if f.now() >= deadline {
				return
			}
			if c.ready || !c.doubt {
				continue
			}
			if err := f.start(c); err != nil {
				f.retry(c, err)
			}
		}
	}
}

// reset puts a cursor at the end of its log, and returns the view of that log.
func (c *cursor) reset() *partition.View {
	v := c.log.View()
	c.end, c.position, c.lastEpoch, c.history = v.End, v.End, -1, history.History{}
	if v.End > v.LogStart {
		c.lastEpoch = v.EpochOf(v.End - 1)
	}
	return v
}

// matchKnown makes the cursors ready that have matched before and still do, with two requests for all of them. It sets doubt
// where start has to decide, and leaves the cursors beyond matchBytes for the next call.
func (f *fetcher) matchKnown(cursors []*cursor) {
	var known []*cursor
	var positions []source.Position
	for _, c := range cursors {
		v := c.reset()
		switch {
		case c.doubt || c.gaps.outdated != nil:
			c.doubt = true
		case v.End == 0:
			c.ready = true
		case v.Import.Matched && f.client.ChecksFetches(c.from):
			known = append(known, c)
			positions = append(positions, source.Position{Partition: c.from})
		default:
			c.doubt = true
		}
	}
	if len(known) == 0 {
		return
	}
	logs, err := f.client.Histories(false, positions...)
	var unknown []*cursor
	for i, c := range known {
		there := source.Log{Err: err, History: history.Unrecorded(c.end)}
		if logs != nil {
			there = logs[i]
		}
		relation := history.Compare(c.log.View().History().Until(c.end), there.History)
		switch {
		case there.Err != nil || relation.Conflicts() || there.History.End < c.end:
			c.doubt = true
		case relation.Agrees():
			c.ready, c.history = true, there.History
		default:
			unknown = append(unknown, c)
		}
	}
	f.matchLastBatches(unknown)
}

// matchLastBatches makes the cursors ready whose last batch the source has too.
func (f *fetcher) matchLastBatches(cursors []*cursor) {
	var asked []*cursor
	var positions []source.Position
	var ours [][]byte
	limits := source.Limits{Bytes: 1}
	maxBytes := matchBytes
	if f.rationed() {
		maxBytes = urgentBytes
	}
	for _, c := range cursors {
		if limits.Bytes > maxBytes {
			break
		}
		c.doubt = true
		if v := c.log.View(); c.end <= max(v.LogStart, v.LocalStart) {
			continue
		}
		last, _, err := c.log.ReadBatch(c.end - 1)
		if err != nil || len(last) == 0 {
			continue
		}
		asked, ours = append(asked, c), append(ours, last)
		positions = append(positions, source.Position{Partition: c.from, Offset: c.end - 1, LastEpoch: -1})
		limits.PartitionBytes = max(limits.PartitionBytes, len(last))
		limits.Bytes = limits.PartitionBytes * len(asked)
	}
	if len(asked) == 0 {
		return
	}
	response, err := f.client.Fetch(nil, limits, positions...)
	if err != nil {
		return // start reports it
	}
	defer response.Frame.Release()
	for i, c := range asked {
		if d := response.Partitions[i]; d != nil {
			theirs, _ := source.Whole(d, c.end-1) // without a batch, the doubt stays
			c.ready = compareBatches(c.end-1, ours[i], theirs) == batchesEqual
			c.doubt = !c.ready
		}
	}
}

// start compares a cursor's log with the source. It makes the cursor ready, starts a task for it, or returns why it is paused.
func (f *fetcher) start(c *cursor) error {
	if c.gaps.outdated != nil {
		return c.gaps.outdated
	}
	v, id := c.reset(), c.log.ID()
	mayTruncate := f.broker.Store.Catalog().ImportOf(id.Topic).MayTruncate && !v.Import.Matched
	x := comparison{client: f.client, from: c.from, topic: id.Topic, written: mayTruncate,
		log: outline{v.LogStart, v.End, v.Epochs}, history: v.History()}
	x.read = func(offset int64) ([]byte, error) {
		one, _, err := c.log.ReadBatch(offset)
		return one, err
	}
	d, err := x.run()
	if err != nil {
		return err
	}
	// Compaction may have removed a tombstone that this log lacks, or the batch that would have shown a difference.
	comparesKeys := (mayTruncate || d.compacted) && !c.gaps.compared && v.End > v.LogStart
	switch {
	case d.common < v.End && !mayTruncate:
		f.update(id, func(p *progress) { p.diverge(v.End - d.common) })
		return divergedError(f.name, v.LogStart, d.common, v.End)
	case d.common < v.End:
		f.startTask(c, noteTruncating, func() error { return f.truncate(c.assignment, d) })
	case comparesKeys && (f.config(c).Compact || f.wasOutdated(id)):
		f.checkState(c, mayTruncate)
	default:
		c.ready, c.doubt = true, false
		c.position, c.noEpochs = max(v.End, d.sourceStart), d.noEpochs
		if d.expired {
			f.noteUncompared(id, v)
		}
	}
	return nil
}

// noteUncompared reports a partition that continues without evidence that the source has had its records. It is not paused: a
// Kafka source looks the same after retention has emptied an idle topic, and after Kafka Streams has purged a repartition topic.
func (f *fetcher) noteUncompared(id partition.ID, v *partition.View) {
	name := core.PartitionName(f.broker.Store.Catalog(), catalog.PartitionID{Topic: id.Topic, Index: id.Index})
	repeated := false
	f.update(id, func(p *progress) {
		repeated = p.uncomparedEnd == v.End
		p.uncomparedEnd = v.End
	})
	if !repeated {
		f.broker.Host.Log.Warn("a mirrored partition cannot be compared, because the source has deleted its offsets; it follows that deletion",
			"mirror", f.name, "partition", name, "from", v.LogStart, "to", v.End)
	}
}

// divergedError says why a log with the offsets [start, end) is paused. It advises a resume only if some records would remain.
func divergedError(mirror string, start, common, end int64) error {
	if common <= start && start < end {
		return fmt.Errorf("%w, and has none of the records here: fail the topic over to keep them", errTruncated)
	}
	return fmt.Errorf("%w, and lacks offsets %d to %d or has other records there: `millrace mirror resume %s` sets them aside and continues",
		errTruncated, common, end-1, mirror)
}

// label gives each cursor the source's history of the offsets that a response adds. Asking after the fetch, on its connection
// and in its leader epoch, binds the history to these batches.
func (f *fetcher) label(cursors []*cursor, response *source.Fetched) {
	var asked []*cursor
	var positions []source.Position
	for i, c := range cursors {
		if d := response.Partitions[i]; d != nil && fetchedEnd(d) > max(c.end, c.history.End) {
			asked = append(asked, c)
			positions = append(positions, source.Position{Partition: c.from, Offset: c.end - 1}) // the shard compares that offset
		}
	}
	if len(asked) == 0 {
		return
	}
	logs, err := f.client.Histories(false, positions...)
	for i, c := range asked {
		switch {
		case err != nil:
			f.retry(c, err)
		case logs == nil:
		case logs[i].Err != nil:
			f.retry(c, logs[i].Err)
		default:
			c.history = logs[i].History
		}
	}
}

// fetchedEnd returns the offset up to which a response can extend a log.
func fetchedEnd(d *wire.FetchResponsePartitionData) int64 {
	end := d.LogStartOffset
	_ = batch.Batches(d.Records.Bytes(), func(h *batch.Header, _ []byte) error { // stepOf reports invalid ones
		end = max(end, h.LastOffset()+1)
		return nil
	})
	return end
}

// wasOutdated reports whether a partition has been paused for a missed tombstone or marker.
func (f *fetcher) wasOutdated(id partition.ID) (was bool) {
	f.update(id, func(p *progress) { was = p.outdated })
	return was
}

// startTask runs slow work for a cursor. The fetcher leaves the cursor's gapGuard to it meanwhile.
func (f *fetcher) startTask(c *cursor, note string, run func() error) {
	result := host.NewFuture[error](f.broker.Host.Tasks)
	c.ready, c.task = false, result
	f.update(c.log.ID(), func(p *progress) { p.note = note })
	f.group.Go("mirror.partition", func() {
		f.slowTasks.Acquire()
		result.Set(run())
		f.slowTasks.Release()
	})
}
