package recopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/catalog"
)

// lostAction is what a restore does with a lost range.
type lostAction int

const (
	appendRecords lostAction = iota
	// mergeSchemas applies also if _schemas is not selected, since the selected records may need its schemas.
	mergeSchemas
	skipUnselected
	skipOutdated
	// skipState is for the topics of coordinators, whose old records would replace their present state.
	skipState
)

func lostActionOf(r admin.LostRange, selected bool) lostAction {
	switch {
	case r.Topic == catalog.SchemasTopic && !r.Replaced:
		return mergeSchemas
	case !selected:
		return skipUnselected
	case r.Replaced:
		return skipOutdated
	case catalog.IsInternal(r.Topic):
		return skipState
	}
	return appendRecords
}

// lossNumber returns the number in the name of a lost topic, which is higher for a later loss.
func lossNumber(r admin.LostRange) uint64 {
	label, _, _ := strings.Cut(strings.TrimPrefix(r.KeptIn, adminapi.LostPrefix), ".")
	number, _ := strconv.ParseUint(label, 10, 64) // it is 0 for an outdated copy, which is not restored
	return number
}

// sortByLoss orders ranges as they were lost, so that the latest value of a key is restored last.
func sortByLoss(ranges []admin.LostRange) {
	slices.SortStableFunc(ranges, func(a, b admin.LostRange) int { return cmp.Compare(lossNumber(a), lossNumber(b)) })
}

// restore is one call of RestoreLost.
type restore struct {
	admin.Client
	report   Report
	registry []*schemaCopy
	copies   []*rangeCopy
	// guards are those of the copies whose records may replace others of their keys.
	guards []*keyGuard
	// into describes the destination topics.
	into map[string]*destination
	// evidence is read for the first record that has a schema id.
	evidence *idEvidence
}

// RestoreLost appends the committed records of lost topics to the selected topics that they came from, and merges lost schemas
// into the registry. It checks everything before it writes.
func RestoreLost(ctx context.Context, k admin.Client, mirror string, o Options) (*Report, error) {
	ranges, err := k.Lost(ctx, mirror)
	if err != nil {
		return nil, err
	}
	sortByLoss(ranges)
	x := &restore{Client: k, report: Report{Partitions: []Range{}}}
	if err := x.plan(ctx, ranges, o.Selects); err != nil {
		return nil, err
	}
	if err := x.report.approve(o); err != nil {
		return nil, err
	}
	for _, c := range x.registry { // first, so that no consumer sees an unknown id
		if !o.DryRun {
			if err := c.run(ctx); err != nil {
				return nil, restoreError(c.row, err)
			}
		}
		c.describe(&x.report)
	}
	for _, c := range x.copies {
		if pending := c.pending(); !o.DryRun && pending.start < pending.end {
			if err := c.run(ctx, nil); err != nil {
				return nil, restoreError(c.Range, err)
			}
		}
		x.report.Partitions = append(x.report.Partitions, c.Range)
	}
	return &x.report, nil
}

func restoreError(r Range, err error) error {
	if errors.Is(err, kerr.PolicyViolation) {
		return refusef(admin.ReadOnlyHint, "topic %s is read-only", r.Topic)
	}
	return fmt.Errorf("%s:%d: %w", r.Topic, r.Partition, err)
}

func (x *restore) plan(ctx context.Context, ranges []admin.LostRange, selects func(string) bool) error {
	var appended []admin.LostRange
	for _, r := range ranges {
		action := lostActionOf(r, selects(r.Topic))
		switch action {
		case skipUnselected:
			addOnce(&x.report.LeftOut, "%s, which --topics does not select", r.KeptIn)
		case skipOutdated:
			addOnce(&x.report.LeftOut, "%s, which is an outdated copy of the source", r.KeptIn)
		case skipState:
			addOnce(&x.report.LeftOut, "%s, which has the former state of an internal topic", r.KeptIn)
		case appendRecords:
			appended = append(appended, r)
		case mergeSchemas:
			c, err := planSchemaCopy(ctx, x.lostRange(r), x.Client, -1)
			if err != nil && selects(r.Topic) {
				return err
			}
			if err != nil {
				addOnce(&x.report.Risks, "the schema ids of the lost records cannot be checked (%v)", err)
				continue
			}
			x.registry = append(x.registry, c)
		}
		if r.TopicDeleted && action == appendRecords {
			addOnce(&x.report.Risks, "the topic that %s came from was deleted, so the present %s has another history", r.KeptIn, r.Topic)
		}
	}
	for _, r := range appended {
		if err := x.planRange(ctx, r); err != nil {
			return err
		}
	}
	x.registry = slices.DeleteFunc(x.registry, func(c *schemaCopy) bool {
		unused := !selects(catalog.SchemasTopic) && !c.needed
		if unused && len(c.merge.Added) > 0 {
			addOnce(&x.report.LeftOut, "the lost schemas, which the selected records do not need")
		}
		return unused
	})
	return x.guardMovedKeys(ctx)
}

