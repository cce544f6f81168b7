package recopy

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
)

// maxNamedKey is how many bytes of a key a risk shows.
const maxNamedKey = 64

// repeatHint is the advice for a restore that a client's write has stopped.
const repeatHint = "repeat the command, which continues; stop the topic's producers if this recurs"

// keyOutcome is what appending the lost records of a key would do.
type keyOutcome uint8

const (
	harmless keyOutcome = iota
	// superseded means that the key has a newer record, both by its offset and its timestamp. Its lost records are left
	// out, as compaction would have removed them.
	superseded
	// replacesValue and revivesKey mean that the lost records may undo a later write. The operator decides.
	replacesValue
	revivesKey
)

// keyState is the latest record of a key.
type keyState struct {
	offset, millis int64
	tombstone      bool
	// undecided means that its transaction is open, and restored that this mirror's restore has written it.
	undecided, restored bool
}

// keyHistory has the latest lost record of a key, and its latest one in the partition, if any.
type keyHistory struct {
	lost keyState
	here *keyState
}

// keyRules is what a partition shows of the way in which its records replace each other.
type keyRules struct {
	// diverged is the first offset of the lost range.
	diverged int64
	// compacted is the present policy. byCompaction and byRetention mean that records from diverged on are gone.
	compacted, byCompaction, byRetention bool
	// tombstonesSince is the timestamp after which compaction has removed no tombstone.
	tombstonesSince int64
}

func (u keyRules) outcome(k keyHistory) keyOutcome {
	if k.here == nil {
		// A former policy's delete.retention.ms is unknown, so any of its tombstones can be gone.
		mayHaveExpired := !u.compacted || k.lost.millis <= u.tombstonesSince
		mayBeDeleted := u.byRetention || (u.byCompaction && mayHaveExpired)
		if mayBeDeleted && !k.lost.tombstone {
			return revivesKey
		}
		return harmless
	}
	// Neither is proof alone: producers set timestamps, and a second range of late writes starts after the divergence.
	laterOffset, laterTime := k.here.offset >= u.diverged, k.here.millis > k.lost.millis
	switch {
	case k.here.restored, !laterOffset && !laterTime:
		return harmless
	case laterOffset && laterTime && u.compacted && !k.here.undecided:
		return superseded
	case k.here.tombstone && k.lost.tombstone:
		return harmless
	case k.here.tombstone:
		return revivesKey
	}
	return replacesValue
}

// keyGuard keeps the restore of one range from undoing later writes of its keys.
type keyGuard struct {
	*restore
	copy *rangeCopy
	keys map[digest]keyHistory
	// checked is the part of the destination that has been compared.
	checked logRange
	// moved covers the other partitions.
	moved *movedKeys
}

// guardKeys leaves out the superseded keys of a range, and adds a risk for those whose order is uncertain.
func (x *restore) guardKeys(ctx context.Context, c *rangeCopy, partition logRange, readable bool) error {
	g := &keyGuard{restore: x, copy: c, keys: map[digest]keyHistory{}, checked: partition}
	_, err := c.pending().eachCommitted(ctx, func(r *kgo.Record) {
		if r.Key != nil && c.copyOf(r) != nil {
			g.keys[digestOf(r.Key)] = keyHistory{lost: g.stateOf(r)}
		}
	})
	if err != nil || len(g.keys) == 0 {
		return err
	}
	if !readable {
		if c.into.mayReplaceKeys() {
			addOnce(&x.report.Risks, "topic %s may have newer values of the keys: the check needs READ", c.Topic)
		}
		return nil
	}
	rules, err := g.readRules(ctx)
	if err != nil {
		return err
	}
	if !c.into.mayReplaceKeys() && !rules.byCompaction {
		return nil
	}
	if !rules.byCompaction { // the older records matter only as evidence that no tombstone was removed
		if partition, err = partition.since(ctx, g.oldestMillis(), c.Start); err != nil {
			return err
		}
	}
	if err := g.readLatest(ctx, partition); err != nil {
		return err
	}
	c.superseded = map[digest]bool{}
	c.beforeWrite = g.recheck
	x.guards = append(x.guards, g)
	return g.applyRules(ctx, rules)
}

