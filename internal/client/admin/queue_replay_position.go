package admin

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// ReplayGroup names the consumer group whose committed offsets say how far the letters of a share group have been replayed.
func ReplayGroup(group string) string { return group + ".replay" }

// replayPosition is how far the letters of one share group in one partition of a dead letter topic have been replayed.
type replayPosition struct {
	next int64
	// The letters from uncopied up to uncopiedEnd include all whose record was removed and can still be copied. The commit's
	// metadata has them, so that a later run can copy them without replaying the others again.
	uncopied, uncopiedEnd int64
}

const uncopiedFormat = "uncopied %d %d"

func (p *replayPosition) awaitsCopy(offset int64) bool {
	return offset >= p.uncopied && offset < p.uncopiedEnd
}

func (p *replayPosition) noteUncopied(offset int64) {
	if p.uncopied >= p.uncopiedEnd {
		p.uncopied, p.uncopiedEnd = offset, offset
	}
	p.uncopied, p.uncopiedEnd = min(p.uncopied, offset), max(p.uncopiedEnd, offset+1)
}

// resume returns the first offset that a run must read.
func (p *replayPosition) resume(o *ReplayRequest) int64 {
	switch {
	case o.FromBeginning:
		return 0
	case o.CopyRemoved && p.uncopied < p.uncopiedEnd:
		return p.uncopied
	}
	return p.next
}

// advance passes the letters below an offset.
func (p *replayPosition) advance(to int64, copied bool) {
	p.next = max(p.next, to)
	if copied {
		p.uncopied = max(p.uncopied, to)
	}
}

// position returns a group's position in the partition that is being read.
func (r *replayer) position(ctx context.Context, group string) (*replayPosition, error) {
	if p := r.positions[group]; p != nil {
		return p, nil
	}
	var committed kadm.OffsetResponses
	err := retryCoordinator(ctx, func() (err error) {
		committed, err = r.Admin.FetchOffsets(ctx, ReplayGroup(group))
		return err
	})
	o, found := committed.Lookup(r.Topic, r.partition)
	if err == nil {
		err = o.Err
	}
	if err != nil {
		return nil, GroupError{ReplayGroup(group), err}
	}
	p := &replayPosition{}
	if found {
		p.next = max(o.At, 0)
		_, _ = fmt.Sscanf(o.Metadata, uncopiedFormat, &p.uncopied, &p.uncopiedEnd) // other metadata means that there are none
	}
	r.positions[group] = p
	// Saving at once makes a missing ACL fail the run before it changes anything.
	return p, r.save(ctx, group, p)
}

func (r *replayer) save(ctx context.Context, group string, p *replayPosition) error {
	if r.DryRun {
		return nil
	}
	o := kadm.Offset{Topic: r.Topic, Partition: r.partition, At: p.next, LeaderEpoch: -1}
	if p.uncopied < p.uncopiedEnd {
		o.Metadata = fmt.Sprintf(uncopiedFormat, p.uncopied, p.uncopiedEnd)
	}
	offsets := kadm.Offsets{}
	offsets.Add(o)
	err := retryCoordinator(ctx, func() error {
		responses, err := r.Admin.CommitOffsets(ctx, ReplayGroup(group), offsets)
		if err != nil {
			return err
		}
		return responses.Error()
	})
	if err != nil {
		return GroupError{ReplayGroup(group), fmt.Errorf("saving the position of the replay: %w", err)}
	}
	return nil
}
