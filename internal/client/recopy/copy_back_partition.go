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

// cutoverOffsets are a partition's entries of a MirrorCutover.
type cutoverOffsets struct{ stable, end, fetched int64 }

// cutoverAt returns -1 for offsets that were not recorded. A partition that was added later began at 0.
func cutoverAt(c adminapi.MirrorCutover, index int32) cutoverOffsets {
	if len(c.Ends) == 0 {
		return cutoverOffsets{-1, -1, -1}
	}
	at := func(offsets []int64) int64 {
		if int(index) < len(offsets) {
			return offsets[index]
		}
		return 0
	}
	return cutoverOffsets{at(c.Stable), at(c.Ends), at(c.Fetched)}
}

// returnFacts are what decides whether a partition can be copied back.
type returnFacts struct {
	cutover     cutoverOffsets
	here, there logBounds
	// exists and recreated describe the source's partition.
	exists, recreated bool
	// expectsWrites means that an earlier run has begun, or that the topic is the registry's, which is merged.
	expectsWrites bool
}

// refusal returns why the partition cannot be copied back, or "".
func (f returnFacts) refusal() string {
	switch {
	case f.cutover.end < 0:
		return "the offset of its failover is not recorded"
	case !f.exists:
		return "the source lacks this partition: add it there"
	case f.recreated:
		return "the source's topic is not the one that has failed over: it was deleted and created again"
	case f.there.end < f.cutover.fetched:
		return fmt.Sprintf("the source has lost records: it ends at offset %d, but has had %d", f.there.end, f.cutover.fetched)
	case f.here.stable != f.here.end:
		return "it is still written here, or has an open transaction"
	case f.there.end != f.cutover.fetched && !f.expectsWrites:
		return "the source has changed since the failover: stop its producers, and run `millrace mirror fetch-late` first"
	}
	return ""
}

// returningPartition is the plan for one partition.
type returningPartition struct {
	rangeCopy
	// cut is the offset below which both clusters have the same records.
	cut   int64
	there logBounds
	late  *lateWrites
	moves []*groupMove
	// positions is a digest of all groups' offsets here.
	positions string
	// keys is nil unless the topic is compacted.
	keys *keyCheck
}

func (b *copyBack) planPartition(ctx context.Context, id admin.TopicPartition, sourceTopic [16]byte) error {
	h := b.history.Topics[id.Topic]
	f := returnFacts{cutover: cutoverAt(h.Cutover, id.Partition), here: b.state.here[id]}
	f.there, f.exists = b.state.there[id]
	f.recreated = h.Cutover.Source != catalog.ID{} && sourceTopic != [16]byte{} && h.Cutover.Source != sourceTopic
	cut := f.cutover.end
	p := &returningPartition{cut: cut, there: f.there}
	p.Range = Range{Topic: id.Topic, Partition: id.Partition, Start: max(cut, f.here.start), End: f.here.end}
	p.read = logRange{b.here, id.Topic, id.Partition, p.Start, p.End}
	p.to, p.id = b.source, fmt.Sprintf("%s%s.%d", adminapi.CopyBackPrefix, id.Topic, cut)
	if err := p.readProgress(ctx); err != nil {
		return err
	}
	f.expectsWrites = h.Owner.Fenced || p.progress.next >= 0 || id.Topic == catalog.SchemasTopic
	if why := f.refusal(); why != "" {
		return refusef("", "%s:%d: %s", id.Topic, id.Partition, why)
	}
	if err := b.checkRelation(ctx, id, f); err != nil || id.Topic == catalog.SchemasTopic {
		return err
	}
	if deleted := max(cut, p.progress.next); deleted < f.here.start {
		addOnce(&b.report.LeftOut, "%s:%d: offsets %d to %d, which were deleted here", id.Topic, id.Partition, deleted, f.here.start-1)
	}
	p.into = describeDestination(ctx, b.source, id.Topic)
	p.late = newLateWrites(cut, p.into.mayReplaceKeys())
	p.copyOf = func(r *kgo.Record) *kgo.Record {
		if p.late.present[r.Offset] {
			return nil
		}
		return p.newRecord(r)
	}
	p.planMoves(b.state.groups, &b.report)
	b.partitions = append(b.partitions, p)
	if err := b.planKeys(ctx, p, f); err != nil {
		return err
	}
	if p.progress.next >= p.End {
		return nil
	}
	if !p.into.described {
		addOnce(&b.report.LeftOut, "a part of the checks of topic %s, which need DESCRIBE_CONFIGS on it", id.Topic)
	}
	return p.survey(ctx, f, b)
}

