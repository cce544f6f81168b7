package recopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/catalog"
)

const (
	// asideID is the transactional id of every RestoreCopies, and begins the names of its groups. Runs with different
	// copies may have the same records, so each must fence the others.
	asideID = adminapi.RestorePrefix + "copies"
	// transactionBytes is about the size of the records of one transaction.
	transactionBytes = 4 << 20
)

// CopyOptions are those of RestoreCopies.
type CopyOptions struct {
	// To is the destination topic, or "" for each copy's own.
	To string
	// Whole selects all offsets of a copy instead of the missing ones.
	Whole  bool
	DryRun bool
	// Accept is the Code of a dry run that has Risks.
	Accept string
	// Warn, if not nil, gets each of the Warnings before anything is produced.
	Warn func(text string)
}

// asideRange is the restore of one copy. Its rangeCopy reads nothing, and has the progress and the counts.
type asideRange struct {
	rangeCopy
	source  *committedCopy
	present offsetSet
	// intoID is the id of the destination topic.
	intoID string
}

// asideRestore is one call of RestoreCopies.
type asideRestore struct {
	restore
	options CopyOptions
	ranges  []*asideRange
}

// RestoreCopies appends the committed records of set-aside copies to the partitions with the same numbers, in the
// order of the copies. It checks everything before it writes.
func RestoreCopies(ctx context.Context, k admin.Client, copies []AsideCopy, o CopyOptions) (*Report, error) {
	x := &asideRestore{Client: k, report: Report{Partitions: []Range{}}, options: o}
	if err := x.checkDestinations(ctx, copies); err != nil {
		return nil, err
	}
	compressor := newDestination()
	for _, d := range x.into {
		compressor.limit = min(compressor.limit, d.limit)
	}
	writer, err := newWriter(k, asideID, compressor)
	if err != nil {
		return nil, err
	}
	defer writer.Close()
	if !o.DryRun && len(copies) > 0 {
		// This precedes the plan, which must see all that a concurrent or interrupted run will ever commit.
		if _, _, err := writer.ProducerID(ctx); err != nil {
			return nil, err
		}
	}
	if err := x.planCopies(ctx, copies); err != nil {
		return nil, err
	}
	if err := x.report.approveWith("--accept", Options{DryRun: o.DryRun, Accept: o.Accept, Warn: o.Warn}); err != nil {
		return nil, err
	}
	for _, r := range x.ranges {
		if !o.DryRun && (r.Records > 0 || r.progress.next < r.End) {
			if err := r.produce(ctx, writer); err != nil {
				return nil, restoreError(r.Range, err)
			}
		}
		x.report.Partitions = append(x.report.Partitions, r.Range)
	}
	return &x.report, nil
}

// checkDestinations refuses copies that have no topic to go to, and describes the topics of the others.
func (x *asideRestore) checkDestinations(ctx context.Context, copies []AsideCopy) error {
	const another = "create a topic with enough partitions, and name it with --to"
	for _, c := range copies {
		name := cmp.Or(x.options.To, c.Topic)
		switch {
		case c.Unreadable != "":
			return refusef("its .log files have plain record batches", "copy %s: %s", c.ID, c.Unreadable)
		case name == "":
			return refusef(another, "the name of the topic of copy %s is unknown", c.ID)
		case catalog.IsInternal(name) || name == catalog.SchemasTopic:
			return refusef(another, "old records would replace the present state of %s", name)
		case x.options.To != "" && c.TopicID != copies[0].TopicID:
			return refusef("restore one topic at a time", "copies %s and %s are of different topics", copies[0].ID, c.ID)
		}
		topics, err := x.Admin.ListTopics(ctx, name)
		if err != nil {
			return err
		}
		switch t := topics[name]; {
		case x.options.To == "" && catalog.ID(t.ID).String() != c.TopicID:
			return refusef(another, "the topic %s that copy %s is from no longer exists", name, c.ID)
		case t.Err != nil:
			return admin.TopicError{Topic: name, Err: t.Err}
		case int(c.Partition) >= len(t.Partitions):
			return refusef("add it with `millrace topic alter`", "topic %s has no partition %d", name, c.Partition)
		}
		if x.into[name] == nil {
			if err := x.refuseLost(ctx, name); err != nil {
				return err
			}
		}
		x.destination(ctx, name)
	}
	return nil
}

