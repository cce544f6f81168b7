package recopy

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/base/human"
)

// lateTimes has the timestamp of the last late write of each key in each partition of the source.
type lateTimes map[digest]map[int32]int64

// checkMovedKeys adds a risk if a copy follows a late write of its key in another partition, and has no later
// timestamp. A key moves when either cluster adds partitions.
func (b *copyBack) checkMovedKeys(ctx context.Context, topic string) error {
	planned := slices.DeleteFunc(slices.Clone(b.partitions), func(p *returningPartition) bool {
		return p.Topic != topic
	})
	if len(planned) == 0 || !planned[0].into.mayReplaceKeys() {
		return nil
	}
	late, err := b.readLateTimes(ctx, topic, planned)
	if err != nil || len(late) == 0 {
		return err
	}
	for _, p := range planned {
		undone := map[digest]bool{}
		_, err := p.pending().eachCommitted(ctx, func(r *kgo.Record) {
			if r.Key == nil || p.copyOf(r) == nil {
				return
			}
			key := digestOf(r.Key)
			delete(undone, key) // only the key's last copy counts
			for partition, millis := range late[key] {
				if partition != p.Partition && r.Timestamp.UnixMilli() <= millis {
					undone[key] = true
				}
			}
		})
		if err != nil {
			return err
		}
		if len(undone) > 0 {
			addOnce(&b.report.Risks, "%s:%d: the copies follow late writes of %s in other partitions of the source "+
				"that may be newer%s", topic, p.Partition, human.Count(len(undone), "key"), p.into.policyDoubt())
		}
	}
	return nil
}

// readLateTimes also reads the partitions that only the source has.
func (b *copyBack) readLateTimes(ctx context.Context, topic string, planned []*returningPartition) (lateTimes, error) {
	late := lateTimes{}
	for id, there := range b.state.there {
		if id.Topic != topic {
			continue
		}
		cut := cutoverAt(b.history.Topics[topic].Cutover, id.Partition).end
		written := logRange{b.source, topic, id.Partition, max(cut, there.start), there.end}
		own := slices.IndexFunc(planned, func(p *returningPartition) bool { return p.Partition == id.Partition })
		err := written.eachKeyed(ctx, func(r *kgo.Record) {
			if own >= 0 && planned[own].isOwnCopy(r) {
				return
			}
			key := digestOf(r.Key)
			if late[key] == nil {
				late[key] = map[int32]int64{}
			}
			late[key][id.Partition] = r.Timestamp.UnixMilli()
		})
		if err != nil {
			return nil, err
		}
	}
	return late, nil
}
