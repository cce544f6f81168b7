package mirror

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/mirror/source"
	"millrace/partition"
)

// carriedPrefix, followed by a shareKey, is the entry of the document of start offsets that has the digest of the finished
// ranges which a queue here has got from the source. It is carryBegun while they are applied.
const (
	carriedPrefix = "carried "
	carryBegun    = 0
)

// sourceQueue is what a share group has finished in one partition of the source, above the start offset that is copied.
type sourceQueue struct {
	group    string
	start    group.SourceOffset
	finished []adminapi.OffsetRange
}

func (q *sourceQueue) key() string { return shareKey(q.group, q.start) }

func (q *sourceQueue) id() partition.ID {
	return partition.ID{Topic: q.start.TopicID, Index: q.start.Partition}
}

// digest is never carryBegun.
func (q *sourceQueue) digest() int64 {
	h := fnv.New64a()
	h.Write(binary.AppendVarint(nil, q.start.Offset))
	for _, r := range q.finished {
		h.Write(binary.AppendVarint(binary.AppendVarint(nil, r.First), r.End))
	}
	return int64(h.Sum64() | 1)
}

func (q *sourceQueue) finishedOffsets() (n int64) {
	for _, r := range q.finished {
		n += r.End - r.First
	}
	return n
}

// carryStep is what a queue here needs in order to have the source's finished ranges.
type carryStep int

const (
	// carryNothing also keeps the progress of a group that has moved here before its topic.
	carryNothing carryStep = iota
	carryRanges
	// carryAfterReset discards the ranges of an earlier attempt first: the source may have replayed some of their jobs since.
	carryAfterReset
)

func carryStepOf(q *sourceQueue, starts map[string]int64) carryStep {
	digest, carried := starts[carriedPrefix+q.key()]
	switch {
	case carried && digest == q.digest():
		return carryNothing
	case carried:
		return carryAfterReset
	case len(q.finished) == 0:
		return carryNothing
	}
	return carryRanges
}

// carryQueues gives the share groups here what they have finished at the source above their start offsets, which copyGroups has
// copied. It carries nothing from a source that does not report it; describeQueues then says so.
func (f *failover) carryQueues(here gathered) error {
	f.carried = nil
	isShare := func(g source.Group) bool { return g.Share }
	if !slices.ContainsFunc(f.groups, isShare) {
		return nil
	}
	queues, err := f.readQueues(here)
	if source.Unavailable(err) {
		return nil
	}
	if err == nil && !f.dryRun && len(f.result.Waiting) == 0 {
		err = f.applyQueues(slices.Clone(queues))
	}
	if err != nil {
		return err
	}
	f.carried = map[string]int64{}
	for _, q := range queues {
		f.carried[q.key()] = q.finishedOffsets()
	}
	return nil
}

func (f *failover) readQueues(here gathered) (all []*sourceQueue, _ error) {
	c := &offsetCopy{syncer: f.syncer, image: f.broker.Store.Catalog(), at: f.at, here: here}
	for _, g := range f.groups {
		if !g.Share {
			continue
		}
		for _, o := range g.Offsets {
			start, follows := c.translate(o)
			if !follows {
				continue
			}
			finished, err := f.client.Finished(f.at, g.ID, o)
			if err != nil {
				return nil, fmt.Errorf("share group %q, %s:%d: %w", g.ID, o.Topic, o.Partition, err)
			}
			all = append(all, &sourceQueue{g.ID, start, finished})
		}
	}
	return all, nil
}

func (f *failover) applyQueues(queues []*sourceQueue) error {
	starts, _ := shareStarts(f.broker.Store.Catalog(), f.link.Name)
	queues = slices.DeleteFunc(queues, func(q *sourceQueue) bool { return carryStepOf(q, starts) == carryNothing })
	if len(queues) == 0 {
		return nil
	}
	var resets followRequest
	for _, q := range queues {
		if carryStepOf(q, starts) == carryAfterReset {
			resets.Groups = append(resets.Groups, sourceOffsets{q.group, true, []group.SourceOffset{q.start}})
		}
	}
	// A round that began earlier could still reset these queues. The new version makes the coordinators refuse it, and the request
	// to them waits for those that they are serving.
	if err := f.renewLink(); err != nil {
		return err
	}
	if err := f.recordCarried(queues, func(*sourceQueue) int64 { return carryBegun }); err != nil {
		return err
	}
	resets.SharesOnly = true
	r, err := f.askCoordinators(resets)
	if err != nil {
		return err
	}
	if len(r.InUse) > 0 {
		return errors.New(contestedText(r.InUse[0]))
	}
	for _, q := range queues {
		if err := f.finishHere(q); err != nil {
			return fmt.Errorf("share group %q, %s:%d: %w", q.group, q.start.Topic, q.start.Partition, err)
		}
	}
	return f.recordCarried(queues, (*sourceQueue).digest)
}

func (f *failover) finishHere(q *sourceQueue) error {
	for ranges := range slices.Chunk(q.finished, rangesPerCall) {
		outcome, err := f.finisher.ToLeader(q.id(), &finishRequest{q.id(), []byte(q.group), ranges})
		if err != nil {
			return err
		}
		if err := outcome.Err(); err != nil {
			return err
		}
	}
	return nil
}

func (f *failover) recordCarried(queues []*sourceQueue, value func(*sourceQueue) int64) error {
	starts, version := shareStarts(f.broker.Store.Catalog(), f.link.Name)
	for _, q := range queues {
		if starts[q.key()] != startOf(q.start) {
			return fmt.Errorf("share group %q is still active at the source: stop its consumers", q.group)
		}
		starts[carriedPrefix+q.key()] = value(q)
	}
	return f.change(catalog.NewDocument(sharesPrefix+f.link.Name, version, starts))
}