// refuseLost fails if a topic has a partition that will never have a leader again.
func (x *asideRestore) refuseLost(ctx context.Context, topic string) error {
	// Without a verdict, the restore itself finds a missing leader.
	found, _ := x.Verdicts(ctx, adminapi.VerdictRequest{Topics: map[string][]int32{topic: nil}})
	for _, v := range found.Verdicts {
		if v.State == adminapi.StateLost {
			return refusef("create a topic with enough partitions, restore with `--to TOPIC --whole`, and delete this one",
				"partition %s is lost, and takes no writes: %s", v.Partitions[0], v.Cause)
		}
	}
	return nil
}

func (x *asideRestore) planCopies(ctx context.Context, copies []AsideCopy) error {
	for _, c := range copies {
		if err := x.addCopy(ctx, c); err != nil {
			return fmt.Errorf("copy %s: %w", c.ID, err)
		}
	}
	// An intact copy goes first, or the records that a corrupt one lacks would follow later ones.
	slices.SortStableFunc(x.ranges, func(a, b *asideRange) int { return min(len(a.Unreadable), 1) - min(len(b.Unreadable), 1) })
	for i, r := range x.ranges {
		if err := x.planCopy(ctx, i); err != nil {
			return fmt.Errorf("copy %s: %w", r.Copy, err)
		}
	}
	return nil
}

// addCopy reads a copy's transactions and its progress, and reports what cannot be read.
func (x *asideRestore) addCopy(ctx context.Context, c AsideCopy) error {
	selected := offsetSet(c.Missing)
	if x.options.Whole {
		selected = offsetSet{c.Offsets}
	}
	source, err := readCommitted(ctx, c, selected)
	if err != nil || len(selected) == 0 {
		return err
	}
	for _, problem := range source.problems {
		addOnce(&x.report.Risks, "copy %s: %s", c.ID, problem)
	}
	if len(source.unreadable) > 0 {
		addOnce(&x.report.Risks, "copy %s: offsets %s are unreadable", c.ID, adminapi.FormatOffsets(source.unreadable))
	}
	topic := cmp.Or(x.options.To, c.Topic)
	r := &asideRange{source: source}
	r.Range = Range{
		Copy: c.ID, Topic: topic, Partition: c.Partition, Start: source.start(), End: selected[len(selected)-1].End,
		Undecided: source.undecided, Unreadable: source.unreadable,
	}
	r.to, r.into, r.id, r.copyOf = x.Client, x.into[topic], asideID, r.newRecord
	r.read.topic = topic
	ids, err := x.TopicIDs(ctx, []string{topic})
	if err != nil {
		return err
	}
	r.intoID = ids[topic]
	// The progress is valid only for these records and this destination. A run that selects or can read more records
	// starts again, and its search finds what is already there.
	scope := digestOf(fmt.Append(nil, ids[topic], selected, source.unreadable, source.undecided))
	r.group = fmt.Sprintf("%s.%s.%x", asideID, c.ID, scope[:6])
	x.ranges = append(x.ranges, r)
	return r.readProgress(ctx)
}