// survey finds the source's late writes, and checks and counts what will be produced.
func (p *returningPartition) survey(ctx context.Context, f returnFacts, b *copyBack) (err error) {
	// A transaction that the failover has aborted here may have been committed there, so late writes begin before the cut.
	first := max(min(f.cutover.stable, p.cut), 0)
	theirs := logRange{p.to, p.Topic, p.Partition, max(first, p.there.start), p.there.end}
	err = theirs.scanCommitted(ctx, func(committed, undecided []*kgo.Record) error {
		records := slices.Concat(committed, undecided)
		slices.SortFunc(records, func(a, b *kgo.Record) int { return cmp.Compare(a.Offset, b.Offset) })
		for _, r := range records {
			if !p.isOwnCopy(r) {
				p.late.add(r)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	pending := p.pending()
	ours := pending
	if len(p.late.list) > 0 {
		ours = p.read.from(max(first, f.here.start))
	}
	if len(p.late.retriable) > 0 {
		if err := findRetries(ctx, theirs, ours, p.late.addRetry); err != nil {
			return err
		}
	}
	var refusal error
	p.Undecided, err = ours.eachCommitted(ctx, func(r *kgo.Record) {
		needed := p.late.needsCopy(r, r.Attrs.IsTransactional())
		switch {
		case r.Offset < pending.start:
		case needed:
			p.Records++
			p.late.noteCopy(r)
			b.used.add(r)
			produced := p.newRecord(r)
			refusal = cmp.Or(refusal, checkRecord(produced, r.Offset, p.into, b.registry))
			if refusal == nil {
				refusal = p.checkAge(ctx, produced, r.Offset, &b.report)
			}
			p.countProcessed(r.Offset)
		default:
			p.Present++
		}
	})
	p.finishAges(&b.report)
	p.Late, p.ReplacedKeys = p.late.counts()
	if n := p.late.countUndone(); n > 0 {
		addOnce(&b.report.Risks, "%s:%d: the copies replace late writes of %s at the source that may be newer%s: "+
			"`millrace mirror restore` brings those here",
			p.Topic, p.Partition, human.Count(n, "key"), p.into.policyDoubt())
	}
	return cmp.Or(err, refusal)
}

// runWithGroups copies the records, and moves each group at the source after the last one that it has processed.
func (p *returningPartition) runWithGroups(ctx context.Context) error {
	p.beforeCommit = func(records []*kgo.Record, former []int64) error {
		for _, m := range p.moves {
			processed, _ := slices.BinarySearch(former, m.Here)
			if processed == 0 {
				continue
			}
			if err := m.commit(ctx, p.to, min(records[processed-1].Offset+1, m.limit)); err != nil {
				return err
			}
		}
		return nil
	}
	return p.run(ctx, func(writer *kgo.Client) error {
		if err := p.placeGroups(ctx); err != nil {
			return err
		}
		return p.writeTombstones(ctx, writer)
	})
}

// placeGroups gives the groups their offsets before the first copy, unless an earlier run has.
func (p *returningPartition) placeGroups(ctx context.Context) error {
	p.progress.Groups = p.positions
	if p.progress.next >= 0 {
		return nil
	}
	for _, m := range p.moves {
		if err := m.commit(ctx, p.to, firstPosition(m.Here, p.cut, p.there.end, m.limit)); err != nil {
			return err
		}
	}
	return p.saveProgress(ctx, p.Start) // at once, so that a later run does not rewind the groups
}