// destination describes a topic once, so that the check of ages knows what earlier ranges append to it.
func (x *restore) destination(ctx context.Context, topic string) *destination {
	if x.into == nil {
		x.into = map[string]*destination{}
	}
	if x.into[topic] == nil {
		x.into[topic] = describeDestination(ctx, x.Client, topic)
	}
	return x.into[topic]
}

func (x *restore) lostRange(r admin.LostRange) logRange {
	return logRange{x.Client, r.KeptIn, r.Partition, r.Start, r.End}
}

func (x *restore) planRange(ctx context.Context, r admin.LostRange) error {
	c := &rangeCopy{read: x.lostRange(r), to: x.Client, id: adminapi.RestorePrefix + r.KeptIn}
	c.Range = Range{Topic: r.Topic, Partition: r.Partition, Start: r.Start, End: r.End}
	x.copies = append(x.copies, c)
	if err := c.readProgress(ctx); err != nil || c.progress.next >= r.End {
		return err
	}
	bounds, err := boundsOf(ctx, x.Client, r.Topic)
	if err != nil {
		return err
	}
	b, exists := bounds[admin.TopicPartition{Topic: r.Topic, Partition: r.Partition}]
	if !exists {
		return refusef("add it with `millrace topic alter`", "topic %s has no partition %d", r.Topic, r.Partition)
	}
	c.into = x.destination(ctx, r.Topic)
	whole := logRange{x.Client, r.Topic, r.Partition, b.start, b.end}
	before := logRange{x.Client, r.Topic, r.Partition, b.start, min(r.Start, b.end)}
	search := newCopySearch()
	err = search.run(ctx, c.pending(), whole)
	readable := !errors.Is(err, kerr.TopicAuthorizationFailed)
	if !readable {
		addOnce(&x.report.LeftOut, "the search for records that topic %s already has, which needs READ on it", r.Topic)
		before.end = before.start
	} else if err != nil {
		return err
	}
	if err := x.searchPlanned(ctx, search, c); err != nil {
		return err
	}
	if n := search.unproved(); n > 0 {
		addOnce(&x.report.Risks, "%s:%d may already have %d of the records of %s: it has equal ones, as release 0.2.0 has copied them",
			r.Topic, r.Partition, n, r.KeptIn)
	}
	present := search.present
	c.copyOf = func(r *kgo.Record) *kgo.Record {
		if present[r.Offset] {
			return nil
		}
		return c.newRecord(r)
	}
	if err := x.guardKeys(ctx, c, whole, readable); err != nil {
		return err
	}
	used := usedIDs{}
	if err := x.survey(ctx, c, used); err != nil {
		return err
	}
	return x.checkIDs(ctx, used, before)
}

// searchPlanned continues a search in what this restore appends before c. A restarted import may have set a record aside twice.
func (x *restore) searchPlanned(ctx context.Context, search *copySearch, c *rangeCopy) error {
	for _, earlier := range x.copies {
		if earlier == c || earlier.Topic != c.Topic || earlier.Partition != c.Partition {
			continue
		}
		_, err := earlier.pending().eachCommitted(ctx, func(r *kgo.Record) { search.visit(earlier.newRecord(r)) })
		if err != nil {
			return err
		}
	}
	return nil
}

// survey checks and counts what a copy will produce, and adds its schema ids to used.
func (x *restore) survey(ctx context.Context, c *rangeCopy, used usedIDs) (err error) {
	var refusal error
	c.Undecided, err = c.pending().eachCommitted(ctx, func(r *kgo.Record) {
		switch produced := c.copyOf(r); {
		case produced == nil:
			c.Present++
		case c.isSuperseded(r):
			c.Superseded++
		default:
			c.Records++
			used.add(r)
			refusal = cmp.Or(refusal, checkRecord(produced, r.Offset, c.into, x.registry))
			if refusal == nil {
				refusal = c.checkAge(ctx, produced, r.Offset, &x.report)
			}
		}
	})
	c.finishAges(&x.report)
	return cmp.Or(err, refusal)
}