// planCopy finds the records that x.ranges[i] must produce, and checks and counts them.
func (x *asideRestore) planCopy(ctx context.Context, i int) error {
	r := x.ranges[i]
	bounds, err := boundsOf(ctx, x.Client, r.Topic)
	if err != nil {
		return err
	}
	b := bounds[admin.TopicPartition{Topic: r.Topic, Partition: r.Partition}]
	hidden := false
	if r.Topic == r.source.Topic && b.stable < b.end {
		if hidden, err = r.source.precedesLoss(ctx, b.stable); err != nil {
			return err
		}
	}
	if hidden {
		return refusef("unless it ends by its timeout, abort it with `millrace transaction abort`; a restore then includes "+
			"all its records if the copy has its commit",
			"%s:%d has a transaction from before the loss that is still open at offset %d, and would hide restored records",
			r.Topic, r.Partition, b.stable)
	}
	here := logRange{x.Client, r.Topic, r.Partition, b.start, b.end}
	if err := x.findPresent(ctx, i, here); err != nil {
		return err
	}
	used, gone, belowStart, keyed := usedIDs{}, 0, 0, false
	err = r.source.each(ctx, r.Start, r.End, func(record *kgo.Record) error {
		if r.present.has(record.Offset) {
			r.Present++
			return nil
		}
		// The progress proves nothing: retention, compaction or another loss may have removed a restored record.
		if record.Offset < r.progress.next {
			gone++
		}
		if record.Offset < b.start {
			belowStart++
		}
		r.Records++
		used.add(record)
		keyed = keyed || record.Key != nil
		produced := r.newRecord(record)
		return cmp.Or(r.checkAge(ctx, produced, record.Offset, &x.report), checkRecord(produced, record.Offset, r.into, nil))
	})
	if err != nil || r.Records == 0 {
		return err
	}
	r.finishAges(&x.report)
	if gone > 0 {
		addOnce(&x.report.Risks, "%s:%d no longer has %d records that were restored from copy %s, so they are produced again",
			r.Topic, r.Partition, gone, r.Copy)
	}
	if belowStart > 0 && r.source.Uncompared && r.Topic == r.source.Topic {
		addOnce(&x.report.Risks, "copy %s has %s below the start offset of %s:%d, which the topic may have deleted",
			r.Copy, human.Count(belowStart, "record"), r.Topic, r.Partition)
	}
	if keyed {
		if err := x.checkKeys(ctx, r, here); err != nil {
			return err
		}
	}
	if err := x.checkCluster(ctx, r, used); err != nil {
		return err
	}
	here.end = min(r.Start, b.end)
	return x.checkIDs(ctx, used, here)
}

// findPresent finds the records that x.ranges[i] need not produce, and warns of those for which that is uncertain.
func (x *asideRestore) findPresent(ctx context.Context, i int, here logRange) error {
	r := x.ranges[i]
	search := presenceSearch{topic: r.source.TopicID, limit: searchWindow}
	search.elsewhere = func(w *window) error { return x.searchElsewhere(ctx, i, here, w) }
	if err := search.run(ctx, r.source, r.Start); err != nil {
		return err
	}
	r.present = search.present
	if search.assumed > 0 {
		addOnce(&x.report.Warnings, "skipping %s of copy %s: %s:%d has equal ones from a restore that did not record "+
			"their topic, as in release 0.5.0; if that was another topic, restore this copy into an empty topic",
			human.Count(search.assumed, "record"), r.Copy, r.Topic, r.Partition)
	}
	return nil
}

// searchElsewhere visits the records of the destination, and those that other copies will produce before x.ranges[i].
func (x *asideRestore) searchElsewhere(ctx context.Context, i int, here logRange, w *window) error {
	here, err := here.since(ctx, w.firstMillis, w.firstOrigin)
	if err != nil {
		return err
	}
	visit := func(r *kgo.Record) { w.visit(r, x.ranges[i].intoID) }
	if _, err := here.eachCommitted(ctx, visit); err != nil {
		return err
	}
	for _, other := range x.ranges[:i] {
		if other.Topic != here.topic || other.Partition != here.partition {
			continue
		}
		err := other.source.each(ctx, w.firstOrigin, other.End, func(r *kgo.Record) error {
			w.visit(r, other.source.TopicID)
			return nil
		})
		if err != nil {
			return fmt.Errorf("compare with copy %s: %w", other.Copy, err)
		}
	}
	return nil
}

// newRecord returns a record's copy for the destination.
func (r *asideRange) newRecord(record *kgo.Record) *kgo.Record {
	restored := r.rangeCopy.newRecord(record)
	if originTopicOf(record) == "" {
		header := kgo.RecordHeader{Key: originTopicHeader, Value: []byte(r.source.TopicID)}
		restored.Headers = append(slices.Clip(restored.Headers), header)
	}
	return restored
}

// produce writes the records that the plan has counted.
func (r *asideRange) produce(ctx context.Context, writer *kgo.Client) error {
	var pending []*kgo.Record
	size := 0
	r.Records = 0
	err := r.source.each(ctx, r.Start, r.End, func(record *kgo.Record) error {
		if r.present.has(record.Offset) {
			return nil
		}
		pending = append(pending, record)
		size += recordSize(record)
		if size < transactionBytes {
			return nil
		}
		full := pending
		pending, size = nil, 0
		return r.write(ctx, writer, full)
	})
	if err != nil {
		return err
	}
	if err := r.write(ctx, writer, pending); err != nil {
		return err
	}
	return r.finish(ctx, writer, r.End)
}
