package recopy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// A key that was deleted here after the failover still has its value at the source. Once compaction has removed the
// tombstone, no copy deletes it there. Retention here, or a late write, looks the same, so the operator decides.

// keyCheck is the plan for the keys of a compacted partition.
type keyCheck struct {
	facts returnFacts
	// remaining is how many offsets after the cut had a record here when the keys were compared.
	remaining int64
	// doomed are the keys that the operator has agreed to delete. kept counts those that may stay.
	doomed []MissingKey
	kept   int64
}

// planKeys finds the keys that only the source has. It also checks a partition that an earlier run has finished, since
// that run may have left some.
func (b *copyBack) planKeys(ctx context.Context, p *returningPartition, f returnFacts) (err error) {
	if !p.into.Compacted && !describeDestination(ctx, b.here, p.Topic).Compacted {
		return nil
	}
	p.keys = &keyCheck{facts: f}
	if p.keys.remaining, err = p.read.count(ctx); err != nil {
		return err
	}
	if p.keys.remaining == p.End-p.cut { // no tombstone is gone
		return nil
	}
	err = p.compareKeys(ctx, f.there, func(r *kgo.Record) {
		p.Missing++
		if b.listing.take(r.Key) {
			p.MissingKeys = append(p.MissingKeys, p.describeMissing(r))
		}
	})
	slices.SortFunc(p.MissingKeys, func(a, b MissingKey) int { return cmp.Compare(a.Offset, b.Offset) })
	return err
}

func (p *returningPartition) isOwnCopy(r *kgo.Record) bool {
	return slices.Contains(p.progress.Producers, r.ProducerID)
}

func (p *returningPartition) compareKeys(ctx context.Context, there logBounds, found func(*kgo.Record)) error {
	f := p.keys.facts
	c := keyComparison{
		there:        logRange{p.to, p.Topic, p.Partition, there.start, there.end}.eachCommitted,
		here:         p.read.from(f.here.start).eachCommitted,
		wasNeverHere: func(r *kgo.Record) bool { return r.Offset >= f.cutover.fetched && !p.isOwnCopy(r) },
		limit:        maxComparedKeys,
	}
	return c.run(ctx, found)
}

func (p *returningPartition) describeMissing(r *kgo.Record) MissingKey {
	f := p.keys.facts
	k := MissingKey{Key: bytes.Clone(r.Key), Offset: r.Offset}
	// A transaction that the failover has aborted here may have been committed there.
	undecided := r.Offset >= f.cutover.stable && r.Attrs.IsTransactional()
	k.Late = (r.Offset >= p.cut || undecided) && !p.isOwnCopy(r)
	offsetHere := r.Offset
	if p.isOwnCopy(r) {
		offsetHere, _ = originOf(r)
	}
	k.Expired = !k.Late && offsetHere < f.here.start
	return k
}

// approveKeys sets KeysCode, and refuses unless the operator has chosen with it to delete or to keep the missing keys.
// The code covers each listed key with the offset of its value, so it deletes no key that the dry run has not shown.
func (b *copyBack) approveKeys(o Options) error {
	listed := sha256.New()
	var missing int
	var topics []string
	for _, p := range b.partitions {
		if p.Missing == 0 {
			continue
		}
		missing += int(p.Missing)
		addOnce(&topics, "%s", p.Topic)
		fmt.Fprintln(listed, p.Topic, p.Partition, p.Missing)
		for _, k := range p.MissingKeys {
			fmt.Fprintf(listed, "%x %d\n", k.Key, k.Offset)
		}
	}
	if missing == 0 {
		return nil
	}
	given := cmp.Or(o.DeleteKeys, o.KeepKeys)
	var approved bool
	b.report.KeysCode, approved = adminapi.ApproveRisks(listed.Sum(nil), given, o.DryRun)
	if !approved {
		message := fmt.Sprintf("the source has %s of %s that may have been deleted here, "+
			"and no tombstone is left to copy", human.Count(missing, "key"), strings.Join(topics, ", "))
		if given != "" {
			message += ": the code is not that of these keys"
		}
		return refusef("nothing was changed: --dry-run lists them, with the code for --delete-keys or --keep-keys",
			"%s", message)
	}
	if !o.DryRun {
		for _, p := range b.partitions {
			p.decideKeys(o.DeleteKeys != "")
		}
	}
	return nil
}

func (p *returningPartition) decideKeys(deletes bool) {
	switch {
	case p.keys == nil:
	case deletes:
		p.keys.doomed = p.MissingKeys
	default:
		p.keys.kept = p.Missing
	}
	p.MissingKeys = nil
}

// writeTombstones deletes the agreed keys at the source. No copy has one of them, so the order does not matter. They go
// first, so that a group which is up to date continues after them. An interrupted run leaves the rest to the next plan.
func (p *returningPartition) writeTombstones(ctx context.Context, writer *kgo.Client) error {
	if p.keys == nil {
		return nil
	}
	var tombstones []*kgo.Record
	for _, k := range p.keys.doomed {
		tombstones = append(tombstones, &kgo.Record{Topic: p.Topic, Partition: p.Partition, Key: k.Key})
	}
	for _, part := range splitBatches(tombstones, transactionBytes) {
		if err := p.transact(ctx, writer, part, p.pending().start, func() error { return nil }); err != nil {
			return err
		}
		p.Tombstones += int64(len(part))
	}
	return nil
}

// recheckKeys reports the keys that are still missing after the copy. The dry run may have had too many to list, and
// compaction goes on behind the fence, so it may have removed a tombstone since the plan.
func (p *returningPartition) recheckKeys(ctx context.Context, report *Report) error {
	if p.keys == nil {
		return nil
	}
	remaining, err := p.read.count(ctx)
	if err != nil {
		return err
	}
	left := p.Missing - p.Tombstones
	if remaining != p.keys.remaining {
		bounds, err := boundsOf(ctx, p.to, p.Topic)
		if err != nil {
			return err
		}
		left = 0
		there := bounds[admin.TopicPartition{Topic: p.Topic, Partition: p.Partition}]
		if err := p.compareKeys(ctx, there, func(*kgo.Record) { left++ }); err != nil {
			return err
		}
	}
	if left > p.keys.kept {
		addOnce(&report.Problems, "%s:%d: the source still has %s that may have been deleted here: "+
			"repeat the dry run and the command", p.Topic, p.Partition, human.Count(int(left), "key"))
	}
	return nil
}