func (g *keyGuard) oldestMillis() int64 {
	oldest := int64(math.MaxInt64)
	for _, history := range g.keys {
		oldest = min(oldest, history.lost.millis)
	}
	return oldest
}

func (g *keyGuard) stateOf(r *kgo.Record) keyState {
	_, hasOrigin := originOf(r)
	wrote := func(c *rangeCopy) bool { return slices.Contains(c.progress.Producers, r.ProducerID) }
	return keyState{
		offset: r.Offset, millis: r.Timestamp.UnixMilli(), tombstone: r.Value == nil,
		restored: hasOrigin && slices.ContainsFunc(g.copies, wrote),
	}
}

func (g *keyGuard) readRules(ctx context.Context) (keyRules, error) {
	c := g.copy
	compacted, err := g.checked.from(max(c.Start, g.checked.start)).hasGaps(ctx)
	return keyRules{
		diverged: c.Start, compacted: c.into.Compacted, byCompaction: compacted, byRetention: g.checked.start > c.Start,
		tombstonesSince: time.Now().UnixMilli() - c.into.tombstoneMillis,
	}, err
}

// readLatest finds the latest records of the keys in a part of the destination.
func (g *keyGuard) readLatest(ctx context.Context, part logRange) error {
	visit := func(r *kgo.Record, undecided bool) {
		key := digestOf(r.Key)
		history, isLost := g.keys[key]
		if !isLost || r.Key == nil {
			return
		}
		if history.here == nil || history.here.offset < r.Offset {
			history.here = new(g.stateOf(r))
			history.here.undecided = undecided
			g.keys[key] = history
		}
	}
	return part.scanCommitted(ctx, func(committed, undecided []*kgo.Record) error {
		for _, r := range committed {
			visit(r, false)
		}
		for _, r := range undecided {
			visit(r, true)
		}
		return nil
	})
}

// applyRules decides each key. A risk names the first key that it concerns.
func (g *keyGuard) applyRules(ctx context.Context, rules keyRules) error {
	c, counts := g.copy, map[keyOutcome]int{}
	for key, history := range g.keys {
		outcome := rules.outcome(history)
		counts[outcome]++
		if outcome == superseded {
			c.superseded[key] = true
		}
	}
	c.ReplacedKeys = int64(counts[replacesValue])
	if counts[replacesValue]+counts[revivesKey] == 0 {
		return nil
	}
	harms := map[keyOutcome]string{
		replacesValue: "replace the values of %s that may be newer",
		revivesKey:    "revive %s that may have been deleted since",
	}
	_, err := c.pending().eachCommitted(ctx, func(r *kgo.Record) {
		history, isLost := g.keys[digestOf(r.Key)]
		outcome := rules.outcome(history)
		if harm := harms[outcome]; isLost && harm != "" {
			delete(harms, outcome)
			addOnce(&g.report.Risks, "%s:%d: the records of %s "+harm+", such as %q%s",
				c.Topic, c.Partition, c.read.topic, human.Count(counts[outcome], "key"),
				r.Key[:min(len(r.Key), maxNamedKey)], c.into.policyDoubt())
		}
	})
	return err
}

// recheck covers what clients have written to the destination since the plan.
func (g *keyGuard) recheck(ctx context.Context) error {
	if err := g.moved.recheck(ctx); err != nil {
		return err
	}
	c := g.copy
	bounds, err := boundsOf(ctx, g.Client, c.Topic)
	if err != nil {
		return err
	}
	b := bounds[admin.TopicPartition{Topic: c.Topic, Partition: c.Partition}]
	added := logRange{g.Client, c.Topic, c.Partition, max(g.checked.end, b.start), b.end}
	g.checked.end = b.end
	return added.scanCommitted(ctx, func(committed, undecided []*kgo.Record) error {
		for i, r := range slices.Concat(committed, undecided) {
			key := digestOf(r.Key)
			_, isLost := g.keys[key]
			switch {
			case !isLost, r.Key == nil, c.superseded[key], g.stateOf(r).restored:
			case c.into.Compacted && i < len(committed):
				c.superseded[key] = true
			default:
				return refusef(repeatHint,
					"%s:%d: a client has written one of the restored keys meanwhile", c.Topic, c.Partition)
			}
		}
		return nil
	})
}
