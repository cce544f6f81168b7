package recopy

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
)

// A key moves to another partition when its topic gains some. Offsets of two partitions have no order, and a producer
// that chooses partitions may mean different things by one key, so the operator decides about such keys.

// movedKeys finds the lost keys of a topic that have a record in another partition than their own. All ranges of the
// topic share it, so that it reads each partition once.
type movedKeys struct {
	*restore
	topic  string
	guards []*keyGuard
	// pending has the guards of each lost key for which no such record has been found.
	pending map[digest][]*keyGuard
	// checked has, by partition, the offset up to which it has been read.
	checked map[int32]int64
}

// guardMovedKeys adds a risk for each range with such keys, and makes its run stop if clients write further ones.
func (x *restore) guardMovedKeys(ctx context.Context) error {
	byTopic := map[string][]*keyGuard{}
	for _, g := range x.guards {
		byTopic[g.copy.Topic] = append(byTopic[g.copy.Topic], g)
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		m := &movedKeys{restore: x, topic: topic, guards: byTopic[topic]}
		if err := m.plan(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (m *movedKeys) plan(ctx context.Context) error {
	m.pending, m.checked = map[digest][]*keyGuard{}, map[int32]int64{}
	for _, g := range m.guards {
		g.moved = m
		for key := range g.keys {
			m.pending[key] = append(m.pending[key], g)
		}
	}
	found, err := m.readOn(ctx)
	for _, g := range m.guards {
		if c, keys := g.copy, found[g]; keys.count > 0 {
			addOnce(&m.report.Risks, "%s:%d: the records of %s follow those of %s in other partitions "+
				"that may be newer, such as %q%s", c.Topic, c.Partition, c.read.topic,
				human.Count(keys.count, "key"), keys.first, c.into.policyDoubt())
		}
	}
	return err
}

// recheck covers what clients have written since the plan.
func (m *movedKeys) recheck(ctx context.Context) error {
	found, err := m.readOn(ctx)
	if err != nil || len(found) == 0 {
		return err
	}
	return refusef(repeatHint, "a client has written one of the restored keys to another partition meanwhile")
}

// foundKeys counts keys, and has the beginning of the first.
type foundKeys struct {
	count int
	first string
}

// readOn reads what the topic has beyond checked, and returns the keys that it takes from pending.
func (m *movedKeys) readOn(ctx context.Context) (map[*keyGuard]foundKeys, error) {
	partitions, err := partitionsOf(ctx, m.Client, m.topic)
	if err != nil {
		return nil, err
	}
	found := map[*keyGuard]foundKeys{}
	for _, p := range partitions {
		if !slices.ContainsFunc(m.guards, func(g *keyGuard) bool { return g.copy.Partition != p.partition }) {
			continue
		}
		unread := p.from(max(p.start, m.checked[p.partition]))
		if err := unread.eachKeyed(ctx, func(r *kgo.Record) { m.visit(r, found) }); err != nil {
			return nil, err
		}
		m.checked[p.partition] = p.end
	}
	return found, nil
}

func (m *movedKeys) visit(r *kgo.Record, found map[*keyGuard]foundKeys) {
	key := digestOf(r.Key)
	if len(m.pending[key]) == 0 {
		return
	}
	m.pending[key] = slices.DeleteFunc(m.pending[key], func(g *keyGuard) bool {
		if g.copy.Partition == r.Partition || g.copy.superseded[key] || g.stateOf(r).restored {
			return false
		}
		keys := found[g]
		if keys.count == 0 {
			keys.first = string(r.Key[:min(len(r.Key), maxNamedKey)])
		}
		keys.count++
		found[g] = keys
		return true
	})
}
